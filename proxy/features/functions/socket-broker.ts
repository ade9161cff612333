// Holds the connections of one worker's `net` and `tls` (worker/sockets.ts). A connection needs an entry in the function's
// `destinations` and passes the connect policy. It outlives calls, and closes with its worker or when its entry is removed.

import { connect, type Socket } from 'node:net';
import { connect as connectSecurely } from 'node:tls';
import { maxConnections } from '#proxy/common/contract/units/function-unit.ts';
import { isListed } from '#proxy/common/primitives/net/destinations.ts';
import { trustSystemCas } from '#proxy/common/process/egress/system-cas.ts';
import { addRemedy } from '#proxy/common/primitives/net/outbound-errors.ts';
import { describeFailure, type FunctionNetwork } from './network.ts';
import {
  socketWindow,
  tlsOptionNames,
  type SocketCommand,
  type SocketEvent,
  type SocketMessage,
  type TlsOptions,
} from './worker/messages.ts';

/** The timeout for connecting. The TLS handshake gets the same time again. */
const connectMs = 10_000;
/** Pooled connections are idle for long. Probes keep them in NAT tables, and find peers that have vanished. */
const keepAliveMs = 30_000;

export type ConnectOutcome = 'connected' | 'notListed' | 'tooMany' | 'failed';

interface SocketDeps {
  readonly network: FunctionNetwork;
  readonly destinations: () => readonly string[] | undefined;
  readonly count: (outcome: ConnectOutcome) => void;
  readonly post: (message: SocketMessage<SocketEvent>, transfer?: readonly ArrayBuffer[]) => void;
}

interface Connection {
  readonly host: string;
  readonly port: number;
  /** Replaced when TLS starts. */
  socket: Socket;
  /** Bytes that were posted and that the function has not read yet. */
  unread: number;
  isConnected: boolean;
}

export class SocketBroker implements Disposable {
  private readonly deps: SocketDeps;
  private readonly open = new Map<number, Connection>();
  private checked: readonly string[] | undefined;

  constructor(deps: SocketDeps) {
    this.deps = deps;
  }

  get size(): number {
    return this.open.size;
  }

  receive(message: SocketMessage<SocketCommand>): void {
    const { id } = message;
    const connection = this.open.get(id);
    try {
      if (connection !== undefined) this.command(id, connection, message);
      else if (message.op === 'connect') this.connect(id, message);
    } catch (error) {
      if (connection === undefined) this.deps.count('failed');
      this.fail(id, error);
    }
  }

  closeUnlisted(): void {
    const destinations = this.deps.destinations();
    if (destinations === this.checked) return;
    this.checked = destinations;
    for (const [id, { host, port }] of this.open) {
      if (!isListed(destinations ?? [], host, port)) this.fail(id, notListed(host, port));
    }
  }

  [Symbol.dispose](): void {
    for (const id of this.open.keys()) this.close(id);
  }

  private connect(id: number, { host, port, family }: Extract<SocketCommand, { op: 'connect' }>): void {
    const { network, destinations, count } = this.deps;
    if (!isListed(destinations() ?? [], host, port)) {
      count('notListed');
      return this.fail(id, notListed(host, port));
    }
    if (this.open.size >= maxConnections) {
      count('tooMany');
      return this.fail(id, coded('EMFILE', `${maxConnections} connections are open; close some, or share a pool`));
    }
    network.outbound.checkHost(host);
    const socket = connect({ host, port, family, lookup: network.lookup, allowHalfOpen: true, noDelay: true });
    const connection = { host, port, socket, unread: 0, isConnected: false };
    this.open.set(id, connection);
    this.follow(id, connection, 'connect', () => {
      const { localAddress, localPort, remoteAddress, remotePort, remoteFamily } = socket;
      socket.setKeepAlive(true, keepAliveMs);
      connection.isConnected = true;
      count('connected');
      return { op: 'connected', addresses: { localAddress, localPort, remoteAddress, remotePort, remoteFamily } };
    });
  }

  private command(id: number, connection: Connection, command: SocketCommand): void {
    const { socket } = connection;
    switch (command.op) {
      case 'secure':
        return this.secure(id, connection, command.options);
      case 'write':
        if (socket.writableLength + command.data.length > socketWindow) throw new Error('too much is written at once');
        return void socket.write(command.data, (error) => {
          if (error === undefined || error === null) this.deps.post({ type: 'socket', id, op: 'written' });
        });
      case 'read':
        connection.unread -= command.bytes;
        if (connection.unread < socketWindow) socket.resume();
        return;
      case 'end':
        return void socket.end();
      case 'connect':
      case 'destroy':
        return this.close(id);
      default:
        return command satisfies never;
    }
  }

  private secure(id: number, connection: Connection, given: TlsOptions): void {
    if (given.ca === undefined) trustSystemCas();
    const names = tlsOptionNames.filter((name) => given[name] !== undefined);
    const socket = connectSecurely({
      ...Object.fromEntries(names.map((name) => [name, given[name]])),
      ...(given.checksName ? { checkServerIdentity: () => undefined } : {}),
      host: given.host ?? connection.host,
      socket: connection.socket.removeAllListeners('data').removeAllListeners('end'),
    });
    connection.socket = socket.on('error', (error) => addRemedy(error, '', given.ca !== undefined));
    this.follow(id, connection, 'secureConnect', () => {
      const { authorized, authorizationError, alpnProtocol } = socket;
      const [protocol, certificate] = [socket.getProtocol(), socket.getPeerCertificate()];
      return { op: 'secured', handshake: { authorized, authorizationError, alpnProtocol, protocol, certificate } };
    });
  }

  /** Forwards the socket's events to the worker. `ready` names the event that signals an established connection. */
  private follow(id: number, connection: Connection, ready: string, describe: () => SocketEvent): void {
    const { post } = this.deps;
    const { socket, host, port } = connection;
    const late = (): void =>
      this.fail(id, coded('ETIMEDOUT', `cannot connect to ${host}:${port} within ${connectMs / 1000} s`));
    const timer = setTimeout(late, connectMs);
    socket.once(ready, () => {
      clearTimeout(timer);
      post({ type: 'socket', id, ...describe() });
    });
    socket.on('data', (chunk: Buffer) => {
      const data = new Uint8Array(chunk);
      connection.unread += data.length;
      if (connection.unread >= socketWindow) socket.pause();
      post({ type: 'socket', id, op: 'data', data }, [data.buffer]);
    });
    socket.on('end', () => post({ type: 'socket', id, op: 'end' }));
    socket.on('error', (error) => this.fail(id, error));
    socket.on('close', () => {
      clearTimeout(timer);
      if (connection.socket === socket) this.open.delete(id);
    });
  }

  private fail(id: number, error: unknown): void {
    if (this.open.get(id)?.isConnected === false) this.deps.count('failed');
    this.close(id);
    this.deps.post({ type: 'socket', id, op: 'failed', ...describeFailure(error) });
  }

  private close(id: number): void {
    this.open.get(id)?.socket.destroy();
    this.open.delete(id);
  }
}

function notListed(host: string, port: number): Error {
  const destination = host.includes(':') ? `[${host}]:${port}` : `${host}:${port}`;
  return coded(
    'EACCES',
    `the function may not connect to ${destination.slice(0, 300)}; add it to \`spec.destinations\``,
  );
}

function coded(code: string, message: string): Error {
  return Object.assign(new Error(message), { code });
}
