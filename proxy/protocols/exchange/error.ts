// A request failure as a value. The error records who is at fault and whether a retry is allowed, so log level, metric
// label and retry follow from the error and not from where it was caught. It is never shown to a client, which only
// gets `status` and an empty body.

export type ErrorSource = 'downstream' | 'upstream' | 'internal';

/** `never`; `idempotent`: only for idempotent methods (RFC 9110 9.2.2); `unsent`: nothing reached the upstream. */
export type RetryAdvice = 'never' | 'idempotent' | 'unsent';

/** The closed set of causes. The access log prints `layer`, the component that generated the response. */
export const proxyErrors = {
  // downstream: caused by the client
  BadRequest: { status: 400, source: 'downstream', layer: 'listener' },
  RequestTimeout: { status: 408, source: 'downstream', layer: 'listener' },
  PayloadTooLarge: { status: 413, source: 'downstream', layer: 'listener' },
  UriTooLong: { status: 414, source: 'downstream', layer: 'listener' },
  ExpectationFailed: { status: 417, source: 'downstream', layer: 'listener' },
  HeadersTooLarge: { status: 431, source: 'downstream', layer: 'listener' },
  MethodNotImplemented: { status: 501, source: 'downstream', layer: 'listener' },
  VersionNotSupported: { status: 505, source: 'downstream', layer: 'listener' },
  ClientAbort: { status: 499, source: 'downstream', layer: 'listener' },
  /** The client's deadline (grpc-timeout) has passed. */
  DeadlineExceeded: { status: 504, source: 'downstream', layer: 'listener' },
  // router
  NoRoute: { status: 404, source: 'downstream', layer: 'router' },
  MethodNotAllowed: { status: 405, source: 'downstream', layer: 'router' },
  ConditionFailed: { status: 400, source: 'downstream', layer: 'router' },
  /** RFC 9110 15.5.20. */
  Misdirected: { status: 421, source: 'downstream', layer: 'router' },
  IpDenied: { status: 403, source: 'downstream', layer: 'router' },
  RouteUnavailable: { status: 503, source: 'internal', layer: 'router' },
  // pipeline
  NoResponse: { status: 503, source: 'internal', layer: 'pipeline' },
  RateLimited: { status: 429, source: 'downstream', layer: 'pipeline' },
  /** A rejection by any filter. The error carries the status, filter and reason. */
  FilterRejected: { status: 403, source: 'downstream', layer: 'pipeline' },
  FilterFailed: { status: 500, source: 'internal', layer: 'pipeline' },
  // upstream
  NoEndpoint: { status: 503, source: 'upstream', layer: 'upstream' },
  ConnectFailed: { status: 503, source: 'upstream', layer: 'upstream' },
  ConnectTimeout: { status: 503, source: 'upstream', layer: 'upstream' },
  ConnectForbidden: { status: 503, source: 'upstream', layer: 'upstream' },
  TlsFailed: { status: 502, source: 'upstream', layer: 'upstream' },
  UpstreamReset: { status: 503, source: 'upstream', layer: 'upstream' },
  /** The origin cancelled the request: RST_STREAM with CANCEL. */
  UpstreamCancelled: { status: 503, source: 'upstream', layer: 'upstream' },
  /** Never 408, which invites a retry: browsers resend even a POST. */
  UpstreamTimeout: { status: 504, source: 'upstream', layer: 'upstream' },
  UpstreamProtocol: { status: 502, source: 'upstream', layer: 'upstream' },
  UpstreamTooLarge: { status: 500, source: 'upstream', layer: 'upstream' },
  /** Not sent, because of the RateLimiter policy of the pool. */
  PoolRateLimited: { status: 429, source: 'internal', layer: 'upstream' },
  /** Not sent, because too many earlier requests failed. */
  CircuitOpen: { status: 503, source: 'upstream', layer: 'upstream' },
  /** The origin is reached over HTTP/2, which has no Upgrade. */
  UpgradeRefused: { status: 501, source: 'internal', layer: 'upstream' },
  /** Not sent, because the pool has reached `maxConcurrentRequests`. */
  PoolFull: { status: 503, source: 'internal', layer: 'upstream' },
  PoolExhausted: { status: 503, source: 'internal', layer: 'upstream' },
  // internal
  Internal: { status: 500, source: 'internal', layer: 'internal' },
  ShuttingDown: { status: 503, source: 'internal', layer: 'listener' },
  Overloaded: { status: 503, source: 'internal', layer: 'listener' },
} as const satisfies Record<string, { status: number; source: ErrorSource; layer: string }>;

export type ProxyErrorCode = keyof typeof proxyErrors;

/** The fields of HTTPServers and Pipelines that a remedy can tell the user to change. */
export type RemedyField =
  | 'clientMaxBodySize'
  | 'serverMaxBodySize'
  | 'limits.headerFields'
  | 'serverMaxHeaderFields'
  | 'protocol'
  | 'url';

/** What has happened, for the access log. It has parts if a higher layer may replace the remedy or add one. */
export type Detail =
  | string
  | {
      readonly problem: string;
      readonly remedy?: { readonly field: RemedyField; readonly text: string };
      /** `code` is the one of OpenSSL or Node. */
      readonly tls?: { readonly code: string; readonly isAfterHandshake?: boolean };
    };

export function detailText(detail: Detail): string {
  if (typeof detail === 'string') return detail;
  return detail.remedy === undefined ? detail.problem : `${detail.problem}; ${detail.remedy.text}`;
}

export function prefixedDetail(prefix: string, detail: Detail): Detail {
  return typeof detail === 'string' ? prefix + detail : { ...detail, problem: prefix + detail.problem };
}

/**
 * Describes the failure of a connection without TLS to a server that has never responded. Most TLS servers just close the
 * connection when they get plain HTTP, but so does a server that crashes, so the text only suggests TLS.
 */
export function perhapsTlsPort(problem: string): Detail {
  const text = 'if the port expects TLS, connect with TLS';
  return { problem, remedy: { field: 'url', text } };
}

export class ProxyError extends Error {
  readonly code: ProxyErrorCode;
  readonly detail: Detail;
  readonly status: number;
  readonly source: ErrorSource;
  readonly layer: string;
  readonly retry: RetryAdvice;

  /** `detail` is for the access log; it must not hold secrets. */
  constructor(
    code: ProxyErrorCode,
    detail: Detail,
    options: { retry?: RetryAdvice; cause?: unknown; status?: number } = {},
  ) {
    super(detailText(detail), options.cause === undefined ? undefined : { cause: options.cause });
    const entry = proxyErrors[code];
    this.name = 'ProxyError';
    this.code = code;
    this.detail = detail;
    this.status = options.status ?? entry.status;
    this.source = entry.source;
    this.layer = entry.layer;
    this.retry = options.retry ?? 'never';
  }
}
