// What a write that does not fit leaves behind on a volume of limited size, such as the memory that a Pod has for its
// units.

import { mkdtemp, open, readdir, rm, stat } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterEach, beforeEach, expect, it } from 'vitest';
import type { WireUnit } from '#proxy/common/contract/messages.ts';
import { logTo } from '#proxy/common/process/log.ts';
import { loadUnits, openJournal, type Journal, type Volume } from './disk.ts';

const lines: [message: string, fields: unknown][] = [];
const log = logTo((_level, fields, message) => lines.push([message, fields]));
let dir = '';

beforeEach(async () => {
  lines.length = 0;
  dir = await mkdtemp(path.join(tmpdir(), 'volume-'));
});
afterEach(() => rm(dir, { recursive: true, force: true }));

/** Accepts what fits, as a file system does, and refuses the rest. */
class SmallVolume implements Volume {
  bytes: number;
  readonly open: typeof open;

  constructor(bytes: number) {
    this.bytes = bytes;
    this.open = async (...args) => {
      const handle = await open(...args);
      const write = handle.appendFile.bind(handle);
      handle.appendFile = async (bytes: Buffer | string) => {
        const chunk = Buffer.from(bytes);
        const room = await this.room();
        await write(chunk.subarray(0, Math.max(0, room)));
        if (chunk.length > room) throw Object.assign(new Error('no space left on device'), { code: 'ENOSPC' });
      };
      return handle;
    };
  }

  async room(): Promise<number> {
    const sizes = await Promise.all((await readdir(dir)).map(async (name) => (await stat(path.join(dir, name))).size));
    return this.bytes - sizes.reduce((sum, size) => sum + size, 0);
  }
}

const unit = (name: string, bytes: number, hash = '1'): WireUnit => ({
  kind: 'upstream',
  name,
  hash,
  origins: [],
  content: { filler: 'x'.repeat(bytes) },
});

/** A minimal runtime whose journal is on `volume`. */
class Subject implements AsyncDisposable {
  readonly units = new Map<string, WireUnit>();
  readonly volume: SmallVolume;
  clock = 0;
  private version = 0;
  private opened: Journal | null = null;

  constructor(bytes: number) {
    this.volume = new SmallVolume(bytes);
  }

  get journal(): Journal {
    if (this.opened === null) throw new Error('not open');
    return this.opened;
  }

  async open(): Promise<this> {
    const state = (): { version: string; units: Iterable<WireUnit> } => ({
      version: String(this.version),
      units: [...this.units.values()],
    });
    const { volume } = this;
    this.opened = await openJournal({ dir, log, volume, state, compactBytes: 1, retryMs: 1000, now: () => this.clock });
    return this;
  }

  async put(...upserts: WireUnit[]): Promise<void> {
    this.version++;
    for (const each of upserts) this.units.set(each.name, each);
    this.journal.append({ version: String(this.version), upserts, removes: [] });
    await this.journal.flush();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.journal[Symbol.asyncDispose]();
  }

  async onDisk(): Promise<string[]> {
    return [...(await loadUnits(dir, log)).units.values()].map(({ name, hash }) => `${name}${hash}`);
  }
}

it('still rewrites a state that fits on the volume once but not twice', async () => {
  await using subject = await new Subject(30_000).open();
  await subject.put(unit('a', 20_000));
  // The journal soon needs a rewrite, but the new file does not fit next to the old one.
  for (let hash = 2; hash < 20; hash++) await subject.put(unit('b', 1000, String(hash)));
  expect(await subject.onDisk()).toEqual(['a1', 'b19']);
  expect(subject.journal.behind).toBe(false);
  expect(await readdir(dir)).toEqual(['units.journal']);
  expect(subject.journal.bytes).toBe((await stat(path.join(dir, 'units.journal'))).size);
});

it('keeps what fitted when the state is larger than the volume, and logs the space that it needs', async () => {
  await using subject = await new Subject(10_000).open();
  await subject.put(unit('a', 5000));
  await subject.put(unit('b', 20_000));
  subject.clock += 2000;
  await subject.put(unit('c', 1));
  expect(await subject.onDisk()).toEqual(['a1']);
  expect(subject.journal.behind).toBe(true);
  expect(subject.journal.failures).toBeGreaterThan(1);
  const reported = lines.filter(([message]) => message === 'cannot write units to disk; still serving');
  expect(reported).toHaveLength(1);
  subject.units.delete('b');
  subject.clock += 2000;
  await subject.put(unit('d', 1));
  expect(await subject.onDisk()).toEqual(['a1', 'c1', 'd1']);
  expect(subject.journal.behind).toBe(false);
});

it('reuses space that others took and released, and logs how much was missing', async () => {
  await using subject = await new Subject(30_000).open();
  await subject.put(unit('a', 5000));
  subject.volume.bytes = 6000;
  await subject.put(unit('a', 5000, '2'));
  subject.clock += 2000;
  subject.volume.bytes = 3000;
  await subject.put(unit('a', 5000, '3'));
  expect(await subject.onDisk()).toEqual(['a2']);
  subject.volume.bytes = 30_000;
  subject.clock += 2000;
  await subject.journal.flush();
  expect(await subject.onDisk()).toEqual(['a3']);
  expect(lines.map(([message]) => message)).toEqual([
    'cannot write units to disk; still serving',
    'units can be written to disk again',
  ]);
  expect(lines[0]?.[1]).toMatchObject({ neededBytes: 5169, roomBytes: 3000 });
});
