// Lets `node:http` send requests through tunnels. Node's own `proxyEnv` cannot ask DNS or the connect policy first.

import type { Agent, ClientRequest, ClientRequestArgs } from 'node:http';
import { Agent as HttpsAgent } from 'node:https';
import type { Socket } from 'node:net';
import type { Duplex } from 'node:stream';

export interface TunnelOption {
  readonly tunnel?: () => Promise<Socket>;
}

/** Makes the agent take each new connection from the option `tunnel` of the request that needs it. */
export function withTunnels(agent: Agent): Agent {
  const connect = agent.createConnection.bind(agent);
  // A queued request would never be sent if the tunnel of the request before it failed.
  agent.maxSockets = Number.POSITIVE_INFINITY;
  agent.createConnection = (options: ClientRequestArgs & TunnelOption, done) => {
    // Node ignores the socket if there is an error.
    const give = done as (error: unknown, socket?: Duplex | null) => void;
    options
      .tunnel?.()
      .then((socket) => {
        if (!(agent instanceof HttpsAgent)) return socket;
        const overTunnel = { ...options, socket: connectingUntilNextTurn(socket) };
        try {
          return connect(overTunnel);
        } catch (error) {
          socket.destroy();
          throw error;
        }
      })
      .then((socket) => give(null, socket), give);
    return undefined;
  };
  return agent;
}

/**
 * Node ends a request whose new socket has unread bytes, and a quick server's part of the TLS handshake counts as such.
 * TLS waits for a socket that is still connecting, so the handshake only starts once the request has taken the socket.
 */
function connectingUntilNextTurn(socket: Socket): Socket {
  setImmediate(() => {
    if (!socket.destroyed) Object.assign(socket, { connecting: false }).emit('connect');
  });
  return Object.assign(socket, { connecting: true });
}

/** A destroyed request emits nothing until it has a socket, so destroying it must also abort its tunnel. */
export function tunnelledRequest(
  start: (option: TunnelOption) => ClientRequest,
  open: (signal: AbortSignal) => Promise<Socket>,
): ClientRequest {
  const destroyed = new AbortController();
  const request = start({ tunnel: () => open(destroyed.signal) });
  const destroy = request.destroy.bind(request);
  if (request.destroyed) destroyed.abort();
  request.destroy = (error) => {
    destroyed.abort(error);
    return destroy(error);
  };
  return request;
}
