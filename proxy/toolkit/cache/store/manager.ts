// The main thread's part of the cache: it owns the memory, purges, reports usage, and adapts the size to memory pressure.

import { setImmediate as nextTurn } from 'node:timers/promises';
import type { PurgeRequest } from '#proxy/common/contract/reports/purge.ts';
import { headerBytes } from '#proxy/common/primitives/paths/request-path.ts';
import { unitName } from '#proxy/common/contract/units/names.ts';
import { PendingFetches } from './flights.ts';
import { type CacheMemory, createCacheMemory, segmentCount } from './memory.ts';
import type { StoredResponse } from './records.ts';
import { type Handle, Ring } from './ring.ts';
import { ownerOf } from './store.ts';

export interface CacheUsage {
  readonly unit: string;
  responses: number;
  bytes: number;
}

/** Shares of the available memory. The gap between them keeps the size from oscillating. */
const shrinkAbove = 0.85;
const growBelow = 0.7;
const fewestSegments = 2;
const purgedPerTurn = 1000;

export class CacheManager {
  readonly memory: CacheMemory;
  purged = 0;
  private readonly ring: Ring;
  private readonly flights: PendingFetches;

  constructor(bytes: number) {
    this.memory = createCacheMemory(bytes);
    this.ring = new Ring(this.memory);
    this.flights = new PendingFetches(this.memory, 0);
  }

  get capacity(): number {
    return this.ring.active * this.memory.segmentBytes;
  }

  /** The most that one data thread needs for its copies of responses. Zero until a response is stored. */
  get copyBytes(): number {
    return this.ring.wasWritten ? this.memory.segmentBytes : 0;
  }

  get isShrunk(): boolean {
    return this.ring.active < segmentCount;
  }

  get evicted(): number {
    return this.ring.evicted;
  }

  /** Returns the number of responses that it has removed. */
  async purge(request: PurgeRequest): Promise<number> {
    const unit = unitName('pipeline', request.pipeline);
    const wanted = ownerOf(unit);
    const matches = matcherOf(request);
    this.flights.noteChange(unit);
    const candidates: Handle[] = [];
    this.ring.forEach((handle, owner) => {
      if (owner === wanted) candidates.push(handle);
    });
    let purged = 0;
    for (const [index, handle] of candidates.entries()) {
      const response = this.responseOf(handle);
      if (response?.unit === unit && matches(response) && this.ring.remove(handle)) purged++;
      if (index % purgedPerTurn === purgedPerTurn - 1) await nextTurn();
    }
    this.purged += purged;
    return purged;
  }

  /** By pipeline. Includes expired responses, which stay until their space is needed. */
  usage(): CacheUsage[] {
    const byOwner = new Map<number, CacheUsage>();
    this.ring.forEach((handle, owner, length) => {
      if (owner === 0) return;
      const usage = byOwner.get(owner);
      if (usage === undefined) {
        const unit = this.responseOf(handle)?.unit;
        if (unit !== undefined) byOwner.set(owner, { unit, responses: 1, bytes: length });
      } else {
        usage.responses++;
        usage.bytes += length;
      }
    });
    return [...byOwner.values()];
  }

  /** `used`: the fraction of the available memory in use. Returns true if the data threads need the new segments. */
  adapt(used: () => number): boolean {
    const { active, wasWritten } = this.ring;
    if (!wasWritten) return false;
    const share = used();
    if (share < growBelow && this.isShrunk) this.ring.resize(active + 1);
    return share > shrinkAbove && active > fewestSegments && this.ring.resize(Math.ceil(active / 2));
  }

  /** Releases the leases of a data thread that has died. */
  forgetThread(thread: number): void {
    this.flights.forgetThread(thread);
  }

  private responseOf(handle: Handle): StoredResponse | null {
    const content = this.ring.read(handle, 'text');
    // Records with an owner are responses.
    return content === null ? null : (JSON.parse(content.text) as StoredResponse);
  }
}

function matcherOf({ url, prefix, tag }: PurgeRequest): (response: StoredResponse) => boolean {
  if (tag !== undefined) return ({ tags }) => tags.includes(headerBytes(tag));
  const location = url ?? prefix;
  if (location === undefined) return () => true;
  const isPath = location.startsWith('/');
  const host = isPath ? null : new URL(location).host;
  const path = location.replace(/^https?:\/\/[^/?#]*\/?/i, '/').replace(/#.*/, '');
  const wanted = unescaped(headerBytes(path));
  return (response) => {
    const slash = response.url.indexOf('/');
    if (host !== null && response.url.slice(0, slash) !== host) return false;
    const target = unescaped(response.url.slice(slash));
    return url === undefined ? target.startsWith(wanted) : target === wanted;
  };
}

/** A purge covers all spellings of a URL. */
function unescaped(target: string): string {
  return target.replaceAll(/%([\da-f]{2})/gi, (_, hex: string) => String.fromCodePoint(Number.parseInt(hex, 16)));
}
