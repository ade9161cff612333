// Two words of state for each client of a limit, in a table that all data threads and limits share: 16 MB at most. A client is
// identified by a digest that includes a secret of the process, so nobody can choose a name that collides with another.
//
//   secret (4 words), unused (12)  |  sets of 8 places: (client, two words of state, free from) × 8
//
// Each limit uses a part of the sets, so a crowd at one leaves room for the others. A place is only reused when its state
// is as good as new. Clients that find no place share one state.

import { hash, randomInt } from 'node:crypto';
import { sha256 } from '#proxy/primitives/crypto/digest.ts';
import type { Meter } from './meter.ts';

const sets = 2 ** 17;
const places = 8;
const placeWords = 4;
const headWords = 16;
export const clientTableWords = headWords + sets * places * placeWords;

/** Clients of one entry that have a limiter of their own at the same time. */
const setsOfEntry = sets / 4;

/** In place of a client, while one is put there. Digests are odd. */
const locked = 2;
/** What look() returns instead of a place. */
const absent = -1;
const changing = -2;
/** Looks at a set that another thread is changing. */
const patience = 1000;
/** Milliseconds in which a time is counted: 2^31 of them are six years. */
const unit = 100;
const maxHoldMs = 2 ** 30 * unit;
/** So much longer a place is kept from others than its client needs it, who may be about to use it. */
const margin = 1000 / unit;

export interface ClientMemory {
  readonly table: Int32Array;
  /** The state of all clients that find no place. */
  readonly crowd: Int32Array;
  readonly onCrowd: () => void;
}

/** Where the words of a client are. */
export interface Place {
  readonly state: Int32Array;
  readonly at: number;
}

type Lifetime = Pick<Meter, 'holdMs' | 'reset'>;

export class ClientTable implements Place {
  /** The result of find(). */
  state: Int32Array;
  at = 0;
  private readonly table: Int32Array;
  private readonly lifetime: Lifetime;
  private readonly prefix: string;
  private readonly firstSet: number;
  private readonly crowd: Int32Array;
  private readonly onCrowd: () => void;
  /** What look() has found. */
  private free = -1;
  private count = 0;

  /** `owner` names the limit. */
  constructor(lifetime: Lifetime, owner: string, memory: ClientMemory) {
    this.table = memory.table;
    this.crowd = memory.crowd;
    this.onCrowd = memory.onCrowd;
    this.state = memory.crowd;
    this.lifetime = lifetime;
    this.prefix = `${secretOf(this.table)} ${owner} `;
    this.firstSet = sha256(this.prefix).readUInt32LE(0) % sets;
  }

  /** Keeps the place for another `holdMs`. */
  hold({ state, at }: Place, now: number): void {
    if (state === this.table) Atomics.store(state, at + 2, this.freeFrom(now));
  }

  find(client: string, now: number): void {
    // As a string, because allocating a Buffer takes longer than the hash.
    const digest = hash('sha256', this.prefix + client, 'binary');
    const place = this.placeOf(wordAt(digest, 0) | 1, this.setAt(digest, 4), this.setAt(digest, 8), now);
    if (place === -1) {
      this.onCrowd();
      this.state = this.crowd;
      this.at = 0;
    } else {
      this.state = this.table;
      this.at = place + 1;
    }
  }

  /** First word of a set. */
  private setAt(digest: string, offset: number): number {
    const set = (this.firstSet + ((wordAt(digest, offset) >>> 0) % setsOfEntry)) % sets;
    return headWords + set * places * placeWords;
  }

  /**
   * First word of the client's place, which it may just have got; -1 = there is none. It may be in either set: new clients go
   * into the emptier one, so that sets fill evenly.
   */
  private placeOf(tag: number, one: number, other: number, now: number): number {
    for (let look = 0; look < patience; look++) {
      const inOne = this.look(tag, one, now);
      if (inOne >= 0) return inOne;
      const { free: freeInOne, count: countInOne } = this;
      const inOther = this.look(tag, other, now);
      if (inOther >= 0) return inOther;
      // Perhaps the client is just being put there.
      if (inOne === changing || inOther === changing) continue;
      const free = countInOne >= this.count ? freeInOne : this.free;
      if (free === -1) return -1;
      if (this.occupy(free, tag, now)) return free;
    }
    return -1;
  }

  /** The client's place, if it is in the set; else notes how many are free, and one of them. */
  private look(tag: number, first: number, now: number): number {
    const { table } = this;
    const time = Math.floor(now / unit);
    let outcome = absent;
    this.free = -1;
    this.count = 0;
    for (let at = first; at < first + places * placeWords; at += placeWords) {
      const known = Atomics.load(table, at);
      const over = (time - Atomics.load(table, at + 3)) | 0;
      if (known === tag && over < 0) return at;
      if (known === locked) outcome = changing;
      else if (known === 0 || over > margin || known === tag) {
        this.free = at;
        // Its own, but as good as new: nobody else may have it meanwhile.
        this.count = known === tag ? places + 1 : this.count + 1;
      }
      if (this.count > places) break;
    }
    return outcome;
  }

  private occupy(at: number, tag: number, now: number): boolean {
    const { table } = this;
    const former = Atomics.load(table, at);
    if (former === locked || Atomics.compareExchange(table, at, former, locked) !== former) return false;
    const isFree = former === 0 || ((Math.floor(now / unit) - Atomics.load(table, at + 3)) | 0) >= 0;
    if (isFree) {
      this.lifetime.reset(table, at + 1, now);
      Atomics.store(table, at + 3, this.freeFrom(now));
    }
    Atomics.store(table, at, isFree ? tag : former);
    return isFree;
  }

  private freeFrom(now: number): number {
    return Math.ceil((now + Math.min(this.lifetime.holdMs, maxHoldMs)) / unit) | 0;
  }
}

function wordAt(bytes: string, at: number): number {
  return (
    bytes.charCodeAt(at) |
    (bytes.charCodeAt(at + 1) << 8) |
    (bytes.charCodeAt(at + 2) << 16) |
    (bytes.charCodeAt(at + 3) << 24)
  );
}

/** The thread that comes first makes it. */
function secretOf(table: Int32Array): string {
  const words = [0, 1, 2, 3].map((at) => {
    Atomics.compareExchange(table, at, 0, randomInt(1, 2 ** 31));
    return Atomics.load(table, at);
  });
  return words.join('.');
}
