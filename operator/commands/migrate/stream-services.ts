// Adds the TCP and UDP services of ingress-nginx to the values of the chart, with a verdict for each port.

import { listOf, mappingOf } from '#proxy/common/primitives/mapping.ts';
import { readStreamService, type StreamService } from '#operator/dialects/ingress/nginx/compile/stream-services.ts';
import { differs, unsupported, works } from '#operator/dialects/ingress/nginx/annotations/feature.ts';
import type { KeyFacts } from '#operator/dialects/ingress/nginx/annotations/keys.ts';
import { usualPorts } from '#operator/resources/http-server/fleet-port.ts';
import type { ChartValues, OptionVerdict } from './chart-values.ts';
import type { StreamConfig } from './controller-config.ts';

/** The `type` of Services, by `namespace/name`. */
type ServiceTypes = ReadonlyMap<string, unknown>;

export async function withStreamServices(
  chart: ChartValues,
  streams: readonly StreamConfig[],
  readTypes: (titles: readonly string[]) => Promise<ServiceTypes>,
): Promise<ChartValues> {
  if (streams.length === 0) return chart;
  const entries = streams.flatMap(({ protocol, title, data }) =>
    Object.entries(data).map(([key, value]) => ({
      protocol,
      option: `${title} ${key}`,
      read: readStreamService(protocol, key, value),
    })),
  );
  const types = await readTypes(entries.flatMap(({ read }) => (typeof read === 'string' ? [] : [titleOf(read)])));
  const options = entries.map(({ protocol, option, read }): OptionVerdict => {
    const { support, note } = typeof read === 'string' ? unsupported(read) : factsOf(read, protocol, types);
    return { option, verdict: support, message: note, protectionMissing: false };
  });
  const { ports = usualPorts, ...proxy } = mappingOf(chart.values['proxy']);
  const added = entries.flatMap(({ protocol: stream, read }) =>
    typeof read === 'string' ? [] : [{ name: `${stream}-${read.port}`, port: read.port, stream }],
  );
  const named = Object.fromEntries(streams.map(({ protocol, title }) => [`${protocol}Services`, title]));
  const values = {
    ...chart.values,
    nginxClass: { ...mappingOf(chart.values['nginxClass']), ...named },
    references: { configMaps: true },
    proxy: { ...proxy, ports: [...listOf(ports), ...added] },
  };
  return { ...chart, values, options: [...chart.options, ...options] };
}

function factsOf(entry: StreamService, protocol: string, types: ServiceTypes): KeyFacts {
  const title = titleOf(entry);
  if (types.get(title) === 'ExternalName')
    return unsupported(
      `Service ${title} is of type ExternalName, so the port is not served; use a Service with an EndpointSlice`,
    );
  const unread = types.has(title) ? '' : '; the Service was not read, and must not be of type ExternalName';
  const note = `${protocol.toUpperCase()} to ${title}:${entry.service.port}; keep this ConfigMap when you uninstall ingress-nginx${unread}`;
  return entry.readsProxyHeader && entry.sendsProxyHeader
    ? differs(`${note}; the backend gets the address that any peer states, so set \`proxyProtocolFrom\` of the port`)
    : works(note);
}

function titleOf({ service }: StreamService): string {
  return `${service.namespace}/${service.name}`;
}
