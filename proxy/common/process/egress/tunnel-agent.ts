// Lets `node:http` send requests through tunnels. Node's own `proxyEnv` cannot ask DNS or the connect policy first.

import type { Agent, ClientRequest, ClientRequestArgs } from 'node:http';
import { Agent as HttpsAgent } from 'node:https';
import type { Socket } from 'node:net';
import type { Duplex } from 'node:stream';

export interface TunnelOption {
  readonly tunnel?: Tunnel;
}

interface Tunnel {
  readonly open: (signal: AbortSignal) => Promise<Socket>;
  /** Aborts when the request is destroyed. */
  readonly signal: AbortSignal;
}

/** Makes the agent take each new connection from the option `tunnel` of the request that needs it. */
export function withTunnels(agent: Agent): Agent {
  const connect = agent.createConnection.bind(agent);
  // The agent's own limit does not count tunnels that are being opened, and a request in the agent's queue would never
  // be sent if the tunnel of the request before it failed.
  const limit = new TunnelLimit(agent.maxSockets);
  agent.maxSockets = Number.POSITIVE_INFINITY;
  // A waiting request cannot take an idle connection, so newer requests would reuse that connection and overtake it.
  agent.on('free', (socket: Socket, options: ClientRequestArgs) => {
    if (limit.hasWaiting(agent.getName(options))) socket.destroy();
  });
  agent.createConnection = (options: ClientRequestArgs & TunnelOption, done) => {
    // Node ignores the socket if there is an error.
    const give = done as (error: unknown, socket?: Duplex | null) => void;
    if (options.tunnel === undefined) throw new TypeError('the request has no tunnel');
    limit
      .open(agent.getName(options), options.tunnel)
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

/** Limits the tunnels to each destination. Further requests wait, in order, until a tunnel has closed or failed. */
class TunnelLimit {
  private readonly max: number;
  private readonly destinations = new Map<string, { tunnels: number; readonly waiting: Set<() => void> }>();

  constructor(max: number) {
    this.max = max;
  }

  hasWaiting(name: string): boolean {
    return (this.destinations.get(name)?.waiting.size ?? 0) > 0;
  }

  async open(name: string, { open, signal }: Tunnel): Promise<Socket> {
    signal.throwIfAborted();
    const destination = this.destinations.get(name) ?? { tunnels: 0, waiting: new Set() };
    this.destinations.set(name, destination);
    const { waiting } = destination;
    if (destination.tunnels < this.max) destination.tunnels++;
    else
      await new Promise<void>((resolve, reject) => {
        waiting.add(resolve);
        signal.addEventListener('abort', () => waiting.delete(resolve) && reject(signal.reason), { once: true });
      });
    const releaseSlot = (): void => {
      const [next] = waiting;
      if (next !== undefined && waiting.delete(next)) next();
      else if (--destination.tunnels === 0) this.destinations.delete(name);
    };
    try {
      return (await open(signal)).once('close', releaseSlot);
    } catch (error) {
      releaseSlot();
      throw error;
    }
  }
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
  const request = start({ tunnel: { open, signal: destroyed.signal } });
  const destroy = request.destroy.bind(request);
  if (request.destroyed) destroyed.abort();
  request.destroy = (error) => {
    destroyed.abort(error);
    return destroy(error);
  };
  return request;
}
