// The disk space for buffered request bodies. The space is counted in blocks, in counters that all data threads of a
// proxy share. One client or one namespace may use only a share of the space, so that it cannot take the space from all
// others.

import { messageOf } from '#proxy/common/primitives/errors.ts';
import type { Log } from '#proxy/common/process/log.ts';
import type { Clock } from '#proxy/common/process/clock.ts';
import { Throttle } from '#proxy/common/primitives/throttle.ts';

export const bodyBufferLimits = {
  /** A body of up to this size stays in memory. A larger one is written in pieces of about this size. */
  memoryBytes: 64 * 1024,
  /** The default size of the space. It is reduced to half of the free disk space if that is less. */
  usualBytes: 8 * 1024 ** 3,
  clientShare: 0.25,
  namespaceShare: 0.5,
  /** A file takes at least one block, which also bounds the number of open files. */
  blockBytes: 256 * 1024,
  /** Deadline of one write. */
  writeMs: 30_000,
} as const;

/** What became of a body that did not fit into memory. */
export const bufferOutcomes = ['stored', 'streamed', 'refused'] as const;
export type BufferOutcome = (typeof bufferOutcomes)[number];

/** Counts the blocks in use for each key, such as a client or a namespace. All keys have the same maximum. */
export interface BlockCounts {
  hasRoom(key: string, blocks: number): boolean;
  take(key: string, blocks: number): boolean;
  leave(key: string, blocks: number): void;
}

export interface BodySpaceDeps extends Clock {
  readonly folder: string;
  readonly counts: Readonly<Record<'all' | 'namespace' | 'client', BlockCounts>>;
  readonly count: (outcome: BufferOutcome) => void;
  readonly log: Pick<Log, 'warn'>;
}

export class BodySpace {
  readonly deps: BodySpaceDeps;
  private readonly logThrottle = new Throttle();

  constructor(deps: BodySpaceDeps) {
    this.deps = deps;
  }

  /** Logs at most once a minute. */
  warnUnwritable(error: Error): void {
    const { folder, log } = this.deps;
    const now = this.deps.now();
    if (!this.logThrottle.allows(now)) return;
    log.warn(
      { folder, reason: messageOf(error), remedy: 'set --body-buffer-dir to a writable folder with free space' },
      'cannot write a request body to a temporary file, so large bodies are not buffered',
    );
  }
}

/** The space, together with the namespace whose share a pool uses. */
export interface BodyBuffer {
  readonly space: BodySpace;
  readonly namespace: string;
}

/**
 * The blocks that one body uses. Blocks are taken as the bytes arrive, so a client cannot reserve space just by
 * declaring a length.
 */
export class BodyReservation {
  private readonly shares: readonly (readonly [counts: BlockCounts, key: string])[];
  private blocks = 0;

  constructor({ space, namespace }: BodyBuffer, client: string) {
    const { counts } = space.deps;
    this.shares = [
      [counts.client, client],
      [counts.namespace, namespace],
      [counts.all, ''],
    ];
  }

  couldHold(bytes: number): boolean {
    return this.shares.every(([counts, key]) => counts.hasRoom(key, blocksFor(bytes)));
  }

  /** Returns false, and changes nothing, if the space or one of the shares is full. */
  growTo(bytes: number): boolean {
    const more = blocksFor(bytes) - this.blocks;
    if (more <= 0) return true;
    const full = this.shares.findIndex(([counts, key]) => !counts.take(key, more));
    if (full === -1) this.blocks += more;
    else for (const [counts, key] of this.shares.slice(0, full)) counts.leave(key, more);
    return full === -1;
  }

  release(): void {
    for (const [counts, key] of this.shares) counts.leave(key, this.blocks);
    this.blocks = 0;
  }
}

function blocksFor(bytes: number): number {
  return Math.ceil(bytes / bodyBufferLimits.blockBytes);
}
