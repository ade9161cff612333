import { expect, it } from 'vitest';
import { ApiError } from '#operator/kubernetes/client/client.ts';
import { logTo } from '#proxy/common/process/log.ts';
import { createMetrics } from '#proxy/common/process/metrics/metrics.ts';
import { asYaml, podManifests, serviceManifests } from '#test/support/fixtures/mesh-manifests.ts';
import { objectsFromYaml } from '#test/support/fixtures/objects.ts';
import { BypassWatch } from './bypass-watch.ts';

const pod = { name: 'shop/stock-1', app: 'stock', addresses: ['10.1.0.1', 'fd00:1::1'] };
const service = serviceManifests('shop/stock', { clusterIPs: ['10.96.0.1'], ports: [], pods: [pod] });
const objects = objectsFromYaml(asYaml([...podManifests(pod), ...service]));

async function warningsOf(cilium: object | null, networks: readonly string[] = []): Promise<string[]> {
  using watch = new BypassWatch({
    client: {
      request: ({ path }) =>
        cilium !== null && path === '/api/v1/namespaces/kube-system/configmaps/cilium-config'
          ? Promise.resolve({ data: cilium })
          : Promise.reject(new ApiError(404, {})),
    },
    store: { list: (kind) => objects.filter((object) => object.kind === kind) },
    networks,
    metrics: { gauge() {} },
    log: logTo(() => undefined),
  });
  await watch.check();
  return watch.warnings;
}

it.each([
  [null, false],
  [{ 'kube-proxy-replacement': 'false', 'bpf-lb-sock': 'false' }, false],
  [{ 'kube-proxy-replacement': 'true', 'bpf-lb-sock': 'false' }, true],
  [{ 'kube-proxy-replacement': 'strict' }, true],
  [{ 'bpf-lb-sock': 'true' }, true],
  [{ 'kube-proxy-replacement': 'true', 'bpf-lb-sock-hostns-only': 'true' }, false],
])('with the settings %j of Cilium, warns: %s', async (config, warns) => {
  expect(await warningsOf(config)).toEqual(warns ? [expect.stringContaining('socketLB.hostNamespaceOnly=true')] : []);
});

it.each([
  [['10.1.0.0/16', '10.96.0.0/12'], []],
  [['10.1.0.0/16'], ['Service shop/stock has the address 10.96.0.1']],
  [['10.0.0.0/8', 'fd00:2::/64'], ['Pod shop/stock-1 has the address fd00:1::1']],
])('with the networks %j, warns of %j', async (networks, texts) => {
  expect(await warningsOf(null, networks)).toEqual(texts.map((text) => expect.stringContaining(text)));
});

it('has no sample for Cilium while its settings cannot be read', async () => {
  let status = 403;
  const metrics = createMetrics(logTo(() => undefined));
  using watch = new BypassWatch({
    client: { request: () => Promise.reject(new ApiError(status, {})) },
    store: { list: () => [] },
    networks: [],
    metrics,
    log: logTo(() => undefined),
  });
  const samples = async () => {
    await watch.check();
    return (await metrics.render()).match(/cause=.*/g);
  };
  expect(await samples()).toEqual(['cause="networks"} 0']);
  status = 404;
  expect(await samples()).toEqual(['cause="networks"} 0', 'cause="cilium"} 0']);
});
