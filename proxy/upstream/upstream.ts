// An upstream is a named group of endpoints that takes one request and returns one response. It handles balancing,
// connection pools, timeouts and a retry on a dead keep-alive connection. A retry by the pipeline's policies is a
// second send().

import type { UpstreamContent } from '#proxy/contract/units.ts';
import type { Body, RequestHead, ResponseHead } from '#proxy/exchange/exchange.ts';
import type { ProxyError } from '#proxy/exchange/error.ts';
import type { HeaderList } from '#proxy/exchange/headers.ts';
import type { BodyAccount } from '#proxy/exchange/memory-budget.ts';
import type { Destination } from '#proxy/http/client-exchange.ts';

export interface UpstreamRequest extends RequestHead {
  body: Body | null;
  /** Present when the request asks for an upgrade. The upstream starts it on a 101 response. */
  tunnel: Body | null;
  /** A gRPC call's deadline on the now() clock; the origin receives the remaining time. Absent = none. */
  deadline?: number | undefined;
  /** Gives the request to send in its place, once the server is chosen. It must not change its argument. */
  finalize?: ((request: UpstreamRequest, to: Destination) => UpstreamRequest) | undefined;
}

/** The client's address, and the gateway address that it connected to. */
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

/** An attempt after which a Retry policy, or the switch to another server, makes another one. */
export interface FailedAttempt {
  readonly endpoint: string;
  /** 0 = no response. */
  readonly status: number;
  readonly error: ProxyError | null;
  /** Milliseconds until the next one. */
  readonly wait: number;
}

export interface UpstreamCallbacks {
  /** The client whose logins the origin may bind to a connection; absent = none. */
  readonly link?: ClientLink | null;
  /** The calling client. Read only to identify it to the origin or to choose an origin. */
  readonly client?: RelayedClient | undefined;
  /** The account charged for response data until it is read. */
  readonly account?: BodyAccount | null;
  /** One of `readyServers`. The request then goes to no other. Like `sent` and `released`, only for pools without policies or a cache. */
  readonly server?: string | undefined;
  /** When the time limit over all attempts ends, on the upstream's clock; 0 or absent = never. */
  readonly dueAt?: number;
  /** There is a connection, and the request is being written to it. */
  sent?(): void;
  /** The call is over, with its response body or tunnel. After a failure, this comes before error(). */
  released?(): void;
  /** Interim responses, except 100, which the HTTP client consumes, and 101, which is final. */
  inform(status: number, headers: HeaderList): void;
  /** The final head. `body` is null if the response has none; otherwise the receiver owns it. */
  head(head: ResponseHead, body: Body | null): void;
  /** An attempt has failed, and there will be another one, which inform(), head() and error() then tell of. */
  repeated?(attempt: FailedAttempt): void;
  /** Called instead of head(), as the last callback. A failure after head() is reported through the body. */
  error(cause: ProxyError): void;
}

export interface UpstreamCall {
  /** `host:port` it went to, `` while none was chosen. For log and metrics. */
  readonly endpoint: string;
  /** When the request body had been sent, on the upstream's clock. Infinite during the upload, null before it or without one. */
  readonly uploadedAt?: number | null;
  /** Gives up: the connection is closed unless the exchange had ended cleanly. Never counts against the upstream. */
  cancel(cause: ProxyError): void;
}

export interface Upstream {
  readonly name: string;
  readonly title: string;
  /** Whether `name=value` is a cookie that the gateway has set for sticky sessions of this pool. */
  ownsCookie?(pair: string): boolean;
  /** Servers that have an address and are not terminating. The same array until they change. */
  readonly readyServers?: readonly string[];
  /** Calls `fn` when `readyServers` may have changed, until the returned function is called. */
  watch?(fn: () => void): () => void;
  /** Milliseconds of its TimeLimiter; 0 or absent = none. */
  readonly timeLimit?: number;
  /** The same, if the limit is that of a route and so covers the whole request. */
  readonly requestTimeout?: number;
  /** Callbacks may be called before send() returns. `waited`: milliseconds of the time limit that are used up. */
  send(request: UpstreamRequest, callbacks: UpstreamCallbacks, waited?: number): UpstreamCall;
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
