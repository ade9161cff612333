// Carries the packets of a connection whose UDP flow has moved to another proxy, as kube-proxy moves flows in a rollout.
//
//   client ◀──▶ relay (any proxy) ◀──▶ owner (the proxy that has the connection)
//
// Replies return through the relay, because only the relay's packets pass the address translation of the flow. The
// relay keeps no state. The owner presents each relayed path to QUIC as a made-up address, called an alias. QUIC
// therefore switches to that path only for an authentic packet, and validates it like any new path (RFC 9000 9).

import { createSocket, type Socket } from 'node:dgram';
import { createHmac } from 'node:crypto';
import { evictOldest } from '#proxy/common/primitives/collections.ts';
import type { Address } from '#proxy/common/primitives/net/address.ts';
import { maxQueuedBytes, noLookup } from '#proxy/listeners/udp/udp-sockets.ts';
import type { AddStat } from '../stats.ts';
import { type ClientPath, kinds, wrap } from './peer-packets.ts';

/**
 * The number of relayed paths that a port remembers in each thread. A forgotten path is learned again from its client's
 * next packet.
 */
export const maxRelayedPaths = 16_384;
/** Aliases use the discard prefix of IPv6 (RFC 6666), from which no real packet comes. */
const aliasPrefix = '100::';

export function isAlias(host: string): boolean {
  return host.startsWith(aliasPrefix);
}

export class PeerRelay {
  private readonly host: string;
  private readonly keys: Buffer;
  private readonly add: AddStat;
  /** The relayed paths by their alias. The most recently used path is last. */
  private readonly paths = new Map<string, { readonly path: ClientPath; readonly relay: Address }>();
  /**
   * The relay has separate sockets, because the port's sockets forbid fragmentation, and a wrapped packet of full size
   * needs it.
   */
  private readonly sockets = new Map<'udp4' | 'udp6', Socket>();

  /** `host` is where the port listens, and `keys` are its shared keys. */
  constructor(host: string, keys: Buffer, add: AddStat) {
    this.host = host;
    this.keys = keys;
    this.add = add;
  }

  /** Returns the address under which QUIC knows the path. */
  aliasOf(path: ClientPath, relayHost: string): Address {
    const relay = { host: relayHost, port: path.relayPort };
    const digest = createHmac('sha256', this.keys)
      .update(JSON.stringify([path, relayHost]))
      .digest();
    // With the high bit set, no group has leading zeros, so the QUIC module formats the address as the same text.
    const host = aliasPrefix + [0, 2, 4, 6].map((at) => (digest.readUInt16BE(at) | 0x8000).toString(16)).join(':');
    this.paths.delete(host);
    this.paths.set(host, { path, relay });
    evictOldest(this.paths, maxRelayedPaths);
    return { host, port: path.client.port };
  }

  clientOf(alias: string): Address | undefined {
    return this.paths.get(alias)?.path.client;
  }

  /**
   * Sends `data` to the client behind `alias`, in packets of `segment` bytes. The caller may reuse `data` afterwards.
   * Returns false if the path has been forgotten.
   */
  reply(alias: string, data: Buffer, segment: number): boolean {
    const known = this.paths.get(alias);
    if (known === undefined) return false;
    for (let at = 0; at < data.length; at += segment)
      void this.send(wrap(kinds.toClient, this.keys, known.path, data.subarray(at, at + segment)), known.relay);
    return true;
  }

  /** Resolves when the datagram is sent or lost. */
  send(datagram: Buffer, to: Address): Promise<void> {
    const type = to.host.includes(':') ? 'udp6' : 'udp4';
    const socket = this.sockets.getOrInsertComputed(type, () => this.open(type));
    return new Promise((resolve) => {
      const done = (error: Error | null): void => {
        if (error !== null) this.add('dropped_total', 1);
        resolve();
      };
      if (socket.getSendQueueSize() > maxQueuedBytes) done(new Error('the queue is full'));
      else socket.send(datagram, to.port, to.host, done);
    });
  }

  close(): void {
    for (const socket of this.sockets.values()) socket.close();
    this.sockets.clear();
    this.paths.clear();
  }

  /**
   * The owner replies to the source address of a datagram, so a port that listens on a single address must send from
   * that address.
   */
  private open(type: 'udp4' | 'udp6'): Socket {
    const anyAddress = type === 'udp6' ? '::' : '0.0.0.0';
    const address = this.host.includes(':') === (type === 'udp6') ? this.host : anyAddress;
    const socket = createSocket({ type, lookup: noLookup }).unref();
    socket.on('error', () => {
      this.add('dropped_total', 1);
      // The next datagram tries a new socket.
      if (this.sockets.get(type) === socket && this.sockets.delete(type)) socket.close();
    });
    return socket.bind({ address, port: 0, exclusive: true });
  }
}
