// `easegress convert envoy-gateway` reads policies, and Backends that the operator never watches, from a real API server.

import { expect, inject, it } from 'vitest';
import { convertCommand } from '#operator/commands/convert/convert.ts';
import { envoyObject, envoyPolicy } from '#test/support/fixtures/envoy-manifests.ts';
import { runCommand } from '#test/support/gateway/run-command.ts';
import { TestNamespace } from '#test/support/kubernetes/test-namespace.ts';

const group = 'gateway.envoyproxy.io';
const schema = { openAPIV3Schema: { type: 'object', 'x-kubernetes-preserve-unknown-fields': true } };

it('converts the policies and Backends of a cluster', async () => {
  using namespace = await TestNamespace.create();
  const create = (path: string, body: object) => namespace.client.request({ method: 'POST', path, body });
  const objects = {
    securitypolicies: envoyPolicy('SecurityPolicy', 'Gateway/edge', { basicAuth: { users: { name: 'users' } } }),
    backends: envoyObject('Backend', 'nas', { endpoints: [{ fqdn: { hostname: 'nas.test', port: 80 } }] }),
  };
  for (const [plural, object] of Object.entries(objects)) {
    const versions = [{ name: 'v1alpha1', served: true, storage: true, schema }];
    await create('/apis/apiextensions.k8s.io/v1/customresourcedefinitions', {
      metadata: { name: `${plural}.${group}` },
      spec: { group, scope: 'Namespaced', names: { kind: object['kind'], plural }, versions },
    });
    const path = `/apis/${group}/v1alpha1/namespaces/${namespace.name}/${plural}`;
    await expect.poll(() => create(path, object), { timeout: 20_000 }).toBeDefined();
  }
  const flags = ['--kubeconfig', inject('apiServer').kubeconfig, '-n', namespace.name, '-o', 'json'];
  const { out } = await runCommand(convertCommand, ['envoy-gateway', ...flags]);
  expect(JSON.parse(out)).toMatchObject({
    items: [
      { kind: 'Pipeline', metadata: { name: 'backend-nas', namespace: namespace.name } },
      { kind: 'GlobalFilter', metadata: { name: 'security-edge' } },
    ],
  });
});
