import { readFileSync } from 'node:fs';
import path from 'node:path';
import { gzipSync } from 'node:zlib';
import { describe, expect, it } from 'vitest';
import { FilterBench, type FilterRun } from '#test/support/harness/filter-run.ts';
import { TestDeps } from '#test/support/harness/pipeline-deps.ts';
import { BodyProbe } from '#test/support/harness/body-probe.ts';
import { BufferBody } from '#proxy/protocols/exchange/body.ts';
import { HeaderList } from '#proxy/protocols/exchange/headers.ts';
import { maxWholeBody } from '#proxy/pipeline/bodies/whole-body.ts';
import { readBundle } from './bundle.ts';
import { opaFilter } from './filter.ts';
import { loadPolicy } from './policy.ts';

const bundle = readFileSync(path.join(import.meta.dirname, 'testdata/bundle.tar.gz'));
const policy = { valueFrom: { configMapKeyRef: { name: 'policy', key: 'bundle' } } };

function prepare(spec: object, bytes: Buffer = bundle, deps = new TestDeps(opaFilter)): Promise<FilterBench> {
  deps.values['ConfigMap//policy/bundle'] = bytes;
  return FilterBench.prepared(opaFilter, { policy, ...spec }, deps);
}

const statusOf = ({ result, response }: FilterRun): unknown[] => [result, response?.status ?? null];

describe('OPAFilter', () => {
  it('gives the policy the same input as Easegress does', async () => {
    const bench = await prepare({ includedHeaders: 'x-user, X-GROUP,,Absent', readBody: true });
    const headers = HeaderList.of(['X-User', 'ada'], ['x-group', 'a'], ['X-Group', 'b'], ['Cookie', 'c=1']);
    const expected = {
      method: 'POST',
      path: '/input',
      path_parts: ['input'],
      normalized_path: '/input',
      normalized_path_parts: ['input'],
      sent_target: '/in%70ut?a=1&b=%C3%BC&a=2',
      raw_query: 'a=1&b=%C3%BC&a=2',
      query: { a: ['1', '2'], b: ['ü'] },
      headers: { 'X-User': 'ada', 'X-Group': 'a, b' },
      scheme: 'http',
      realIP: '192.0.2.1',
    };
    const send = (input: object): FilterRun => {
      const body = new BufferBody(Buffer.from(JSON.stringify(input)));
      return bench.send('/in%70ut?a=1&b=%C3%BC&a=2', { method: 'POST', headers, body });
    };
    expect(statusOf(send(expected))).toEqual(['', null]);
    expect(statusOf(send({ ...expected, realIP: '192.0.2.2' }))).toEqual(['opaDenied', 403]);
  });

  it.each([
    ['quotes, escapes and accents', Buffer.from('"\\\0é😀'), '"\\\0é😀'],
    ['a byte that is not UTF-8', Buffer.of(0x61, 0xff), 'a\ufffd'],
    ['more bytes than the first memory of the policy', Buffer.alloc(1_000_000, 'x'), 'x'.repeat(1_000_000)],
  ])('shows the policy a body with %s', async (_, bytes, text) => {
    const decide = await loadPolicy(bundle);
    // The policy compares the JSON in the body with the other fields. Latin-1 keeps each byte as it is.
    const body = Buffer.from(JSON.stringify({ path: '/input', text: bytes.toString('latin1') }), 'latin1');
    const decisions = [text, `${text}.`].map((one) =>
      decide({ request: { path: '/input', text: one, body: '' } }, body),
    );
    expect(decisions).toEqual([true, undefined]);
  });

  it('responds without a body if the policy denies a request', async () => {
    const run = (await prepare({ defaultStatus: 404 })).send('/denied');
    expect([...statusOf(run), run.text]).toEqual(['opaDenied', 404, '']);
    expect(run.response?.headers.has('x-eg-opa-error')).toBe(false);
    expect(run.ctx.failure?.message).toBe('filter it: the policy does not allow the request');
  });

  it('gives the policy its data and the functions that it was not compiled with', async () => {
    const bench = await prepare({ includedHeaders: 'X-User' });
    const as = (user: string): FilterRun => bench.send('/data', { headers: HeaderList.of(['X-User', user]) });
    expect([as('ada'), as('eve'), bench.send('/formatted')].map((run) => run.result)).toEqual(['', 'opaDenied', '']);
  });

  it.each([
    ['/unknown', 'the policy does not define allow'],
    ['/text', 'allow is neither true nor false'],
    ['/endless', 'the policy failed'],
  ])('refuses %s, for which there is no decision, and marks the response', async (target, reason) => {
    const deps = new TestDeps(opaFilter);
    const warnings: unknown[] = [];
    deps.warn = (fields) => warnings.push(fields['reason']);
    const bench = await prepare({}, bundle, deps);
    for (const run of [bench.send(target), bench.send(target)]) {
      expect([...statusOf(run), run.text]).toEqual(['opaDenied', 403, reason]);
      expect(run.response?.headers.get('x-eg-opa-error')).toBe('true');
    }
    expect(warnings).toEqual(target === '/endless' ? [expect.stringContaining('too many steps')] : []);
    expect(bench.send('/formatted').result).toBe('');
  });

  it('refuses a body that is too large for the policy', async () => {
    const body = new BodyProbe();
    const run = (await prepare({ readBody: true })).send('/formatted', { method: 'POST', body });
    body.sink?.chunk(Buffer.alloc(maxWholeBody + 1));
    expect(statusOf(run)).toEqual(['opaDenied', 413]);
  });

  it('lets the body stream if the policy does not read it', async () => {
    const body = new BodyProbe();
    const run = (await prepare({})).send('/formatted', { method: 'POST', body });
    expect([run.result, run.ctx.request?.body, body.calls]).toEqual(['', body, []]);
  });

  it.each<[string, Buffer, RegExp]>([
    ['Rego text', Buffer.from('package http\nallow := true'), /has not been compiled/],
    ['a truncated file', bundle.subarray(0, 999), /bundle is damaged/],
    ['an archive without a policy', gzipSync(Buffer.alloc(1024)), /has no policy.wasm/],
    ['half of a bundle', gzipSync(Buffer.concat([header('policy.wasm', 4096), Buffer.alloc(9)])), /is incomplete/],
    ['a module that is no policy', Buffer.from([0, 0x61, 0x73, 0x6d, 1, 0, 0, 0]), /module is not an OPA policy/],
    ['a broken module', Buffer.from('\0asm opa_wasm_abi_version'), /is incomplete/],
  ])('is not built from %s', async (_, bytes, reason) => {
    await expect(prepare({}, bytes)).rejects.toThrow(reason);
  });

  it('is not built from a policy that needs features that a gateway does not offer', async () => {
    const { module } = readBundle(bundle);
    const other = Buffer.from(module.toString('latin1').replaceAll('sprintf', 'lookups'), 'latin1');
    const archive = gzipSync(Buffer.concat([header('policy.wasm', other.length), other, Buffer.alloc(1024)]));
    await expect(prepare({}, archive)).rejects.toThrow('the policy uses `lookups`, which is not supported');
  });
});

/** The header of a file in a tar archive. */
function header(name: string, size: number): Buffer {
  const block = Buffer.alloc(512);
  block.write(name, 0);
  block.write(size.toString(8).padStart(11, '0'), 124);
  return block;
}
