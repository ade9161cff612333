// The module of the guide on flash sales.

import { readFileSync } from 'node:fs';
import { expect, it, onTestFinished, vi } from 'vitest';
import { HeaderList } from '#proxy/protocols/exchange/headers.ts';
import { FilterBench } from '#test/support/harness/filter-run.ts';
import { wasmHost } from './filter.ts';

const code = readFileSync(new URL('../../../config/samples/cookbook/wasm/flash-sale.wasm', import.meta.url), 'base64');

/** Returns a function that orders as a customer, and gives the module's result. */
async function sale(startTime: string) {
  const parameters = { maxPermission: '1', startTime };
  const bench = await FilterBench.prepared(wasmHost, { code, timeout: '10s', parameters });
  return (name: string) => bench.send('/', { headers: HeaderList.of(['Authorization', name]) }).result;
}

it.each([
  '2030-11-29T09:00:00Z',
  '2030-11-29 09:00:00Z',
  '2030-11-29T09:00:00.000Z',
  '2030-11-29T14:30+05:30',
  '2030-11-28 23:00:00-10:00',
])('opens exactly at %s', async (startTime) => {
  const order = await sale(startTime);
  const now = vi.spyOn(Date, 'now').mockReturnValue(Date.UTC(2030, 10, 29, 9) - 1);
  onTestFinished(() => now.mockRestore());
  expect(order('ada')).toBe('wasmResult1');
  now.mockReturnValue(Date.UTC(2030, 10, 29, 9));
  expect(order('ada')).toBe('');
});

it.each([
  '',
  '2020-11-29',
  '2020-11-29T09:00:00',
  '2020-11-29 09:00 PM',
  '29.11.2020 09:00Z',
  '2020-29-11T09:00:00Z',
  '2020-02-30T09:00:00Z',
  '2020-11-29T09:00:00+0100',
  '2020-11-29T09:00:00+80:00',
])('stays closed with the unclear start %j', async (startTime) => {
  expect((await sale(startTime))('ada')).toBe('wasmError');
});

it('gives no place to a customer without a name', async () => {
  const order = await sale('2020-01-01T09:00:00Z');
  expect(['', '<no value>', 'ada', 'bob'].map(order)).toEqual(['wasmResult3', 'wasmResult3', '', 'wasmResult2']);
});
