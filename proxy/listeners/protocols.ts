// Protocols that ports support. A new protocol needs an entry here, with its ALPN name, and its first bytes in
// pending-connection.ts.

import type { Socket } from 'node:net';
import type { ServedConnection, ServerContext } from '#proxy/protocols/http/server-context.ts';
import { ServerConnection } from '#proxy/protocols/http1/server.ts';
import type { Http2Limits } from '#proxy/protocols/http2/limits.ts';
import { Http2ServerConnection } from '#proxy/protocols/http2/server.ts';

interface ProtocolSettings {
  readonly http2?: Http2Limits;
}

interface Protocol {
  /** ALPN name (RFC 7301). */
  readonly alpn: string;
  serve(socket: Socket, context: ServerContext, settings: ProtocolSettings): StartedConnection;
}

/** A protocol that also accepts the data that was read to detect it. */
interface StartedConnection extends ServedConnection {
  receive(first: Buffer): void;
}

/** In order of preference. TLS clients that offer several get the first match. */
export const protocols = {
  http2: {
    alpn: 'h2',
    serve: (socket, context, { http2 }) => new Http2ServerConnection(socket, context, http2),
  },
  http1: {
    alpn: 'http/1.1',
    serve: (socket, context) => new ServerConnection(socket, context),
  },
} as const satisfies Readonly<Record<string, Protocol>>;

export type ProtocolName = keyof typeof protocols;

/** For TLS clients without ALPN. */
const defaultProtocol: ProtocolName = 'http1';

export const alpnNames: readonly string[] = Object.values(protocols).map(({ alpn }) => alpn);

export function protocolOf(alpn: string | false | null): ProtocolName {
  return (Object.keys(protocols) as ProtocolName[]).find((name) => protocols[name].alpn === alpn) ?? defaultProtocol;
}
