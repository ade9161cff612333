// The shortest path through the whole product: the chart is installed, an Ingress is applied, and a client outside the
// Pod network gets a response from a Pod of its backend.

import { join } from 'node:path';
import { describe, expect, inject, it } from 'vitest';
import { askAt, command, kubectl, proxyAddress, TestSpace } from '#test/support/kubernetes/cluster.ts';
import { until } from '#test/support/until.ts';

describe('a chart that was installed by helm', () => {
  it('has made operators and proxies ready at their first start', () => {
    expect(inject('cluster').installed).toEqual(Array.from({ length: 4 }, () => 'ready, restarts: 0'));
  });

  it('serves an Ingress at the address of its Service, which the Ingress gets as its own', async () => {
    const space = await TestSpace.create();
    await space.echo('web');
    await space.ingress('web', 'web.test', 'web');
    const address = await proxyAddress();
    await until('the Ingress has an address', async () => {
      const reported = await space.kubectl('get', 'ingress/web', '-o', 'jsonpath={.status.loadBalancer.ingress[0].ip}');
      return reported === address;
    });
    const answer = await askAt(address, 'web.test', '/a/b?c=d');
    expect(answer.status).toBe(200);
    expect(JSON.parse(answer.body)).toMatchObject({
      path: '/a/b?c=d',
      host: 'web.test',
      namespace: space.name,
      service: 'web',
    });
    expect((await askAt(address, 'other.test')).status).toBe(404);
  });

  it('is also reachable at the external addresses of its Service, which Ingresses get too', async () => {
    const space = await TestSpace.create();
    await space.echo('web');
    await space.ingress('web', 'external.test', 'web');
    const [external, given] = ['10.10.1.250', await proxyAddress()];
    const { namespace } = inject('cluster');
    const helm = (...line: string[]): Promise<string> => command('helm', [...line, '--namespace', namespace]);
    const values = ['--reuse-values', '--set', `proxy.service.externalIPs={${external}}`];
    await helm('upgrade', 'easegress', join(import.meta.dirname, '../../../charts/easegress'), ...values);
    try {
      const addresses = 'jsonpath={.status.loadBalancer.ingress[*].ip}';
      await until('the Ingress has both', async () => {
        const reported = await space.kubectl('get', 'ingress/web', '-o', addresses);
        return reported === [external, given].toSorted().join(' ');
      });
      expect((await askAt(external, 'external.test')).status).toBe(200);
    } finally {
      await helm('rollback', 'easegress');
    }
  });

  it('shows the stats of every Pod', async () => {
    const { namespace } = inject('cluster');
    for (const [component, port] of [
      ['operator', 9091],
      ['proxy', 9090],
    ] as const) {
      const of = `app.kubernetes.io/component=${component}`;
      // The rollback before this test replaces Pods, and terminating Pods are still listed.
      const listed = async (path: string) => kubectl('get', 'pods', '-l', of, '-o', `jsonpath={.items[*].${path}}`);
      await kubectl('rollout', 'status', 'deployment', '-l', of);
      await until('no Pod is ending', async () => (await listed('metadata.deletionTimestamp')) === '', 100);
      for (const pod of (await listed('metadata.name')).split(' ')) {
        const metricsText = await kubectl(
          'get',
          '--raw',
          `/api/v1/namespaces/${namespace}/pods/${pod}:${port}/proxy/metrics`,
        );
        expect(metricsText).toContain('\nprocess_resident_memory_bytes ');
        expect(metricsText).toContain('\neasegress_');
      }
    }
  });

  it('passes its own test', async () => {
    const { namespace } = inject('cluster');
    const reported = await command('helm', ['test', 'easegress', '--namespace', namespace, '--timeout', '60s']);
    expect(reported).toContain('Phase:          Succeeded');
  });
});
