// The interface of an upstream: a named group of endpoints that takes one request and gives one answer. Balancing,
// pools of connections, a retry on a dead keep-alive connection and time-outs are inside; a second attempt that the
// pipeline's policies want is a second send().

import type { UpstreamContent } from '#proxy/contract/units.ts';
import type { Body, RequestHead, ResponseHead } from '#proxy/exchange/exchange.ts';
import type { ProxyError } from '#proxy/exchange/error.ts';
import type { HeaderList } from '#proxy/exchange/headers.ts';
import type { BodyAccount } from '#proxy/exchange/memory-budget.ts';

export interface UpstreamRequest extends RequestHead {
  body: Body | null;
  /** Present when the request asks for an upgrade; started by the upstream when the answer is 101. */
  tunnel: Body | null;
  /** now() when the time of a gRPC call is over: the origin is told what is left of it. Absent = none. */
  deadline?: number | undefined;
}

/** For whom a connection is, and where the gateway took theirs. */
export interface RelayedClient {
  readonly address: string;
  /** 0 = unknown. */
  readonly port: number;
  readonly localAddress: string;
  readonly localPort: number;
}

/** A client's connection. */
export interface ClientLink {
  /** At once when it has closed already. */
  onClosed(fn: () => void): void;
}

/** An attempt after which a Retry policy makes another one. */
export interface FailedAttempt {
  readonly endpoint: string;
  /** 0 = no answer. */
  readonly status: number;
  readonly error: ProxyError | null;
  /** Milliseconds until the next one. */
  readonly wait: number;
}

export interface UpstreamCallbacks {
  /** Whose logins the origin may tie to a connection; absent = nobody's. */
  readonly link?: ClientLink | null;
  /** For whom the call is; read only where the origin is told, or chosen by it. */
  readonly client?: RelayedClient | undefined;
  /** Where it counts what is kept of an answer until it is taken. */
  readonly account?: BodyAccount | null;
  /** Interim answers, but 100 which the client role consumes and 101 which is final. */
  inform(status: number, headers: HeaderList): void;
  /** The final head. `body` is null when the answer has none; its owner is whoever gets it here. */
  head(head: ResponseHead, body: Body | null): void;
  /** An attempt has failed, and there will be another one, which inform(), head() and error() then tell of. */
  repeated?(attempt: FailedAttempt): void;
  /** Instead of head(); afterwards nothing is called any more. A failure after head() is told by the body. */
  error(cause: ProxyError): void;
}

export interface UpstreamCall {
  /** `host:port` it went to, `` while none was chosen. For log and metrics. */
  readonly endpoint: string;
  /** Gives up: the connection is closed unless the exchange had ended cleanly. Never counts against the upstream. */
  cancel(cause: ProxyError): void;
}

export interface Upstream {
  readonly name: string;
  readonly title: string;
  /** Whether `name=value` is a cookie that the gateway has set for sticky sessions of this pool. */
  ownsCookie?(pair: string): boolean;
  /** Callbacks may be called before send() returns. */
  send(request: UpstreamRequest, callbacks: UpstreamCallbacks): UpstreamCall;
}

/** For forward proxies. The caller disposes of it. */
export interface Forwarder extends Upstream {
  dispose(): void;
}

export interface ForwarderSettings extends Pick<UpstreamContent, 'retry' | 'connectTimeout'> {
  readonly title: string;
  /** Milliseconds until a response starts; 0 = any time. */
  readonly timeout: number;
  /** Bytes of a response body; negative = any. */
  readonly serverMaxBodySize: number;
  readonly maxIdleConns: number;
  readonly maxIdleConnsPerHost: number;
  /** Default: HTTP/1.1. */
  readonly protocol?: 'http2';
}
