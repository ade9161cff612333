// Counts the calls of a sidecar by source and destination. The caller's sidecar knows the destination from its route, and the
// receiver's knows the source from the caller's certificate, so no label is taken from a request.

import { gatewayId } from '#proxy/common/contract/mesh-identity.ts';
import { sidecarListener, type MeshServiceName, type SidecarSide } from '#proxy/common/contract/sidecar.ts';
import { familyHead, labelText, type Format } from '#proxy/common/process/metrics/exposition.ts';
import { durationBuckets } from '#proxy/common/process/metrics/series.ts';
import type { RequestObserver, RequestRecord } from '#proxy/telemetry/metrics/record.ts';
import { parseMeshUnit } from '#proxy/common/contract/units/names.ts';

const requestsMetric = { name: 'easegress_mesh_requests_total', help: 'Calls between services of the mesh.' };
const durationMetric = {
  name: 'easegress_mesh_request_duration_seconds',
  help: 'Duration of calls between services of the mesh.',
};
export const maxPeers = 2_000;
const unknown = { namespace: '', name: 'unknown' };
const other = { namespace: '', name: 'other' };
const bounds = [...durationBuckets.map(String), '+Inf'];
const grpcStep = 1000;
/** Codes that gRPC does not define are counted as UNKNOWN. Otherwise a server could create any number of series. */
const [unknownGrpcStatus, lastGrpcStatus] = [2, 16];

class Calls {
  readonly labels: string;
  /** The number of calls by status. The key is the HTTP status, plus `grpcStep * (1 + gRPC status)` for a gRPC call. */
  readonly byStatus = new Map<number, number>();
  readonly buckets = new Float64Array(bounds.length);
  seconds = 0;

  constructor(labels: string) {
    this.labels = labels;
  }

  add({ status, grpcStatus = -1, durationMs }: RequestRecord): void {
    const seconds = durationMs / 1000;
    let bucket = 0;
    while (seconds > (durationBuckets[bucket] ?? Infinity)) bucket++;
    this.buckets[bucket] = (this.buckets[bucket] ?? 0) + 1;
    this.seconds += seconds;
    const key = status + grpcStep * (1 + (grpcStatus <= lastGrpcStatus ? grpcStatus : unknownGrpcStatus));
    this.byStatus.set(key, (this.byStatus.get(key) ?? 0) + 1);
  }
}

function statusLabels(key: number): string {
  const grpcStatus = Math.floor(key / grpcStep) - 1;
  return `response_code="${key % grpcStep}"${grpcStatus < 0 ? '' : `,grpc_status="${grpcStatus}"`}`;
}

export class CallMetrics implements RequestObserver {
  /** Calls in both directions. */
  total = 0;
  private readonly service: MeshServiceName;
  private readonly outgoing: string;
  /** By the caller's ID, or by the unit that served the call. */
  private readonly known = { incoming: new Map<string, Calls>(), outgoing: new Map<string, Calls>() };
  private readonly byLabels = new Map<string, Calls>();

  constructor(service: MeshServiceName, outgoing = sidecarListener(service, 'outgoing')) {
    this.service = service;
    this.outgoing = outgoing;
  }

  done(record: RequestRecord): void {
    // A refused connection has no request.
    if (record.method === '') return;
    this.total++;
    if (record.scheme === 'tcp') return;
    const side = record.listener === this.outgoing ? 'outgoing' : 'incoming';
    const key =
      side === 'outgoing' ? (record.upstreams.at(-1)?.upstream ?? record.pipeline) : (record.peer.tls?.meshId ?? '');
    (this.known[side].get(key) ?? this.open(side, key, record)).add(record);
  }

  *render(format: Format): Iterable<string> {
    yield familyHead(requestsMetric, 'counter', format);
    for (const { labels, byStatus } of this.byLabels.values()) {
      for (const [key, count] of byStatus) yield `${requestsMetric.name}{${labels},${statusLabels(key)}} ${count}\n`;
    }
    yield familyHead(durationMetric, 'histogram', format);
    const { name } = durationMetric;
    for (const { labels, buckets, seconds } of this.byLabels.values()) {
      let count = 0;
      const lines = bounds.map(
        (bound, at) => `${name}_bucket{${labels},le="${bound}"} ${(count += buckets[at] ?? 0)}\n`,
      );
      yield `${lines.join('')}${name}_sum{${labels}} ${seconds}\n${name}_count{${labels}} ${count}\n`;
    }
  }

  private open(side: SidecarSide, key: string, { pipeline, upstreams }: RequestRecord): Calls {
    const known = this.known[side];
    if (known.size >= maxPeers) return this.callsOf(side, other, '');
    const calls =
      side === 'outgoing'
        ? this.callsOf(side, calleeOf(pipeline), canaryOf(upstreams.at(-1)?.title ?? ''))
        : this.callsOf(side, callerOf(key), '');
    known.set(key, calls);
    return calls;
  }

  private callsOf(direction: SidecarSide, peer: MeshServiceName, canary: string): Calls {
    const [source, destination] = direction === 'outgoing' ? [this.service, peer] : [peer, this.service];
    const labels = labelText({
      direction,
      source_namespace: source.namespace,
      source_service: source.name,
      destination_namespace: destination.namespace,
      destination_service: destination.name,
      canary,
    });
    const calls = this.byLabels.get(labels) ?? new Calls(labels);
    this.byLabels.set(labels, calls);
    return calls;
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
