import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { mockPipeline } from '#test/support/fixtures/wire-units.ts';
import type { WireUnit } from '#proxy/common/contract/messages.ts';
import { logTo } from '#proxy/common/process/log.ts';
import { loadUnits, openJournal } from '#proxy/runtime/sources/disk.ts';
import { blocksOf, unitsPerBlock, unpackUnits } from '#proxy/runtime/sources/unit-blocks.ts';
import { UnitTable } from './unit-table.ts';

const log = logTo(() => {});

function large(name: string, digest: string): WireUnit {
  return { ...mockPipeline(name, digest), large: { digest, length: 2_000_000 } };
}

const small = Array.from({ length: 2 * unitsPerBlock }, (_, index) => mockPipeline(`small-${index}`, 'x'));
const units = [...small.slice(0, 3), large('large-a', 'a'), large('large-b', 'b'), ...small.slice(3)];

it('packs each large unit separately, so that no string gets too long', () => {
  const blocks = blocksOf(units).map((block) => unpackUnits(block));
  expect(blocks.flat()).toEqual(units);
  const withLarge = blocks.filter((block) => block.some((unit) => unit.large !== undefined));
  expect(withLarge.map((block) => block.length)).toEqual([1, 1]);
});

it.each([units, units.slice(0, 10)])('knows the contents of large units, even after a restart', async (...upserts) => {
  const dir = await mkdtemp(path.join(tmpdir(), 'large-'));
  onTestFinished(() => rm(dir, { recursive: true }));
  const table = new UnitTable();
  const state = () => ({ version: table.lastGoodVersion, units: table.lastGood() });
  const journal = await openJournal({ dir, log, now: () => 0, state });
  table.apply({ version: '1', upserts, removes: [] }, []);
  journal.append({ version: '1', upserts, removes: [] });
  await journal[Symbol.asyncDispose]();
  expect(table.largeContent('a')).toEqual(units[3]?.content);

  const restarted = new UnitTable();
  const found = await loadUnits(dir, log);
  restarted.keep(found.units.values());
  expect(found.units.size).toBe(upserts.length);
  expect(restarted.largeContent('b')).toEqual(units[4]?.content);

  table.apply({ version: '2', upserts: [large('large-b', 'c')], removes: ['large-a'] }, []);
  expect(['a', 'b', 'c'].map((digest) => table.largeContent(digest) !== undefined)).toEqual([false, false, true]);
});
