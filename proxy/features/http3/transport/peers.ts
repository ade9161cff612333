// One thread's list of the other HTTP/3 ports of its fleet, which it learns from the fleet topic `quic`.
//
// The stateless resets of a port are derived from a secret that only the port's own proxy knows, so no other proxy can
// be tricked into ending a live connection. A stopping proxy releases the secret after its last connection has closed.
// Every proxy then includes the secret in its reports for a while, so that proxies which start later learn it too.

import { isIP } from 'node:net';
import type { QuicPorts } from '#proxy/common/contract/reports/quic-ports.ts';
import { fleetIntervalMs, fleetTopics } from '#proxy/common/contract/reports/fleet-topics.ts';
import { type Address, joinHostPort, splitHostPort } from '#proxy/common/primitives/net/address.ts';
import type { DataThread } from '#proxy/pipeline/data-thread.ts';
import { nameOfKeys } from './peer-packets.ts';
import { idKeyBytes, secretBytes, sharedKeyBytes, sharedKeysOf } from './port-keys.ts';

export interface Peer {
  readonly keys: Buffer;
  /** Null once the port has ended. */
  readonly address: Address | null;
  /** Known only once the port has ended. */
  readonly secret: Buffer | null;
  /** When the port was last known to serve, or when it ended. */
  readonly at: number;
}

/** Twice the idle timeout of QUIC, after which no client remembers a connection. */
const keepPeersMs = 120_000;
export const maxPeers = fleetTopics.quic.maxKeys;

export class QuicPeers {
  private readonly thread: DataThread;
  /** The other ports, by the name that nameOfKeys() gives them. */
  private readonly byName = new Map<string, Peer>();
  /** The addresses of this proxy's ports, by their shared keys in base64url. */
  private readonly own = new Map<string, string>();
  private search: { readonly peers: readonly Peer[]; readonly idKeys: Buffer } | null = null;
  private hasReported = false;
  /**
   * When a result last listed a port of another proxy. Serving ports expire relative to this time, so that none expires
   * during an outage of the operator.
   */
  private receivedAt = Number.NEGATIVE_INFINITY;

  constructor(thread: DataThread) {
    this.thread = thread;
    // The topic's schema has validated the values.
    thread.listens('quic', (values) => this.receive(values as QuicPorts));
    this.schedule();
  }

  /** The addresses of the other ports that are still serving. */
  get addresses(): Address[] {
    return [...this.byName.values()].flatMap(({ address }) => address ?? []);
  }

  named(name: string): Peer | undefined {
    return this.byName.get(name);
  }

  /**
   * Finds the peer that issued a connection ID. `findKey` gets the concatenated ID keys of all peers, and returns the
   * index of the matching key, or -1.
   */
  find(findKey: (idKeys: Buffer) => number): Peer | undefined {
    if (this.byName.size === 0) return undefined;
    if (this.search === null) {
      const peers = [...this.byName.values()];
      this.search = { peers, idKeys: Buffer.concat(peers.map(({ keys }) => keys.subarray(0, idKeyBytes))) };
    }
    return this.search.peers[findKey(this.search.idKeys)];
  }

  addOwn(keys: Buffer, { host, port }: Address): void {
    this.own.set(keys.toString('base64url'), joinHostPort(host === '::' || host === '0.0.0.0' ? '' : host, port));
    this.report();
  }

  removeOwn(keys: Buffer): void {
    this.own.delete(keys.toString('base64url'));
  }

  /** Notifies the other threads and the operator that the port with this secret has ended. */
  release(secret: Buffer): void {
    if (this.takeSecret(secret, this.thread.deps.now())) this.report();
  }

  private receive(values: QuicPorts): void {
    const now = this.thread.deps.now();
    for (const [key, { value, ageMs }] of Object.entries(values)) {
      const [kind, text = ''] = key.split(' ');
      const bytes = Buffer.from(text, 'base64url');
      if (ageMs >= keepPeersMs) continue;
      if (kind === 'released' && bytes.length === secretBytes) this.takeSecret(bytes, now - ageMs);
      if (kind !== 'port' || bytes.length !== sharedKeyBytes || this.own.has(text)) continue;
      const address = splitHostPort(String(value));
      const isValid =
        isIP(address.host) !== 0 && Number.isInteger(address.port) && address.port > 0 && address.port < 65_536;
      if (!isValid) continue;
      this.receivedAt = now;
      this.take({ keys: bytes, address, secret: null, at: now - ageMs });
    }
  }

  private takeSecret(secret: Buffer, at: number): boolean {
    return this.take({ keys: sharedKeysOf(secret), address: null, secret, at });
  }

  /**
   * Adds or updates a peer. Returns false if the peer is already known to have ended, which is final, or if the list is
   * full.
   */
  private take(peer: Peer): boolean {
    const name = nameOfKeys(peer.keys);
    const known = this.byName.get(name);
    if (known === undefined ? this.byName.size >= maxPeers : known.secret !== null) return false;
    this.byName.set(name, peer);
    this.search = null;
    return true;
  }

  private schedule(): void {
    this.thread.deps.timer(fleetIntervalMs, () => {
      const now = this.thread.deps.now();
      for (const [name, { at, secret }] of this.byName)
        if ((secret === null ? this.receivedAt : now) - at >= keepPeersMs) this.byName.delete(name);
      this.search = null;
      this.report();
      this.schedule();
    });
  }

  /**
   * All threads have the same ports, so only the first thread reports the ports. Every thread reports the released
   * secrets.
   */
  private report(): void {
    const { index, now, report } = this.thread.deps;
    const values: Record<string, QuicPorts[string]> = {};
    if (index === 0) for (const [keys, value] of this.own) values[`port ${keys}`] = { value, ageMs: 0 };
    for (const { secret, at } of this.byName.values())
      if (secret !== null) values[`released ${secret.toString('base64url')}`] = { value: '', ageMs: now() - at };
    const isEmpty = Object.keys(values).length === 0;
    if (!isEmpty || this.hasReported) report('quic', values);
    this.hasReported = !isEmpty;
  }
}
