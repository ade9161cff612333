// The Deployment through which commands find a cluster's operator and its flags.

import type { TestNamespace } from './test-namespace.ts';

/** A shortened version of the chart's Deployment. */
export async function deployOperator(
  namespace: TestNamespace,
  release: string,
  args: readonly string[],
): Promise<AsyncDisposable> {
  const labels = {
    'app.kubernetes.io/name': 'easegress',
    'app.kubernetes.io/instance': release,
    'app.kubernetes.io/component': 'operator',
  };
  const containers = [{ name: 'operator', image: 'easegress', args: ['operator', '--kubernetes', ...args] }];
  const spec = { selector: { matchLabels: labels }, template: { metadata: { labels }, spec: { containers } } };
  await namespace.client.request({
    method: 'POST',
    path: `/apis/apps/v1/namespaces/${namespace.name}/deployments`,
    body: { apiVersion: 'apps/v1', kind: 'Deployment', metadata: { name: `${release}-operator`, labels }, spec },
  });
  // Commands without --release look for the only operator of the cluster.
  const path = `/apis/apps/v1/namespaces/${namespace.name}/deployments/${release}-operator`;
  return {
    [Symbol.asyncDispose]: async () => {
      await namespace.client.request({ method: 'DELETE', path });
    },
  };
}
