// The export queues of a data thread, one for each collector. A queue is opened by its first span and closed when it has
// been idle for a minute, so that changes of the configuration need no bookkeeping and lose no spans.

import { createSocket } from 'node:dgram';
import { repeatContained } from '#proxy/common/process/clock.ts';
import type { SpanCollector } from '#proxy/common/contract/units/tracing.ts';
import { unbracketed } from '#proxy/common/primitives/net/address.ts';
import { Outbound } from '#proxy/common/process/outbound.ts';
import {
  type CollectorClient,
  collectorClient,
  outboundFor,
  postingClient,
} from '#proxy/telemetry/otlp/collector-client.ts';
import { ExportError } from '#proxy/telemetry/otlp/export-error.ts';
import { ExportQueue } from '#proxy/telemetry/otlp/export-queue.ts';
import type { Log } from '#proxy/common/process/log.ts';
import { allowAll } from '#proxy/common/primitives/net/connect-policy.ts';
import { QueueShares } from '#proxy/common/process/queue-shares.ts';
import type { Destination, Service } from './policy.ts';
import type { RequestSpans, SpanFacts } from './spans.ts';

/** The default limit of Jaeger's agent. */
const maxDatagramBytes = 65_000;
/** With spans of typical size, several times this many fit into a datagram. */
const spansPerDatagram = 16;

function spanClient(collector: SpanCollector, outbound: Outbound): CollectorClient {
  const { protocol } = collector;
  if (protocol !== 'jaeger' && protocol !== 'jaeger-agent') {
    return collectorClient({ ...collector, protocol }, 'traces', outbound);
  }
  const allowed = outboundFor(collector, outbound);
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

export interface ExportDeps {
  /** For collectors that are configured in objects. */
  readonly outbound: Outbound;
  readonly log: Log;
  readonly counted: (sent: number, dropped: number) => void;
}

interface OpenQueue {
  readonly queue: ExportQueue<SpanFacts>;
  /** Divides the proxy's collector among the owners that use it; null for an object's collector. */
  readonly shares: QueueShares | null;
  wasUsed: boolean;
  /** Spans from objects that are queued or in flight. */
  waiting: number;
}

interface QueueUse extends Pick<OpenQueue, 'shares'> {
  /** The owner whose span opened the queue. Other owners with equal settings use it too. */
  readonly owner: string;
  /** Called when spans from objects have been sent or dropped. */
  readonly left: (spans: number) => void;
}

/** For all collectors in objects together. The proxy's own collector has a queue that tenants cannot fill. */
export const maxWaitingSpans = 65_536;
const idleMs = 60_000;

export class SpanExports {
  private readonly deps: ExportDeps;
  private readonly queues = new Map<string, OpenQueue>();
  private waiting = 0;
  private sweeper: NodeJS.Timeout | null = null;

  constructor(deps: ExportDeps) {
    this.deps = deps;
  }

  /** Loads OpenTelemetry's packages now, so that neither traffic nor a shutdown has to wait for that later. */
  prepare(): void {
    // If this fails, each export reports the same error.
    import('./encode.ts').catch(() => {});
  }

  /** Queues all spans of a request or none, and returns whether they were queued. */
  add(destination: Destination, spans: RequestSpans, owner: string): boolean {
    const open = this.open(destination, spans[0].service, owner);
    open.wasUsed = true;
    const { queue, shares } = open;
    // A queue takes no more than it leaves free, so collectors that are down cannot crowd out the others.
    const isInShare =
      shares === null
        ? open.waiting + spans.length <= maxWaitingSpans - this.waiting
        : shares.take(owner, spans.length, destination.limits.maxQueueSize - queue.room);
    if (queue.room < spans.length || !isInShare) {
      this.deps.counted(0, spans.length);
      return false;
    }
    if (!destination.isOfProxy) this.addWaiting(open, spans.length);
    for (const span of spans) queue.add(span);
    return true;
  }

  async close(withinMs: number): Promise<void> {
    if (this.sweeper !== null) clearInterval(this.sweeper);
    await Promise.all(Array.from(this.queues.values(), ({ queue }) => queue.close(withinMs)));
  }

  private open(destination: Destination, service: Service, owner: string): OpenQueue {
    // A Jaeger batch names a single service.
    const isOfService = destination.collector.protocol.startsWith('jaeger');
    const key = isOfService ? destination.key + JSON.stringify(service) : destination.key;
    const known = this.queues.get(key);
    if (known !== undefined) return known;
    this.prepare();
    const shares = destination.isOfProxy ? new QueueShares(destination.limits.maxQueueSize) : null;
    const queue = this.newQueue(destination, { owner, shares, left: (spans) => this.addWaiting(open, -spans) });
    const open: OpenQueue = { queue, shares, wasUsed: true, waiting: 0 };
    this.queues.set(key, open);
    this.sweeper ??= repeatContained(idleMs, () => this.sweep());
    return open;
  }

  private addWaiting(open: OpenQueue, spans: number): void {
    open.waiting += spans;
    this.waiting += spans;
  }

  private newQueue(
    { collector, limits, isOfProxy }: Destination,
    { owner, shares, left }: QueueUse,
  ): ExportQueue<SpanFacts> {
    const { log, counted, outbound } = this.deps;
    const { protocol } = collector;
    // Path and query may hold a key.
    const fields = { collector: new URL(collector.url).host, protocol, ...(isOfProxy ? {} : { unit: owner }) };
    return new ExportQueue<SpanFacts>({
      // The proxy's flags may name any collector, even on loopback.
      client: spanClient(collector, isOfProxy ? new Outbound(allowAll) : outbound),
      limits: protocol === 'jaeger-agent' ? { ...limits, maxExportBatchSize: spansPerDatagram } : limits,
      maxBytes: protocol === 'jaeger-agent' ? maxDatagramBytes : undefined,
      taken: () => shares?.renew(),
      encode: async (batch) => (await import('./encode.ts')).encodeSpans(batch, protocol),
      counted: (sent, dropped) => {
        if (!isOfProxy) left(sent + dropped);
        counted(sent, dropped);
      },
      troubled(error) {
        if (error === null) log.info(fields, 'spans are exported again');
        else log.warn({ ...fields, err: error }, 'cannot export spans');
      },
    });
  }

  private sweep(): void {
    for (const [key, open] of this.queues) {
      if (!open.wasUsed && open.queue.isIdle) {
        this.queues.delete(key);
        void open.queue.close(0);
      }
      open.wasUsed = false;
    }
  }
}
