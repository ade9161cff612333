// Keeps a UDP port beside each TLS port of the proxies' Service. The chart cannot: `helm upgrade` and `kubectl apply` merge
// ports by their number alone, and lose one of the two (kubernetes/kubernetes#105610). Server-side apply also compares the
// protocol. Without HTTP/3, a new leader removes the ports that an earlier configuration has left.

import type { V1ServiceList, V1ServicePort } from '@kubernetes/client-node';
import { canonicalJson } from '#proxy/common/primitives/canonical.ts';
import { messageOf } from '#proxy/common/primitives/errors.ts';
import { contain } from '#proxy/common/process/contain.ts';
import type { Settings, StartContext } from '#operator/extension.ts';
import type { ApiClient } from '#operator/kubernetes/client/client.ts';
import type { Json } from '#operator/kubernetes/json.ts';

type Port = Json<V1ServicePort>;

const intervalMs = 15_000;
const suffix = '-udp';

export function keepUdpPorts({ settings, leadership, log, run }: StartContext, client: ApiClient): void {
  const { udpService: name, podNamespace: namespace } = settings;
  const services = `/api/v1/namespaces/${namespace}/services`;
  let failure = '';
  let isFinished = false;
  const reconcile = async (): Promise<void> => {
    // The operator's Role allows `list` for this Service in every installation, and does not allow `get`.
    const list = await client.request({ path: services, query: { fieldSelector: `metadata.name=${name}` } });
    const { metadata, spec } = (list as Json<V1ServiceList>).items[0] ?? {};
    const present = spec?.ports ?? [];
    const ports = udpPortsFor(present, settings);
    const isCurrent = canonicalJson(present.filter((port) => isOurs(port, settings))) === canonicalJson(ports);
    isFinished = isCurrent && !settings.http3;
    if (isCurrent || !leadership.mayWrite()) return;
    await client.request({
      method: 'PATCH',
      path: `${services}/${name}`,
      query: { fieldManager: 'easegress-http3', force: 'true' },
      contentType: 'application/apply-patch+yaml',
      body: {
        apiVersion: 'v1',
        kind: 'Service',
        metadata: { name, resourceVersion: metadata?.resourceVersion },
        spec: { ports },
      },
    });
    log.info({ service: name, ports: ports.map(({ port }) => port) }, 'set the UDP ports for HTTP/3');
  };
  const check = (): void => {
    // Another leader may run with HTTP/3 and add ports, so this replica checks again whenever it becomes the leader.
    if (!leadership.leading) isFinished = false;
    if (!leadership.leading || isFinished) return;
    reconcile().then(
      () => (failure = ''),
      (error: unknown) => {
        if (failure !== messageOf(error))
          log.warn({ service: name, err: error }, 'cannot set the UDP ports for HTTP/3');
        failure = messageOf(error);
      },
    );
  };
  run.use(setInterval(() => contain({ work: 'feature', feature: 'UDP ports' }, check), intervalMs));
  run.defer(leadership.onChange(check));
  check();
}

/** Clients use the same number for TCP and UDP, so the node port is the same too. */
export function udpPortsFor(present: readonly Port[], settings: Pick<Settings, 'http3' | 'fleetPorts'>): Port[] {
  return present.flatMap(({ name, port, protocol, nodePort }) => {
    const served = settings.fleetPorts.find((each) => each.port === port && each.https);
    if (!settings.http3 || protocol !== 'TCP' || served === undefined) return [];
    const udp = { name: `${name}${suffix}`, port, protocol: 'UDP', targetPort: served.bindPort };
    return [nodePort === undefined ? udp : { ...udp, nodePort }];
  });
}

function isOurs({ name = '', protocol }: Port, { fleetPorts }: Settings): boolean {
  return protocol === 'UDP' && name.endsWith(suffix) && !fleetPorts.some((port) => port.name === name);
}
