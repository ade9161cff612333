// The main thread's unit storage. Names and hashes are directly accessible. Contents are in compressed blocks, because
// only starting threads, the disk and debug pages need them. Ten thousand Ingresses take 34 MB as JSON, 50 MB as
// objects and 3 MB here.
//
// A unit joins the open block, which is closed when it is full. A replaced or removed unit stays in its closed block as
// waste. When half of a block is waste, its remaining units move to the open block. Units that arrive in bulk stay in
// the blocks in which they were sent to the threads.

import type { WireUnit } from '#proxy/common/contract/messages.ts';
import {
  blocksOf,
  packUnits,
  runsOf,
  unitsPerBlock,
  unpackUnits,
  type Packed,
} from '#proxy/runtime/sources/unit-blocks.ts';

interface Block {
  /** Null while it is open. */
  bytes: Uint8Array | null;
  /** The units of an open block; empty once it is closed. */
  units: WireUnit[];
  size: number;
  /** Number of its units that are still in the table. */
  live: number;
}

interface Place {
  readonly hash: string;
  readonly block: Block;
  readonly index: number;
}

export class PackedUnits {
  private readonly places = new Map<string, Place>();
  private readonly closed = new Set<Block>();
  /** For large units: name → digest of the content. */
  private readonly large = new Map<string, string>();
  private open: Block = emptyBlock();

  get size(): number {
    return this.places.size;
  }

  has(name: string): boolean {
    return this.places.has(name);
  }

  hashOf(name: string): string | undefined {
    return this.places.get(name)?.hash;
  }

  names(): IterableIterator<string> {
    return this.places.keys();
  }

  /** The total size of closed blocks. */
  get bytes(): number {
    let bytes = 0;
    for (const block of this.closed) bytes += block.bytes?.length ?? 0;
    return bytes;
  }

  *hashes(): Generator<[name: string, hash: string]> {
    for (const [name, { hash }] of this.places) yield [name, hash];
  }

  /** Decompresses the unit's block, so avoid it for bulk reads. */
  get(name: string): WireUnit | undefined {
    const place = this.places.get(name);
    return place === undefined ? undefined : unitsOf(place.block)[place.index];
  }

  largeContent(digest: string): unknown {
    for (const [name, known] of this.large) if (known === digest) return this.get(name)?.content;
    return undefined;
  }

  /** Decompresses one block at a time to limit memory. Do not set or delete units during iteration. */
  *values(): Generator<WireUnit> {
    for (const block of [...this.closed, this.open]) yield* liveOf(block, this.places);
  }

  /** A snapshot that later changes do not affect. It may be iterated more than once. Blocks stay whole. */
  snapshot(): Iterable<Packed> {
    const places = new Map(this.places);
    const blocks = [...this.closed, this.open].map((block) => ({
      block,
      bytes: block.bytes,
      units: block.units.slice(),
      whole: block.live === block.size,
    }));
    return {
      *[Symbol.iterator]() {
        for (const { block, bytes, units, whole } of blocks) {
          if (bytes !== null && whole) yield bytes;
          else yield* liveOf(block, places, bytes ?? units);
        }
      },
    };
  }

  set(unit: WireUnit): void {
    this.delete(unit.name);
    if (unit.large !== undefined) return this.addClosed([unit], packUnits([unit]));
    const block = this.open;
    this.places.set(unit.name, { hash: unit.hash, block, index: block.size });
    block.units.push(unit);
    block.size++;
    block.live++;
    if (block.size >= unitsPerBlock) this.close();
  }

  /** Names must be unique. */
  setAll(units: readonly WireUnit[]): void {
    if (units.length <= unitsPerBlock) {
      for (const unit of units) this.set(unit);
      return;
    }
    for (const { name } of units) this.delete(name);
    const blocks = blocksOf(units);
    for (const [at, run] of [...runsOf(units)].entries()) this.addClosed(run, blocks[at] ?? packUnits(run));
  }

  delete(name: string): void {
    const place = this.places.get(name);
    if (place === undefined) return;
    this.places.delete(name);
    this.large.delete(name);
    const { block } = place;
    block.live--;
    // The open block may stay open for weeks, so it must not keep the content of former units.
    const former = block.units[place.index];
    if (former !== undefined) block.units[place.index] = { ...former, content: null };
    if (block.bytes === null || block.live > block.size / 2) return;
    this.closed.delete(block);
    // The block is retired, and its units move out one by one.
    block.size = 0;
    for (const unit of liveOf(block, this.places)) this.set(unit);
  }

  private addClosed(units: readonly WireUnit[], bytes: Uint8Array): void {
    const block: Block = { bytes, units: [], size: units.length, live: units.length };
    this.closed.add(block);
    for (const [index, { name, hash, large }] of units.entries()) {
      this.places.set(name, { hash, block, index });
      if (large !== undefined) this.large.set(name, large.digest);
    }
  }

  private close(): void {
    const block = this.open;
    this.open = emptyBlock();
    const units = [...liveOf(block, this.places)];
    if (units.length < block.size / 2) {
      for (const unit of units) this.set(unit);
      return;
    }
    block.bytes = packUnits(block.units);
    block.units = [];
    this.closed.add(block);
  }
}

function* liveOf(
  block: Block,
  places: ReadonlyMap<string, Place>,
  content: Uint8Array | readonly WireUnit[] = block.bytes ?? block.units,
): Generator<WireUnit> {
  const units = content instanceof Uint8Array ? unpackUnits(content) : content;
  for (const [index, unit] of units.entries()) {
    const place = places.get(unit.name);
    if (place?.block === block && place.index === index) yield unit;
  }
}

function emptyBlock(): Block {
  return { bytes: null, units: [], size: 0, live: 0 };
}

function unitsOf({ bytes, units }: Block): readonly WireUnit[] {
  return bytes === null ? units : unpackUnits(bytes);
}
