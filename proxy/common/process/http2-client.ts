// An HTTP/2 client whose socket ends with its session. Node's `session.destroy()` only asks the socket to finish
// writing. If the other side has vanished, that socket stays open for minutes and keeps the process from exiting.

import { connect, type ClientHttp2Session, type SecureClientSessionOptions } from 'node:http2';
import type { Socket } from 'node:net';
import { addAbortSignal } from 'node:stream';
import { socketLookup } from './dns/name-cache.ts';

export interface Http2Client {
  readonly session: ClientHttp2Session;
  /** Use this instead of `session.destroy()`. */
  destroy(): void;
}

/** How long pending writes may take to flush before the socket is destroyed. */
const flushMs = 1000;

/** `tunnel` is a connected socket that takes the place of the TCP connection. */
export function connectHttp2(origin: string, options: SecureClientSessionOptions, tunnel?: Socket): Http2Client {
  const socket = new AbortController();
  const abortable = { lookup: socketLookup(), ...options, signal: socket.signal };
  // Aborting destroys the tunnel with an error, which needs a listener.
  if (tunnel !== undefined) addAbortSignal(socket.signal, tunnel).on('error', () => {});
  const transport = tunnel && (origin.startsWith('https:') ? { socket: tunnel } : { createConnection: () => tunnel });
  const session = connect(origin, { ...abortable, ...transport });
  return {
    session,
    destroy() {
      const { connecting } = session;
      session.destroy();
      if (connecting) socket.abort();
      else setTimeout(() => socket.abort(), flushMs).unref();
    },
  };
}
