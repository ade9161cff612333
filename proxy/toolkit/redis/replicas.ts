// Waits until the replicas of a primary have the writes of one connection. Any replica may be promoted, so it waits for
// all that keep up: those that have reached the offset which the primary had at the previous reading of INFO. Only a WAIT
// that falls short lowers their number, so a replica that hangs or dies costs one pause.

import { ReplyError } from 'ioredis';
import type { LiveState } from '#proxy/common/contract/reports/live-state.ts';
import type { Redis } from './connection.ts';
import { LOOKUP_MS } from './primary.ts';

export type ReplicationState = Pick<LiveState, 'state' | 'degraded' | 'reason'>;

/** Sentinels need about a second to notice that they have promoted a replica, and to announce it. */
export const WAIT_MS = 2000;
/** A confirmation that takes longer means that the primary does not respond. */
export const CONFIRM_MS = WAIT_MS + LOOKUP_MS + 500;
/** Replicas report their offsets once a second, so a shorter interval would take healthy ones for slow. */
const READING_MS = 2000;
/** Each refused command leaves an entry in the server's ACL log. */
const REFUSED_READING_MS = 60_000;
/** A replica that has been gone for this long was probably removed on purpose. */
const MISSED_MS = 600_000;

/**
 * `short`: a replica did not confirm in time, and may have become the primary.
 * `alone`: no replica keeps up, so the server could be replaced unnoticed. This is reported once for each reading.
 */
type Outcome = 'done' | 'short' | 'alone';

export class Replicas {
  readonly #now: () => number;
  /** The number of replicas that WAIT asks for. */
  #awaited = 0;
  #online = 0;
  #missed = { awaited: 0, until: -Infinity };
  /** The primary's offset at the last reading. At the first one, all replicas count. */
  #offset = 0;
  #nextReading = -Infinity;
  #refused: 'INFO' | 'WAIT' | undefined;

  constructor(now: () => number) {
    this.#now = now;
  }

  /** The number of replicas that the primary last reported as connected. */
  get online(): number {
    return this.#online;
  }

  /** Undefined while all replicas keep up, and for a server that has none. */
  get state(): ReplicationState | undefined {
    if (this.#refused !== undefined && this.#awaited === 0) {
      const reason = `the store refuses ${this.#refused}, so a failover can lose confirmed data; allow its account INFO and WAIT`;
      return { state: 'not waiting for replicas', degraded: false, reason };
    }
    const known = Math.max(this.#online, this.#now() < this.#missed.until ? this.#missed.awaited : 0);
    if (this.#awaited >= known) return undefined;
    const reason = `replicas of the store that keep up: ${this.#awaited} of ${known}; promoting another would lose confirmed data`;
    return { state: 'missing a replica', degraded: true, reason };
  }

  /** One call at a time, after the writes. */
  async confirm(redis: Redis): Promise<Outcome> {
    const isReadingDue = this.#now() >= this.#nextReading;
    if (isReadingDue) await this.#admit(redis, await this.#read(redis));
    if (this.#awaited === 0) return isReadingDue ? 'alone' : 'done';
    // An error is not a refusal here. It may mean that the server has just become a replica.
    const confirmed = await redis.wait(this.#awaited, WAIT_MS);
    if (confirmed >= this.#awaited) return 'done';
    this.#missed = { awaited: this.#awaited, until: this.#now() + MISSED_MS };
    this.#awaited = confirmed;
    // The silent replica may have reached the previous offset before it stopped, and must not count again for that.
    await this.#read(redis);
    return 'short';
  }

  /** Returns the number of replicas that keep up. */
  async #read(redis: Redis): Promise<number> {
    this.#refused = undefined;
    this.#nextReading = this.#now() + READING_MS;
    const info = await this.#unlessRefused('INFO', redis.info('replication'));
    if (info === undefined) return 0;
    const offsets = Array.from(info.matchAll(/^slave\d+:.*state=online,offset=(\d+)/gm), ([, offset]) =>
      Number(offset),
    );
    const keepingUp = offsets.filter((offset) => offset >= this.#offset).length;
    this.#online = offsets.length;
    this.#offset = Number(/^master_repl_offset:(\d+)/m.exec(info)?.[1] ?? 0);
    return keepingUp;
  }

  async #admit(redis: Redis, keepingUp: number): Promise<void> {
    if (keepingUp <= this.#awaited) return;
    // Waiting for no replica returns at once, and shows whether the account may wait.
    if ((await this.#unlessRefused('WAIT', redis.wait(0, 1))) !== undefined) this.#awaited = keepingUp;
  }

  async #unlessRefused<T>(command: 'INFO' | 'WAIT', reply: Promise<T>): Promise<T | undefined> {
    try {
      return await reply;
    } catch (error) {
      if (!(error instanceof ReplyError) || isPassing(error)) throw error;
      this.#refused = command;
      this.#nextReading = this.#now() + REFUSED_READING_MS;
      return undefined;
    }
  }
}

/** Managed services refuse commands in many words, but a server that is busy or has become a replica uses these. */
function isPassing(error: unknown): boolean {
  return /\b(?:BUSY|LOADING|UNBLOCKED|MASTERDOWN)\b|with (?:replica|slave) instances/.test(String(error));
}
