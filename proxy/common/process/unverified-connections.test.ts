import { EventEmitter } from 'node:events';
import type { Server, Socket } from 'node:net';
import { describe, expect, it } from 'vitest';
import { UnverifiedConnections } from './unverified-connections.ts';

class Connection extends EventEmitter {
  readonly remoteAddress: string;
  readonly remotePort: number;
  open = true;

  constructor(remoteAddress: string, remotePort: number) {
    super();
    this.remoteAddress = remoteAddress;
    this.remotePort = remotePort;
  }

  destroy(): void {
    this.open = false;
    this.emit('close');
  }
}

function world(maxConnections: number) {
  const server = new EventEmitter();
  const unverifiedSockets = new UnverifiedConnections(server as Server, maxConnections);
  let port = 1;
  const connect = (address: string): Connection => {
    const connection = new Connection(address, port++);
    server.emit('connection', connection as unknown as Socket);
    return connection;
  };
  return { unverifiedSockets, connect };
}

const openOf = (all: readonly Connection[]) => all.map(({ open }) => open);

describe('unverified connections', () => {
  it('are evicted by later connections from their own address, however many those are', () => {
    const { unverifiedSockets, connect } = world(4);
    const honest = connect('10.0.0.1');
    const flood = Array.from({ length: 1000 }, () => connect('10.0.0.66'));
    expect(honest.open).toBe(true);
    expect(openOf(flood).filter(Boolean)).toHaveLength(3);
    expect(openOf(flood.slice(-3))).toEqual([true, true, true]);
    expect(unverifiedSockets.turnedOut).toBe(997);
  });

  it('no longer occupy a slot once they are verified or closed', () => {
    const { unverifiedSockets, connect } = world(2);
    const known = connect('10.0.0.1');
    unverifiedSockets.vouch(known);
    const [a, b] = [connect('10.0.0.1'), connect('10.0.0.1')];
    expect(openOf([known, a, b])).toEqual([true, true, true]);
    a.destroy();
    connect('10.0.0.1');
    expect([b.open, unverifiedSockets.turnedOut]).toEqual([true, 0]);
    connect('10.0.0.1');
    expect(openOf([known, b])).toEqual([true, false]);
  });
});
