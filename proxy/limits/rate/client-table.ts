// Two words of state for each client of a limit, in a table that all data threads and limits share: 16 MB at most. A
// client is identified by a digest that includes a per-process secret, so nobody can choose a name that collides with
// another.
//
//   secret (4 words), lock, unused (11)  |  sets of 8 slots: (client, two words of state, free from) × 8
//
// Each limit uses only a quarter of the sets, scattered over the table, and a client may use several of those sets.
// So a flood at one limit leaves room for the clients of all other limits. A slot is only reused once its state has
// expired. Clients that find no slot share one state. Only the insertion of a client takes the lock.

import { hash, randomInt } from 'node:crypto';
import { sha256 } from '#proxy/common/primitives/crypto/digest.ts';
import type { Counters } from '#proxy/common/process/counter-lease.ts';
import { lock, unlock } from '#proxy/common/process/thread-lock.ts';
import type { RateAlgorithm } from './rate-algorithm.ts';

const sets = 2 ** 17;
const slots = 8;
const slotWords = 4;
const lockWord = 4;
const headWords = 16;
export const maxClientLimiters = sets * slots;
export const clientTableKey = 'clients';
export const clientTableWords = headWords + sets * slots * slotWords;

/** Bounds how many clients of one entry can have their own limiter at the same time. */
const setsOfEntry = sets / 4;
/**
 * The number of sets in which a client may have its slot. If another limit has filled its quarter of the table, only
 * one client in 4,096 finds all of its sets full.
 */
const setsOfClient = 6;

/** Stands for no slot. */
const absent = -1;
/** The unit of stored times, in milliseconds: 2^31 units are six years. */
const unit = 100;
const maxHoldMs = 2 ** 30 * unit;
/** A slot stays reserved this much longer than its client needs it, because the client may be about to use it. */
const margin = 1000 / unit;

export interface ClientMemory {
  /** The slots of all limits. These counters are never freed. */
  readonly table: Counters;
  /** The shared state of all clients that find no slot. */
  readonly crowd: Counters;
  readonly onCrowd: () => void;
}

/** The location of a client's words. */
export interface Slot {
  readonly state: Counters;
  readonly at: number;
}

type Lifetime = Pick<RateAlgorithm, 'holdMs' | 'reset'>;

/** The share of the slots that is in use, estimated from a sample of the sets. */
export function clientTableFill(table: Int32Array, now: number): number {
  const [time, sampleEvery] = [Math.floor(now / unit), 128];
  let used = 0;
  for (let first = headWords; first < table.length; first += sampleEvery * slots * slotWords) {
    for (let at = first; at < first + slots * slotWords; at += slotWords)
      if (table[at] !== 0 && ((time - Atomics.load(table, at + 3)) | 0) < 0) used++;
  }
  return (used * sampleEvery) / maxClientLimiters;
}

export class ClientTable implements Slot {
  /** The result of find(). */
  state: Counters;
  at = 0;
  private readonly table: Counters;
  private readonly lifetime: Lifetime;
  private readonly prefix: string;
  private readonly firstSet: number;
  /** The distance between the limit's sets. It is odd, so that no set comes twice. */
  private readonly stride: number;
  private readonly crowd: Counters;
  private readonly onCrowd: () => void;
  /** The slot that the client of the last look() would get. */
  private free = absent;

  constructor(lifetime: Lifetime, owner: string, memory: ClientMemory) {
    this.table = memory.table;
    this.crowd = memory.crowd;
    this.onCrowd = memory.onCrowd;
    this.state = memory.crowd;
    this.lifetime = lifetime;
    this.prefix = `${secretOf(this.table.words)} ${owner} `;
    const digest = sha256(this.prefix);
    this.firstSet = digest.readUInt32LE(0) % sets;
    this.stride = (digest.readUInt32LE(4) % sets) | 1;
  }

  /** Keeps the slot for another `holdMs`. */
  hold({ state, at }: Slot, now: number): void {
    if (state === this.table) Atomics.store(state.words, at + 2, this.freeFrom(now));
  }

  find(client: string, now: number): void {
    // As a string, because allocating a Buffer takes longer than the hash.
    const digest = hash('sha256', this.prefix + client, 'binary');
    const slot = this.slotOf(digest, now);
    if (slot === absent) {
      this.onCrowd();
      this.state = this.crowd;
      this.at = 0;
    } else {
      this.state = this.table;
      this.at = slot + 1;
    }
  }

  /** First word of a set. */
  private setAt(digest: string, offset: number): number {
    const set = (this.firstSet + ((wordAt(digest, offset) >>> 0) % setsOfEntry) * this.stride) % sets;
    return headWords + set * slots * slotWords;
  }

  /** First word of the client's slot, or `absent` if there is no room. */
  private slotOf(digest: string, now: number): number {
    let slot = this.look(digest, now);
    if (slot !== absent || this.free === absent) return slot;
    lock(this.table.words, lockWord);
    slot = this.insert(digest, now);
    unlock(this.table.words, lockWord);
    return slot;
  }

  /** Puts a client into a free slot, unless another thread has just done so. */
  private insert(digest: string, now: number): number {
    const known = this.look(digest, now);
    const at = this.free;
    if (known !== absent || at === absent) return known;
    const table = this.table.words;
    // Other threads look without the lock, so the slot has no client until its state is ready.
    Atomics.store(table, at, 0);
    this.lifetime.reset(table, at + 1, now);
    Atomics.store(table, at + 3, this.freeFrom(now));
    Atomics.store(table, at, tagOf(digest));
    return at;
  }

  /**
   * Returns the client's slot, or `absent` if the client has none or its slot has expired. Then `free` is the slot
   * that the client would get.
   */
  private look(digest: string, now: number): number {
    const table = this.table.words;
    const tag = tagOf(digest);
    const time = Math.floor(now / unit);
    this.free = absent;
    for (let choice = 1; choice <= setsOfClient; choice++) {
      const first = this.setAt(digest, choice * 4);
      for (let at = first; at < first + slots * slotWords; at += slotWords) {
        const known = Atomics.load(table, at);
        const over = (time - Atomics.load(table, at + 3)) | 0;
        if (known === tag) {
          // The client's own expired slot is preferred, so that no other client takes it meanwhile.
          this.free = at;
          return over < 0 ? at : absent;
        }
        if (this.free === absent && (known === 0 || over > margin)) this.free = at;
      }
    }
    return absent;
  }

  private freeFrom(now: number): number {
    return Math.ceil((now + Math.min(this.lifetime.holdMs, maxHoldMs)) / unit) | 0;
  }
}

/** Identifies a client within a set. It is never 0, which marks an empty slot. */
function tagOf(digest: string): number {
  return wordAt(digest, 0) | 1;
}

function wordAt(bytes: string, at: number): number {
  return (
    bytes.charCodeAt(at) |
    (bytes.charCodeAt(at + 1) << 8) |
    (bytes.charCodeAt(at + 2) << 16) |
    (bytes.charCodeAt(at + 3) << 24)
  );
}

/** The first thread to get here generates the secret. */
function secretOf(table: Int32Array): string {
  const words = [0, 1, 2, 3].map((at) => {
    Atomics.compareExchange(table, at, 0, randomInt(1, 2 ** 31));
    return Atomics.load(table, at);
  });
  return words.join('.');
}
