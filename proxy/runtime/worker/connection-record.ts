import type { ProxyError } from '#proxy/protocols/exchange/error.ts';
import type { Peer } from '#proxy/protocols/exchange/exchange.ts';
import { HeaderList } from '#proxy/protocols/exchange/headers.ts';
import type { RequestRecord } from '#proxy/telemetry/metrics/record.ts';

/** Counts and logs traffic without an exchange: a malformed request, or a passthrough, which counts as 101. */
export function connectionRecord(listener: string, cause: ProxyError | null, peer: Peer): RequestRecord {
  return {
    listener,
    owner: '',
    rule: '',
    pathIndex: -1,
    pipeline: '',
    pipelineTitle: '',
    accessLogFormat: '',
    ownerLog: undefined,
    pathLog: undefined,
    traceId: '',
    spanId: '',
    isSampled: false,
    method: '',
    target: '',
    authority: '',
    scheme: 'http',
    version: '1.1',
    peer,
    realIp: peer.address,
    requestId: '',
    requestHeaders: new HeaderList(),
    responseHeaders: null,
    status: cause?.status ?? 101,
    error: cause?.code ?? null,
    errorLayer: cause?.layer ?? '',
    errorDetail: cause?.message ?? '',
    time: Date.now(),
    durationMs: 0,
    bytesIn: 0,
    bytesOut: 0,
    traces: [],
    tags: [],
    upstreams: [],
  };
}
