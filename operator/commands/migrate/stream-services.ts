// Adds the TCP and UDP services of ingress-nginx to the values of the chart, with a verdict for each port.

import { listOf, mappingOf } from '#proxy/common/primitives/mapping.ts';
import { readStreamService } from '#operator/dialects/ingress/nginx/compile/stream-services.ts';
import { usualPorts } from '#operator/resources/http-server/fleet-port.ts';
import type { ChartValues, OptionVerdict } from './chart-values.ts';
import type { StreamConfig } from './controller-config.ts';

export function withStreamServices(chart: ChartValues, streams: readonly StreamConfig[]): ChartValues {
  if (streams.length === 0) return chart;
  const entries = streams.flatMap(({ protocol, title, data }) =>
    Object.entries(data).map(([key, value]) => ({
      protocol,
      option: `${title} ${key}`,
      read: readStreamService(protocol, key, value),
    })),
  );
  const options = entries.map(({ protocol, option, read }): OptionVerdict => {
    if (typeof read === 'string') return { option, verdict: 'unsupported', message: read, protectionMissing: false };
    const { namespace, name, port } = read.service;
    const message = `${protocol.toUpperCase()} to ${namespace}/${name}:${port}; keep this ConfigMap when you uninstall ingress-nginx`;
    return { option, verdict: 'works', message, protectionMissing: false };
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
