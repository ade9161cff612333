// The protocol-independent request and response that a listener passes to the router and the pipeline. Each has a head
// and a body pushed in chunks with back-pressure. An exchange holds no socket and is serialisable except for its
// bodies. Only the protocol engines (http1, http2) and the upstream pools translate it to and from the wire.
//
//   client ─▶ listener ─▶ handler(exchange) ─▶ … ─▶ exchange.respond(head, body) ─▶ client
//                              │                          │ afterwards only the body can fail
//                              └── may park it: nothing happens until someone responds or aborts
//
// Rules that the contract suite holds every adapter to:
// - `handler` is called once the request head is complete; the body has not been read and may never be.
// - Exactly one of respond() and abort() is the end of the handler's part; a second call throws.
// - A body has one owner. start() is called at most once. Until then nothing flows and the connection holds back.
// - A body that is never started and not cancelled is cancelled by the adapter when the exchange is done.
// - A response may finish before its request. The reader of the request body then still gets the rest, unless the
//   status is 400 or above, which aborts the body.
// - A chunk belongs to the receiver and is never written to again by the sender; the receiver must not change it
//   either, because it may be part of a larger read. The exception is a receiver with `copiesChunks`.
// - After end(), error() or cancel() nothing more is delivered.

import type { X509Certificate } from 'node:crypto';
import type { ProxyError } from './error.ts';
import type { ConnectionMemory } from './client-memory.ts';
import type { HeaderList } from './headers.ts';
import type { BodyAccount } from './memory-budget.ts';

export type Scheme = 'http' | 'https';

export interface RequestHead {
  method: string;
  /** Origin form (`/path?query`) byte for byte as received, or `*` for OPTIONS. Never absolute-form. */
  target: string;
  /** host[:port] from the absolute-form target or the Host field, as received; `` when HTTP/1.0 had none. */
  authority: string;
  scheme: Scheme;
  headers: HeaderList;
  /** The HTTP version received: `1.0`, `1.1`, `2`, `3`. Absent if the gateway created the message. */
  readonly version?: string | undefined;
  /** The caller's SPIFFE ID for the router, if the mesh has verified one. */
  caller?: string;
  /** For an intercepted request: the host by which it is routed. It stands for the address that the client dialled. */
  destination?: string;
  /** For the router: the request has passed the listener filters of this owner, so only that listener's routes match. */
  listenerFilters?: string | undefined;
  /**
   * Proxy-Authorization is forwarded instead of removed. This is only right for a server that authenticates on behalf
   * of the gateway.
   */
  readonly sendsProxyCredentials?: true;
  /**
   * How a step of a workflow chooses its Host header. `own`: the step has set `authority`, which is sent whatever the pool's
   * settings are. `ofPool`: the Host is the name of the pool's Service, or else that of the server.
   */
  host?: 'own' | 'ofPool' | undefined;
  /** A sidecar has received the request for its own application, which learns the caller from headers. */
  isForApplication?: true;
}

export interface ResponseHead {
  /** For 101: the pool has its own idle timeout for the tunnel, which replaces that of the listener. */
  hasIdleTimeout?: boolean;
  /** From an upstream: the gRPC status in this head, for outcomeOf(). */
  grpcStatus?: number | undefined;
  /** From an upstream: the outcome of the call is still open, because its gRPC status comes in the trailers. */
  awaitsTrailers?: boolean;
  /** From an upstream: the response is a 400 whose body says that the port expects TLS. */
  asksForTls?: true;
  status: number;
  /** Reason phrase, only for HTTP/1.1; `` = the standard one. */
  reason: string;
  headers: HeaderList;
}

/** Receives a body. Calls come in order: chunk*, then exactly one of end and error. */
export interface BodySink {
  /**
   * While true, chunk() copies the data before it returns, and accepts the rest of the current read after a pause. A body
   * may then pass memory that its next read overwrites.
   */
  readonly copiesChunks?: boolean;
  /** `data` is at least one byte long. To apply back-pressure, the sink calls pause() on the body. */
  chunk(data: Buffer): void;
  /** A clean end. `trailers` is null when there were none. */
  end(trailers: HeaderList | null): void;
  /** The body was aborted, so the delivered data is incomplete. */
  error(cause: ProxyError): void;
}

/** A stream of bytes with one owner. All methods are synchronous; chunks may arrive while start() is running. */
export interface Body {
  /** Declared length in bytes, or -1 when unknown (chunked, or until close). */
  readonly length: number;
  start(sink: BodySink): void;
  pause(): void;
  resume(): void;
  /** Discards the rest of the body; the sender frees what it holds. Allowed at any time, even before start(). */
  cancel(cause: ProxyError | null): void;
  /**
   * Optional on both sides. Returns `data` to the sender for reuse. The receiver must have got it directly from this
   * body, must not have shared it, and must be done with it. A body that wraps another one only offers this
   * if it forwards each chunk once, and keeps none.
   */
  readonly recycle?: ((data: Buffer) => void) | undefined;
  /** The sending client's account. A reader that buffers the whole body charges the bytes to it. */
  readonly account?: BodyAccount | null | undefined;
}

/** A request body that can be sent more than once. */
export interface RepeatableBody extends Body {
  /** Whether a new copy would get the whole body. */
  readonly repeatable: boolean;
  /** Returns a body that starts from the beginning. Cancelling it does not affect other copies. */
  copy(): Body;
  /** No further copies are needed. A copy that is being read continues. */
  release(cause: ProxyError | null): void;
}

export interface Peer {
  /** Address of the TCP peer, or the one in a trusted PROXY header. IPv4-mapped IPv6 is given as IPv4. */
  readonly address: string;
  readonly port: number;
  readonly localAddress: string;
  readonly localPort: number;
  /** The port that the client connected to according to a trusted PROXY header; absent without one. */
  readonly relayedPort?: number | undefined;
  /** Absent on a connection without TLS. */
  readonly tls?: PeerTls | undefined;
  /** The connection's memory account; absent where memory is not tracked. */
  readonly memory?: ConnectionMemory | undefined;
}

/** The result of the handshake. It grants nothing: authorising the certificate's subject is a filter's job. */
export interface PeerTls {
  /** The SNI name in lower case; `` if the client sent none or resumed a TLS 1.2 session. */
  readonly servername: string;
  /** `TLSv1.3`. */
  readonly protocol: string;
  readonly cipher: string;
  /** The client presented a certificate that is valid for the CA of the port, or that of `clientPolicy`. */
  readonly authorized: boolean;
  /** ID of the host's settings for client certificates. The connection only reaches hosts with the same ID. */
  readonly clientPolicy?: string | undefined;
  /** Why the certificate is invalid, as an OpenSSL code such as `CERT_REVOKED`. */
  readonly certificateError?: string | undefined;
  readonly certificate: PeerCertificate | null;
  /** The SPIFFE ID of a certificate that the mesh has issued. */
  readonly meshId?: string | undefined;
}

export interface PeerCertificate {
  /** `CN=a,O=b`. */
  readonly subject: string;
  readonly issuer: string;
  /** Hex. */
  readonly serialNumber: string;
  /** SHA-256 of the certificate, hex with colons. */
  readonly fingerprint: string;
  /** As X.509 lists it: `DNS:a.test, URI:spiffe://b`; `` = none. */
  readonly alternativeNames: string;
  readonly validTo: string;
  /** The certificate itself; `issuerCertificate` leads to the chain that the client sent with it. */
  readonly x509: X509Certificate;
}

/** How an exchange ended, for log and metrics. */
export interface Outcome {
  /** Status sent to the client, 0 when none was. */
  status: number;
  /** Bytes of head and body as they were on the wire. */
  bytesIn: number;
  bytesOut: number;
  /** The error that aborted the exchange, or null for a clean end. */
  error: ProxyError | null;
}

export interface Exchange {
  readonly head: RequestHead;
  /** null when the request has no body. */
  readonly body: Body | null;
  /** Data from the client after an accepted upgrade (101). Non-null if and only if the request asks for an upgrade. */
  readonly tunnel: Body | null;
  readonly peer: Peer;
  /** `1.0`, `1.1`, `2`, `3`. */
  readonly version: string;
  /** performance.now() when the head was complete. */
  readonly startedAt: number;

  /** Sends an interim response (1xx except 101), or drops it if the client's HTTP version has none. */
  inform(status: number, headers: HeaderList): void;
  /**
   * Sends the final response. For 101, `body` is the raw stream to the client and `tunnel` the one from it. The adapter
   * owns framing: it drops connection-level fields and sets Content-Length or its own coding from `body.length`. For
   * HEAD, 204 and 304 the body is cancelled; a Content-Length in `head` is kept for HEAD and 304.
   */
  respond(head: ResponseHead, body: Body | null): void;
  /** Ends the exchange without a complete response: the connection (or stream) is reset, never closed cleanly. */
  abort(cause: ProxyError): void;
  /** After 101, closes a tunnel that is no longer needed, as its protocol allows. Absent if tunnels are unsupported. */
  endTunnel?(): void;

  /** Set by the owner. Called if the client disconnects or violates the protocol before the exchange is done. */
  onAbort: ((cause: ProxyError) => void) | null;
  /** Set by the owner. Called once, after the last byte was handed to the kernel or the exchange was aborted. */
  onDone: ((outcome: Outcome) => void) | null;
}

export type ExchangeHandler = (exchange: Exchange) => void;
