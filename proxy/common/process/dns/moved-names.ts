// The rule for lasting connections of the gateway's own clients: none stays with an address that its name has left. A busy
// connection never reaches its idle timeout, so it would otherwise stay with the former server for as long as that runs.
//
// A connection for single requests is cheap to replace, so it follows the latest answer of DNS. A connection that carries a
// session only ends once the name has moved for good. A tunnel through an HTTP proxy stays, because the proxy has chosen the
// address. The client must have resolved the name through name-cache.ts.

import type { ClientRequest } from 'node:http';
import { isIP, type Socket } from 'node:net';
import { repeatContained } from '../clock.ts';
import { nameCache } from './name-cache.ts';

interface Server {
  readonly host: string;
  readonly port: number;
}

const checkMs = 1000;

export function isAtFormerAddress(socket: Socket, server: Server): boolean {
  return nameCache.hasLeft(server.host, addressOf(socket, server));
}

/** Closes the connection after this request, if the name has left its address. */
export function closeIfMoved(request: ClientRequest, server: Server): void {
  request.once('socket', (socket) => {
    if (isAtFormerAddress(socket, server)) request.shouldKeepAlive = false;
  });
}

/** For a connection that carries a session. Calls `endSession` at most once, and only while the socket is open. */
export function whenMoved(socket: Socket, server: Server, endSession: () => void): void {
  if (isIP(server.host) !== 0 || socket.destroyed) return;
  const timer = repeatContained(checkMs, () => {
    if (!nameCache.hasMoved(server.host, addressOf(socket, server))) return;
    clearInterval(timer);
    endSession();
  });
  socket.once('close', () => clearInterval(timer));
}

/** Empty for a socket that is still connecting, or that leads to another port, such as that of an HTTP proxy. */
function addressOf({ remoteAddress = '', remotePort }: Socket, { port }: Server): string {
  return remotePort === port ? remoteAddress : '';
}
