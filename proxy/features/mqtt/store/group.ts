// The members of a shared subscription in the memory store. They take turns, and the connected ones are kept apart,
// so that the absent members of a large group cost nothing.

/** How well a member can accept a message. `missing` is full too, but would lose the message instead of refusing it. */
export const RANK = { ready: 0, busy: 1, offline: 2, full: 3, missing: 4 } as const;

/** Returns one of `RANK`, or Infinity to rule the member out. */
export type Rank<Member> = (member: Member) => number;

/** A message tries at most this many absent members. */
const MAX_TRIED = 32;

export class Group<Member> {
  /** In round-robin order. */
  readonly #connected = new Set<Member>();
  readonly #all: Member[] = [];
  readonly #positions = new Map<Member, number>();
  #turn = 0;

  get size(): number {
    return this.#all.length;
  }

  /** A new member starts out connected. */
  add(member: Member): void {
    this.#positions.set(member, this.#all.push(member) - 1);
    this.#connected.add(member);
  }

  delete(member: Member): void {
    const at = this.#positions.get(member);
    const last = at === undefined ? undefined : this.#all.pop();
    if (at !== undefined && last !== undefined && last !== member) {
      this.#all[at] = last;
      this.#positions.set(last, at);
    }
    this.#positions.delete(member);
    this.#connected.delete(member);
  }

  setConnected(member: Member, isConnected: boolean): void {
    if (isConnected) this.#connected.add(member);
    else this.#connected.delete(member);
  }

  /** Returns the first member with the best rank, which thereby uses up its turn. */
  choose(rank: Rank<Member>): Member | undefined {
    const connected = best(this.#connected, rank, RANK.ready);
    if (connected.member !== undefined && connected.rank < RANK.offline) {
      this.#connected.delete(connected.member);
      this.#connected.add(connected.member);
      return connected.member;
    }
    const other = best(this.#nextInTurn(), rank, RANK.offline);
    // The search has visited all members. Advance anyway, so that full members take turns too.
    if (other.rank >= RANK.full && this.size <= MAX_TRIED) this.#turn++;
    return other.rank <= connected.rank ? other.member : connected.member;
  }

  *#nextInTurn(): Generator<Member> {
    for (let left = Math.min(this.size, MAX_TRIED); left > 0; left--) {
      const member = this.#all[this.#turn++ % this.size];
      if (member !== undefined) yield member;
    }
  }
}

/** Stops at the first member whose rank is `enough`. */
function best<Member>(members: Iterable<Member>, rank: Rank<Member>, enough: number) {
  const found: { member: Member | undefined; rank: number } = { member: undefined, rank: Infinity };
  for (const member of members) {
    const itsRank = rank(member);
    if (itsRank >= found.rank) continue;
    found.member = member;
    found.rank = itsRank;
    if (itsRank <= enough) break;
  }
  return found;
}
