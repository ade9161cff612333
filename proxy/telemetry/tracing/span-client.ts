// Chooses the client for a span collector: the common client, or a client for Jaeger's own protocols.

import { createSocket } from 'node:dgram';
import type { SpanCollector } from '#proxy/common/contract/units/tracing.ts';
import { unbracketed } from '#proxy/common/primitives/net/address.ts';
import type { Outbound } from '#proxy/common/process/outbound.ts';
import { type CollectorClient, collectorClient, postingClient } from '#proxy/telemetry/otlp/collector-client.ts';
import { ExportError } from '#proxy/telemetry/otlp/export-error.ts';

/** The default limit of Jaeger's agent. */
export const maxDatagramBytes = 65_000;
/** With spans of typical size, several times this many fit into a datagram. */
export const spansPerDatagram = 16;

export function spanClient(collector: SpanCollector, outbound: Outbound): CollectorClient {
  const { protocol } = collector;
  if (protocol !== 'jaeger' && protocol !== 'jaeger-agent') {
    return collectorClient({ ...collector, protocol }, 'traces', outbound);
  }
  const allowed = collector.outside === true ? outbound.within([]) : outbound;
  return protocol === 'jaeger'
    ? postingClient(collector, { usualPath: '/api/traces', type: 'application/x-thrift' }, allowed)
    : agentClient(new URL(collector.url), allowed);
}

function agentClient({ hostname, port }: URL, outbound: Outbound): CollectorClient {
  return {
    async send(body) {
      if (body.length > maxDatagramBytes) throw new ExportError('the spans do not fit into a UDP datagram', null);
      const { address, family } = await new Promise<{ address: string; family: number }>((resolve, reject) => {
        outbound.lookup(unbracketed(hostname), {}, (error, found, version = 4) => {
          if (error === null && typeof found === 'string') resolve({ address: found, family: version });
          else reject(error ?? new Error(`${hostname} has no address`));
        });
      });
      const socket = createSocket(family === 6 ? 'udp6' : 'udp4');
      await new Promise<void>((resolve, reject) => {
        socket.on('error', reject).send(body, Number(port), address, (error) => (error ? reject(error) : resolve()));
      }).finally(() => socket.close());
      return 0;
    },
    close() {},
  };
}
