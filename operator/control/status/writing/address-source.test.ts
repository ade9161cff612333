import { expect, it } from 'vitest';
import { createApiClient } from '#operator/kubernetes/client/client.ts';
import { logTo } from '#proxy/common/process/log.ts';
import { FakeClock } from '#test/support/harness/fake-clock.ts';
import { listOf, ScriptedApi, watchOf } from '#test/support/kubernetes/fakes/scripted-api.ts';
import { addressSource, type PublishSettings } from './address-source.ts';

const settings: PublishSettings = {
  publishService: '',
  publishStatusAddress: [],
  publishNodeAddresses: false,
  release: 'edge',
  podNamespace: 'gateways',
};

function pod(name: string, version: string, ready: boolean, ...hostIPs: readonly string[]): object {
  const conditions = [{ type: 'Ready', status: ready ? 'True' : 'False' }];
  const status = { conditions, hostIPs: hostIPs.map((ip) => ({ ip })) };
  return { metadata: { name, namespace: 'gateways', resourceVersion: version }, status };
}

it('finds the nodes with a ready proxy by the labels of the release, and keeps the last known nodes', async () => {
  await using api = await ScriptedApi.start(
    listOf('10', [pod('a', '1', true, '192.0.2.1', '2001:db8::1'), pod('b', '2', false, '192.0.2.2')]),
    watchOf([{ type: 'MODIFIED', object: pod('b', '11', true, '192.0.2.2') }], 'end'),
    watchOf(
      [
        { type: 'MODIFIED', object: pod('a', '12', false, '192.0.2.1') },
        { type: 'MODIFIED', object: pod('b', '13', false, '192.0.2.2') },
      ],
      'end',
    ),
  );
  using client = createApiClient(api.cluster);
  const deps = { client, clock: new FakeClock(), random: () => 0.5, log: logTo(() => undefined) };
  await using source = addressSource({ ...settings, publishNodeAddresses: true }, deps);
  const changes: string[] = [];
  source.onChange(() => changes.push(source.addresses.map((each) => ('ip' in each ? each.ip : '')).join(' ')));
  const asked = await api.request(1);
  expect(asked.pathname).toBe('/api/v1/namespaces/gateways/pods');
  expect(asked.searchParams.get('labelSelector')).toBe(
    'app.kubernetes.io/instance=edge,app.kubernetes.io/component=proxy',
  );
  // The watch restarts only after all events of the previous watch were processed.
  await api.request(4);
  expect(changes).toEqual(['192.0.2.1 2001:db8::1', '192.0.2.1 192.0.2.2 2001:db8::1']);
  expect(source.addresses).toHaveLength(3);
});

it('configured addresses are available at once', async () => {
  await using api = await ScriptedApi.start();
  using client = createApiClient(api.cluster);
  const deps = { client, clock: new FakeClock(), random: () => 0.5, log: logTo(() => undefined) };
  await using source = addressSource({ ...settings, publishStatusAddress: ['lb.example.org', '203.0.113.7'] }, deps);
  expect(source.addresses).toEqual([{ ip: '203.0.113.7' }, { hostname: 'lb.example.org' }]);
  expect(api.asked).toEqual([]);
});
