// What the gateway's own HTTP servers share: admin pages, console, APIs and the emulated registries.

import { once } from 'node:events';
import type { IncomingMessage, Server as HttpServer } from 'node:http';
import type { AddressInfo, Server, Socket } from 'node:net';
import type { Address } from '../primitives/net/address.ts';
import { bindServer } from './machine.ts';

/** Milliseconds. */
export const serverTimeouts = { headersTimeout: 5_000, requestTimeout: 10_000, connectionsCheckingInterval: 1_000 };

/** A request that a server refuses. The message is for the user and includes the remedy. */
export class Refusal extends Error {
  readonly status: number;

  constructor(status: number, message: string) {
    super(message);
    this.status = status;
  }
}

/** An empty host means all addresses. Resolves with the bound port. */
export async function listen(server: Server, address: Address): Promise<number> {
  await bindServer(address.host, (host) => once(server.listen({ host, port: address.port }), 'listening'));
  return (server.address() as AddressInfo).port;
}

export function closeServer(server: HttpServer): Promise<void> {
  server.closeAllConnections();
  return new Promise((resolve) => server.close(() => resolve()));
}

/**
 * Returns a function that destroys the TCP connections of a TLS server. Node's own ways miss those that are still in
 * their handshake, and a closed HTTP/2 session waits for its peer without a time limit.
 */
export function trackSockets(server: Server): () => void {
  const sockets = new Set<Socket>();
  server.on('connection', (socket) => {
    sockets.add(socket);
    socket.once('close', () => sockets.delete(socket));
  });
  return () => sockets.forEach((socket) => socket.destroy());
}

export function bearerToken(authorization = ''): string | undefined {
  return /^Bearer +([!-~]+)$/i.exec(authorization)?.[1];
}

/** Reads to the end, so that the client gets a response instead of a reset. `text` is empty if the body is too large. */
export async function readRequest(
  request: IncomingMessage,
  maxBytes: number,
): Promise<{ text: string; bytes: number }> {
  const chunks: Buffer[] = [];
  let bytes = 0;
  for await (const chunk of request as AsyncIterable<Buffer>) {
    bytes += chunk.length;
    if (bytes <= maxBytes) chunks.push(chunk);
  }
  return { text: bytes > maxBytes ? '' : Buffer.concat(chunks).toString(), bytes };
}
