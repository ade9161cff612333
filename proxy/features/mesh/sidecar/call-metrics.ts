// Counts the calls of a sidecar by source and destination. The caller's sidecar knows the destination from its route, and the
// receiver's knows the source from the caller's certificate, so no label is taken from a request.

import { gatewayId } from '#proxy/common/contract/mesh-identity.ts';
import { sidecarListener, type MeshServiceName, type SidecarSide } from '#proxy/common/contract/sidecar.ts';
import { familyHead, labelText, type Format } from '#proxy/common/process/metrics/exposition.ts';
import { defaultBuckets } from '#proxy/common/process/metrics/duration-buckets.ts';
import type { RequestObserver, RequestRecord } from '#proxy/telemetry/metrics/record.ts';
import { parseMeshUnit } from '#proxy/common/contract/units/names.ts';

const requestsMetric = { name: 'easegress_mesh_requests_total', help: 'Calls between services of the mesh.' };
const durationMetric = {
  name: 'easegress_mesh_request_duration_seconds',
  help: 'Duration of calls between services of the mesh.',
};
const fillMetric = {
  name: 'easegress_mesh_metrics_table_fill_ratio',
  help: 'Share of the peers that a sidecar can count separately. At 1, further peers count as `other`.',
};
/** The number of peers that get their own series, in each direction. */
export const maxPeers = 2_000;
/** The series of a peer are dropped after this long without a call. */
export const forgetPeerAfterMs = { usually: 24 * 3_600_000, whenFull: 600_000 };
/** A full table is searched for unused peers at most this often. */
const sweepIntervalMs = 60_000;
const sides = ['incoming', 'outgoing'] as const;
const unknown = { namespace: '', name: 'unknown' };
const other = { namespace: '', name: 'other' };
const bounds = [...defaultBuckets.map(String), '+Inf'];
const grpcStep = 1000;
/** Codes that gRPC does not define are counted as UNKNOWN. Otherwise a server could create any number of series. */
const [unknownGrpcStatus, lastGrpcStatus] = [2, 16];

class Calls {
  readonly labels: string;
  /** The number of calls by status. The key is the HTTP status, plus `grpcStep * (1 + gRPC status)` for a gRPC call. */
  readonly byStatus = new Map<number, number>();
  readonly buckets = new Float64Array(bounds.length);
  seconds = 0;
  /** The time of the first sweep after the last call, or null before that sweep. So a call need not read the clock. */
  idleSince: number | null = null;

  constructor(labels: string) {
    this.labels = labels;
  }

  add({ status, grpcStatus = -1, durationMs }: RequestRecord): void {
    const seconds = durationMs / 1000;
    let bucket = 0;
    while (seconds > (defaultBuckets[bucket] ?? Infinity)) bucket++;
    this.buckets[bucket] = (this.buckets[bucket] ?? 0) + 1;
    this.seconds += seconds;
    this.idleSince = null;
    const key = status + grpcStep * (1 + (grpcStatus <= lastGrpcStatus ? grpcStatus : unknownGrpcStatus));
    this.byStatus.set(key, (this.byStatus.get(key) ?? 0) + 1);
  }
}

function statusLabels(key: number): string {
  const grpcStatus = Math.floor(key / grpcStep) - 1;
  return `response_code="${key % grpcStep}"${grpcStatus < 0 ? '' : `,grpc_status="${grpcStatus}"`}`;
}

/** The labels depend on the pipeline and on the title of the pool. An edit can change both and keep the upstream's name. */
interface CachedCalls {
  readonly pipeline: string;
  readonly poolTitle: string;
  readonly calls: Calls;
}

export class CallMetrics implements RequestObserver {
  /** Calls in both directions. */
  total = 0;
  private readonly service: MeshServiceName;
  private readonly outgoing: string;
  private readonly byLabels = { incoming: new Map<string, Calls>(), outgoing: new Map<string, Calls>() };
  /** Saves building the labels for each call. The key is the caller's ID, or the unit that served the call. */
  private readonly cache = new Map<string, CachedCalls>();
  private sweptAt = Number.NEGATIVE_INFINITY;

  constructor(service: MeshServiceName, outgoing = sidecarListener(service, 'outgoing')) {
    this.service = service;
    this.outgoing = outgoing;
  }

  done(record: RequestRecord): void {
    // A refused connection has no request.
    if (record.method === '') return;
    this.total++;
    if (record.scheme === 'tcp') return;
    const isOutgoing = record.listener === this.outgoing;
    const pool = isOutgoing ? record.upstreams.at(-1) : undefined;
    const pipeline = isOutgoing ? record.pipeline : '';
    const poolTitle = pool?.title ?? '';
    const key = isOutgoing ? (pool?.upstream ?? pipeline) : (record.peer.tls?.meshId ?? 'anonymous');
    const cached = this.cache.get(key);
    if (cached?.pipeline === pipeline && cached.poolTitle === poolTitle) return cached.calls.add(record);
    const calls = isOutgoing
      ? this.callsOf('outgoing', calleeOf(pipeline), canaryOf(poolTitle))
      : this.callsOf('incoming', callerOf(key), '');
    if (this.cache.size >= sides.length * maxPeers) this.cache.clear();
    this.cache.set(key, { pipeline, poolTitle, calls });
    calls.add(record);
  }

  *render(format: Format): Iterable<string> {
    this.forgetUnused();
    const all = sides.flatMap((side) => [...this.byLabels[side].values()]);
    yield familyHead(fillMetric, 'gauge', format);
    for (const side of sides)
      yield `${fillMetric.name}{direction="${side}"} ${Math.min(1, this.byLabels[side].size / maxPeers)}\n`;
    yield familyHead(requestsMetric, 'counter', format);
    for (const { labels, byStatus } of all) {
      for (const [key, count] of byStatus) yield `${requestsMetric.name}{${labels},${statusLabels(key)}} ${count}\n`;
    }
    yield familyHead(durationMetric, 'histogram', format);
    const { name } = durationMetric;
    for (const { labels, buckets, seconds } of all) {
      let count = 0;
      const lines = bounds.map(
        (bound, at) => `${name}_bucket{${labels},le="${bound}"} ${(count += buckets[at] ?? 0)}\n`,
      );
      yield `${lines.join('')}${name}_sum{${labels}} ${seconds}\n${name}_count{${labels}} ${count}\n`;
    }
  }

  private callsOf(side: SidecarSide, peer: MeshServiceName, canary: string): Calls {
    const table = this.byLabels[side];
    const own = this.labelsOf(side, peer, canary);
    const hasRoom = (): boolean => table.has(own) || table.size < maxPeers;
    if (!hasRoom() && performance.now() - this.sweptAt >= sweepIntervalMs) this.forgetUnused();
    const labels = hasRoom() ? own : this.labelsOf(side, other, '');
    return table.getOrInsertComputed(labels, () => new Calls(labels));
  }

  private labelsOf(direction: SidecarSide, peer: MeshServiceName, canary: string): string {
    const [source, destination] = direction === 'outgoing' ? [this.service, peer] : [peer, this.service];
    return labelText({
      direction,
      source_namespace: source.namespace,
      source_service: source.name,
      destination_namespace: destination.namespace,
      destination_service: destination.name,
      canary,
    });
  }

  private forgetUnused(): void {
    const now = (this.sweptAt = performance.now());
    for (const table of Object.values(this.byLabels)) {
      const maxIdleMs = table.size >= maxPeers ? forgetPeerAfterMs.whenFull : forgetPeerAfterMs.usually;
      for (const calls of table.values()) {
        calls.idleSince ??= now;
        if (now - calls.idleSince >= maxIdleMs) table.delete(calls.labels);
      }
    }
    this.cache.clear();
  }
}

function calleeOf(pipeline: string): MeshServiceName {
  const { namespace, name } = parseMeshUnit('pipeline', pipeline) ?? unknown;
  return { namespace, name };
}

function canaryOf(poolTitle: string): string {
  return /#canary#(.+)$/.exec(poolTitle)?.[1] ?? '';
}

function callerOf(id: string): MeshServiceName {
  return id === gatewayId ? { namespace: '', name: 'ingress' } : named(/\/ns\/([^/]+)\/sa\/([^/]+)$/.exec(id));
}

function named(match: RegExpExecArray | null): MeshServiceName {
  const [, namespace, name] = match ?? [];
  return namespace === undefined || name === undefined ? unknown : { namespace, name };
}
