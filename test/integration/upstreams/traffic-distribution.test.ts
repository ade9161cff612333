import { afterAll, beforeAll, expect, it } from 'vitest';
import { announcedInstanceLabel } from '#proxy/common/contract/sidecar.ts';
import { manifest, pipeline, route, server } from '#test/support/fixtures/manifests.ts';
import { asYaml, ownManifest } from '#test/support/fixtures/mesh-manifests.ts';
import { startMesh } from '#test/support/gateway/mesh.ts';
import { startWorld } from '#test/support/gateway/world.ts';
import { reservePort } from '#test/support/ports.ts';
import { startEchoUpstream } from '#test/support/servers/echo-upstream.ts';

/** The node and zone of each endpoint. The caller runs on the node `n1` in the zone `a`. */
const places = { here: ['n1', 'a'], near: ['n2', 'a'], far: ['n3', 'b'] } as const;
const ports = new Map<string, number>();
const servers = new AsyncDisposableStack();

beforeAll(async () => {
  for (const name of Object.keys(places)) ports.set(name, servers.use(await startEchoUpstream(name)).port);
});
afterAll(() => servers.disposeAsync());

interface Distribution {
  readonly trafficDistribution?: string;
  /** The value of the annotation `topology-mode`. */
  readonly mode?: string;
  readonly unready?: readonly string[];
  /** The endpoint whose hints assign it to the zone `b`. */
  readonly lent?: string;
  /** The endpoint without hints. */
  readonly unhinted?: string;
}

/** Each distribution, and the endpoints that it uses. */
const cases: readonly (readonly [Distribution, string])[] = [
  [{ trafficDistribution: 'PreferClose' }, 'here,near'],
  [{ trafficDistribution: 'PreferSameNode' }, 'here'],
  [{ trafficDistribution: 'PreferSameNode', unready: ['here'] }, 'near'],
  [{ trafficDistribution: 'PreferSameZone', unready: ['here', 'near'] }, 'far'],
  [{ mode: 'Auto' }, 'here,near'],
  [{ mode: 'Auto', unhinted: 'far' }, 'far,here,near'],
  [{ mode: 'Auto', unhinted: 'near', unready: ['near'] }, 'here'],
  [{ mode: 'Auto', unhinted: 'here' }, 'far,here,near'],
  [{ trafficDistribution: 'PreferSameNode', mode: 'Disabled' }, 'here'],
  [{ trafficDistribution: 'PreferSameNode', mode: 'auto', lent: 'here' }, 'near'],
  [{ trafficDistribution: 'example.com/other' }, 'far,here,near'],
];

function service({ trafficDistribution, mode, unready = [], lent, unhinted }: Distribution, sliceLabels = {}) {
  return [
    {
      apiVersion: 'v1',
      kind: 'Service',
      metadata: { name: 'web', annotations: mode && { 'service.kubernetes.io/topology-mode': mode } },
      spec: { ports: [{ port: 80 }], trafficDistribution },
    },
    ...Object.entries(places).map(([name, [nodeName, zone]]) => ({
      apiVersion: 'discovery.k8s.io/v1',
      kind: 'EndpointSlice',
      metadata: { name, labels: { 'kubernetes.io/service-name': 'web', ...sliceLabels } },
      addressType: 'IPv4',
      ports: [{ port: ports.get(name) }],
      endpoints: [
        {
          addresses: ['127.0.0.1'],
          nodeName,
          zone,
          hints: name === unhinted ? {} : { forZones: [{ name: name === lent ? 'b' : zone }] },
          conditions: { ready: !unready.includes(name) },
        },
      ],
    })),
  ];
}

/** The names of the endpoints that respond to six calls. */
async function usedBy(call: () => Promise<{ readonly body: string }>): Promise<string> {
  const names = new Set<string>();
  for (let count = 0; count < 6; count++) names.add(JSON.parse((await call()).body).server);
  return [...names].toSorted().join();
}

it('keeps requests on the node or in the zone of the proxy if the Service asks for it, while an endpoint there is ready', async () => {
  const port = await reservePort();
  const proxy = { name: 'proxy', kind: 'Proxy', pools: [{ service: { name: 'web', port: 80 } }] };
  await using world = await startWorld({
    manifests: {
      'web.yaml': manifest(server('web', port, [route('/', 'web')]), pipeline('web', [proxy])),
      'service.yaml': manifest(...service({})),
    },
    flags: { 'node-name': 'n1', zone: 'a' },
  });
  const used = () => usedBy(() => world.get(port, '/'));
  expect(await used()).toBe('far,here,near');
  for (const [distribution, expected] of cases) {
    world.put('service.yaml', manifest(...service(distribution)));
    await expect.poll(used).toBe(expected);
  }
});

it("keeps the calls of an application on its sidecar's node or in its zone in the same way", async () => {
  const serviceMesh = ownManifest('ServiceMesh', 'default/shop', {
    mtls: { mode: 'disable' },
    services: [{ name: 'orders' }, { name: 'web' }],
  });
  // With this label, callers use the port of the slice instead of the fixed port of a Pod's sidecar.
  const manifests = (distribution: Distribution) =>
    asYaml([serviceMesh, ...service(distribution, { [announcedInstanceLabel]: 'true' })]);
  await using mesh = await startMesh(manifests({}));
  const orders = await mesh.instance('orders', { flags: ['--node-name=n1', '--zone=a'] });
  const used = () => usedBy(() => orders.call('web'));
  expect(await used()).toBe('far,here,near');
  for (const [distribution, expected] of cases) {
    await mesh.apply(manifests(distribution));
    await expect.poll(used).toBe(expected);
  }
});
