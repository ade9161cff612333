import { gzipSync } from 'node:zlib';
import { afterEach, describe, expect, it } from 'vitest';
import { FilterBench, type FilterRun } from '#test/support/harness/filter-run.ts';
import { BufferBody } from '#proxy/protocols/exchange/body.ts';
import { HeaderList } from '#proxy/protocols/exchange/headers.ts';
import { keptBytes, memoryBudget } from '#proxy/protocols/exchange/memory-budget.ts';
import { dataBuilder } from './data-builder/filter.ts';
import { headerToJson } from './header-to-json/filter.ts';
import { requestAdaptor } from './request-adaptor/filter.ts';
import { responseBuilder } from './response-builder/filter.ts';

const unlimited = { ...memoryBudget };
const runs: FilterRun[] = [];

afterEach(() => {
  for (const { ctx } of runs.splice(0)) ctx.runDoneHooks();
  memoryBudget.limit = unlimited.limit;
});

function post(bench: FilterBench, text: string, coding: 'gzip' | 'identity' = 'gzip'): FilterRun {
  const headers = HeaderList.of(['Content-Encoding', coding], ['X-User', 'u'.repeat(1000)]);
  const body = new BufferBody(coding === 'gzip' ? gzipSync(text) : Buffer.from(text));
  const run = bench.send(
    '/',
    { method: 'POST', version: '1.1', headers, body },
    (ctx) => (ctx.shared.maxBodySize = 4_000_000),
  );
  runs.push(run);
  return run;
}

const answering = (action: string): FilterBench => new FilterBench(responseBuilder, { template: `body: "${action}"` });
const adding = (): FilterBench => new FilterBench(headerToJson, { headerMap: [{ header: 'X-User', json: 'user' }] });
const list = (item: string, count: number): string => `[${`${item},`.repeat(count - 1)}${item}]`;

describe('a body with too many values', () => {
  it.each([
    ['JSON', 'objects', list('{}', 600_000)],
    ['JSON', 'fractions', list('1.5', 600_000)],
    ['JSON', 'levels', '['.repeat(600_000)],
    ['YAML', 'items', '- a\n'.repeat(400_000)],
    ['YAML', 'empty items', '-\n'.repeat(300_000)],
    ['YAML', 'empty pairs', list('? ', 300_000)],
    ['YAML', 'lines', 'a\n'.repeat(2_000_000)],
  ])('gets 413 from a template: %s with %s', (format, _, body) => {
    const run = post(answering(`{{ len .req.${format}Body }}`), body);
    expect([run.result, run.response?.status]).toEqual(['buildErr', 413]);
    expect(run.ctx.failure?.message).toContain('too many values for 48 MiB');
  });

  it.each([
    ['fromJson', () => answering('{{ fromJson .req.Body | len }}')],
    ['the output', () => new FilterBench(dataBuilder, { dataKey: 'all', template: '{{ .req.Body }}' })],
  ])('is not parsed as %s either', (_, bench) => {
    expect(post(bench(), list('[]', 600_000)).ctx.failure?.message).toContain('too many values');
  });

  it('has a higher limit if the client sends its bytes, and with more memory for clients', () => {
    const bench = answering('{{ len .req.JSONBody }}');
    expect(post(bench, list('{}', 600_000), 'identity').text).toBe('600000');
    const deep = '['.repeat(2_100_000);
    expect(post(bench, deep, 'identity').response?.status).toBe(413);
    memoryBudget.limit = 512 * 1024 * 1024;
    expect(post(bench, `]${deep}`, 'identity').ctx.failure?.message).toContain('not valid JSON');
  });

  it('keeps the lower limit after a filter has decompressed it', async () => {
    const first = post(new FilterBench(requestAdaptor, { decompress: 'gzip' }), list('{}', 600_000));
    await expect.poll(() => first.result).toBe('');
    const { request } = first.ctx;
    const second = answering('{{ len .req.JSONBody }}').send('/', {}, (ctx) => request && ctx.setRequest(request));
    expect(second.ctx.failure?.message).toContain('too many values for 48 MiB');
  });

  it('gets 413 from HeaderToJSON', () => {
    const run = post(adding(), '['.repeat(2_100_000), 'identity');
    expect([run.result, run.response?.status]).toEqual(['jsonEncodeDecodeErr', 413]);
  });
});

describe('an ordinary body of 4 MB', () => {
  const users = Array.from({ length: 54_000 }, (_, id) => ({
    id,
    name: `user ${id}`,
    tags: ['a', 'b'],
    ok: true,
    score: id / 8,
  }));
  const body = JSON.stringify(users);

  it('is parsed once, however often the template uses it, also with a small budget', () => {
    memoryBudget.limit = 16 * 1024 * 1024;
    const bench = answering(
      '{{ range until 100 }}{{ $_ := len $.req.JSONBody }}{{ end }}{{ (last .req.JSONBody).score }}',
    );
    expect(post(bench, body).text).toBe('6749.875');
  });

  it('can be kept as data', () => {
    const bench = new FilterBench(dataBuilder, { dataKey: 'all', template: '{{ toJson .req.JSONBody }}' });
    expect(post(bench, body).ctx.data['all']).toHaveLength(users.length);
  });
});

describe('what a request keeps of the built values', () => {
  it.each([
    ['data', () => new FilterBench(dataBuilder, { dataKey: 'all', template: '{{ .req.Body }}' }), 'gzip'],
    ['a response', () => answering('{{ repeat 20 .req.Body }}'), 'gzip'],
    ['a decompressed body', () => new FilterBench(requestAdaptor, { decompress: 'gzip' }), 'gzip'],
    ['added members', adding, 'identity'],
  ] as const)('counts until the request ends: %s', async (_, create, coding) => {
    const bench = create();
    const send = async (): Promise<FilterRun> => {
      const run = post(bench, list('{ }', coding === 'gzip' ? 10_000 : 100), coding);
      await expect.poll(() => run.result).not.toBeNull();
      return run;
    };
    const before = keptBytes();
    memoryBudget.limit = before + 20_000;
    const first = await send();
    const second = await send();
    expect([first.result, second.response?.status, second.ctx.failure?.message]).toEqual([
      '',
      503,
      expect.stringContaining('out of memory'),
    ]);
    first.ctx.runDoneHooks();
    expect(keptBytes()).toBe(before);
    expect((await send()).result).toBe('');
  });
});

describe('a function on a long text', () => {
  it.each([
    ['snakecase', 'aB'],
    ['swapcase', 'ab'],
    ['js', '=='],
    ['quote', '""'],
    ['toJson', '<<'],
    ['trim', '  '],
    ['b32enc', 'ab'],
  ])('counts its work as steps: %s', (name, pair) => {
    const run = post(answering(`{{ range until 9 }}{{ $_ := ${name} $.req.Body }}{{ end }}`), pair.repeat(150_000));
    expect(run.ctx.failure?.message).toContain('exceeds 1000000 steps');
  });

  // With quadratic time these would take hours.
  it.each([
    ['camelcase', `a${' '.repeat(3_000_000)}`, '3000001'],
    ['wrapWith 9 `-`', 'a'.repeat(2_700_000), '2999999'],
  ])('takes linear time: %s', (call, body, length) => {
    expect(post(answering(`{{ ${call} .req.Body | len }}`), body).text).toBe(length);
  });
});

it('a template reads a cookie with many spaces in linear time', () => {
  const headers = HeaderList.of(['Cookie', `b=1;  a=${' '.repeat(3_000_000)}x  ; c=2`]);
  expect(answering('{{ len (.req.Cookie `a`).Value }}').send('/', { headers }).text).toBe('3000001');
});
