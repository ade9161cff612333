// operator/control/usage/ledger.test.ts shows what a leader makes of the stored counts.

import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { budgetIdOf } from '#proxy/common/contract/reports/budgets.ts';
import { logTo } from '#proxy/common/process/log.ts';
import { budgetKey, BudgetTable } from './budget-table.ts';
import { StoredTotals } from './stored-totals.ts';

const id = budgetIdOf('shop', 'acme');

async function folderWith(text: string): Promise<string> {
  const dir = await mkdtemp(join(tmpdir(), 'easegress-totals-'));
  onTestFinished(() => rm(dir, { recursive: true }));
  await writeFile(join(dir, 'totals-tokens.json'), text);
  return dir;
}

/** Starts a proxy's totals, admits as many of `requests` as a quota of 20 allows, and stops. */
async function serve(dir: string, requests: number): Promise<number> {
  const table = new BudgetTable(
    'tokens',
    (_, words) => ({ words: new Int32Array(new SharedArrayBuffer(4 * words)) }),
    Date.now,
  );
  await using totals = new StoredTotals('tokens', table, {
    log: logTo(() => {}),
    now: Date.now,
    timer: () => () => {},
  });
  await totals.open(dir);
  table.want();
  return Array.from({ length: requests }).filter(() => {
    const settle = table.reserve(budgetKey(id), { month: 20 }, 1);
    return typeof settle === 'function' && settle(1) === undefined;
  }).length;
}

it('reads version 1, and uses half of the rest of a quota that two proxies share, over several restarts', async () => {
  const rows = `[["${id}",[${Date.now() + 60_000},10,10,10],[0,0,0,0],true]]`;
  const table = `{"proxies":2,"isFull":false,"clockSkew":0,"rows":${rows}}`;
  const dir = await folderWith(`{"version":1,"sender":"a","batches":[{"number":3,"entries":{}}],"table":${table}}`);
  expect([await serve(dir, 2), await serve(dir, 9), await serve(dir, 9)]).toEqual([2, 3, 0]);
});

it('leaves a file that it cannot read untouched, and admits nobody with a quota', async () => {
  const dir = await folderWith('{"version":2}');
  expect([await serve(dir, 1), await readFile(join(dir, 'totals-tokens.json'), 'utf8')]).toEqual([0, '{"version":2}']);
});
