// The connections of a sale or an MQTT broker to the primary of `store.redis`, until the first failure. Its owner then
// makes a new client, which asks for the primary again. That is all that a failover needs.

import { joinHostPort } from '#proxy/common/primitives/net/address.ts';
import type { RedisServer } from '#proxy/common/primitives/schema/redis.ts';
import { type Clock, pause, runLater } from '#proxy/common/process/clock.ts';
import { logIn, openConnection, type Redis } from './connection.ts';
import { describeFailure } from './failure.ts';
import { findPrimary, type LookupOptions, type Primary } from './primary.ts';
import { Replicas, type ReplicationState, WAIT_MS } from './replicas.ts';

interface RedisClientOptions extends LookupOptions {
  /** Is called once, with the error that close() returns. */
  readonly onClose?: (failure: Error) => void;
  readonly now?: () => number;
}

const tiedToNode: ReplicationState = {
  state: 'tied to one node',
  degraded: true,
  reason: 'the store is a cluster with shards, and only works while this node has the data; write `cluster: true`',
};

export class RedisClient {
  readonly #server: RedisServer;
  readonly #options: RedisClientOptions;
  readonly #lifetime = new AbortController();
  readonly #clock: Clock;
  readonly #replicas: Replicas;
  #lookup: Promise<Primary> | undefined;
  #primary: string | undefined;
  #hasConfirmed = false;
  #lacksClusterField = false;
  #failure: Error | undefined;

  constructor(server: RedisServer, options: RedisClientOptions) {
    this.#server = server;
    this.#options = options;
    this.#clock = { now: options.now ?? (() => performance.now()), timer: options.timer ?? runLater };
    this.#replicas = new Replicas(this.#clock.now);
    this.#lifetime.signal.addEventListener('abort', () => options.onClose?.(this.close()), { once: true });
  }

  get isClosed(): boolean {
    return this.#lifetime.signal.aborted;
  }

  /** `host:port` of the server in use, once it is known. */
  get primary(): string | undefined {
    return this.#primary;
  }

  /** For live states. Set while a failover would lose confirmed data, or would not be followed. */
  get replication(): ReplicationState | undefined {
    if (this.isClosed) return undefined;
    return this.#replicas.state ?? (this.#lacksClusterField ? tiedToNode : undefined);
  }

  /** Each call opens another connection to the same server. When one of them ends, the client closes. */
  async connect(): Promise<Redis> {
    const server = this.#server;
    const primary = await (this.#lookup ??= findPrimary(server, this.#options));
    this.#primary = joinHostPort(primary.host, primary.port);
    const redis = await openConnection(primary, { server, policy: this.#options.policy, lifetime: this.#lifetime });
    await logIn(redis, server);
    if (server.database) await redis.select(server.database);
    if (server.cluster !== true) this.#lacksClusterField = await hasShards(redis);
    return redis;
  }

  /**
   * Resolves when the replicas that keep up have everything that was written on this connection. If it rejects, the
   * writes may be lost. Only one connection of a client may use it, and only once at a time.
   */
  async confirm(redis: Redis): Promise<void> {
    const outcome = await this.#replicas.confirm(redis);
    if (!this.#hasConfirmed && outcome !== 'short') await this.#pauseIfReplicaIsAbsent();
    // The server may have hung while this client connected, and have resumed after its replica was promoted.
    if (outcome === 'short' || !this.#hasConfirmed) await this.#closeIfReplaced();
    // A replaced primary of a cluster soon stops by itself. One with sentinels accepts writes until they tell it.
    else if (outcome === 'alone' && this.#server.sentinel !== undefined) void this.#closeIfReplaced();
    this.#hasConfirmed = true;
    this.#lifetime.signal.throwIfAborted();
  }

  /** Returns an error that may be logged. It has the first cause, because the library rejects commands without one. */
  close(cause: unknown = new Error('the connection was closed')): Error {
    this.#lifetime.abort(cause);
    const { address } = this.#server;
    const subject = (this.#primary ?? address) === address ? 'the store' : `the primary ${this.#primary} of the store`;
    const reason = describeFailure(this.#lifetime.signal.reason, this.#server);
    return (this.#failure ??= new Error(`${subject} at ${address} is unavailable: ${reason}`));
  }

  /**
   * A replica that left just before this client connected may have been promoted, while the sentinels still name the
   * former primary. WAIT cannot miss that replica, so this gives the sentinels the time that a short WAIT would.
   */
  async #pauseIfReplicaIsAbsent(): Promise<void> {
    const expected = (await this.#lookup)?.replicas ?? 0;
    if (this.#replicas.online < expected) await pause(this.#clock, WAIT_MS, this.#lifetime.signal);
  }

  /** Without an answer, the server stays in use. */
  async #closeIfReplaced(): Promise<void> {
    const named = await findPrimary(this.#server, this.#options).then(
      ({ host, port }) => joinHostPort(host, port),
      () => this.#primary,
    );
    if (named !== this.#primary) this.close(new Error(`it has been replaced with ${named}`));
  }
}

/** False if the server does not tell, because the store works without knowing. */
async function hasShards(redis: Redis): Promise<boolean> {
  if (!(await redis.info('cluster').catch(() => '')).includes('cluster_enabled:1')) return false;
  const info = await redis.cluster('INFO').catch(() => '');
  return Number(/^cluster_size:(\d+)/m.exec(info)?.[1]) > 1;
}
