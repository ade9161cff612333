import { gunzipSync, gzipSync } from 'node:zlib';
import { describe, expect, it, onTestFinished } from 'vitest';
import { BodyProbe } from '#test/support/harness/body-probe.ts';
import { FilterBench, type FilterRun } from '#test/support/harness/filter-run.ts';
import { BufferBody, readWhole } from '#proxy/protocols/exchange/body.ts';
import { HeaderList } from '#proxy/protocols/exchange/headers.ts';
import { keptBytes, memoryBudget } from '#proxy/protocols/exchange/memory-budget.ts';
import { maxWholeBody } from '#proxy/pipeline/bodies/whole-body.ts';
import { responseAdaptor } from './filter.ts';

type Fields = Readonly<Record<string, string>>;

interface Exchange {
  readonly accepts?: string;
  readonly status?: number;
  readonly fields?: Fields;
  readonly body?: Buffer | null;
}

function run(spec: Record<string, unknown>, exchange: Exchange = {}): FilterRun {
  const { accepts, status = 200, fields = {}, body = Buffer.from('abc') } = exchange;
  const asked = accepts === undefined ? new HeaderList() : HeaderList.of(['Accept-Encoding', accepts]);
  return new FilterBench(responseAdaptor, spec).send('/', { headers: asked }, (ctx) => {
    const headers = HeaderList.of(...Object.entries(fields));
    ctx.response = { status, reason: '', headers, body: body === null ? null : new BufferBody(body) };
  });
}

function fieldsOf({ response }: FilterRun): Fields {
  const headers = response?.headers ?? new HeaderList();
  return Object.fromEntries(headers.names.map((name, i) => [name, headers.values[i] ?? '']));
}

function bodyOf({ response }: FilterRun): Promise<Buffer> {
  return new Promise((resolve, reject) => {
    if (response?.body)
      readWhole(response.body, 2 * maxWholeBody, (error, data) => (error ? reject(error) : resolve(data)));
  });
}

describe('ResponseAdaptor', () => {
  it('changes headers and body', () => {
    const former = new BodyProbe();
    const fields = { 'X-A': '1', 'X-B': '2', ETag: '"1"', 'Content-Encoding': 'br' };
    const spec = { header: { del: ['x-b'], set: { 'x-a': '3' }, add: { 'X-A': '4' } }, body: 'new' };
    const message = new FilterBench(responseAdaptor, spec).send('/', {}, (ctx) => {
      ctx.response = { status: 206, reason: '', headers: HeaderList.of(...Object.entries(fields)), body: former };
    });
    expect([message.result, message.end, message.response?.status, message.text]).toEqual(['', 'passed', 200, 'new']);
    expect([message.response?.headers.values, former.cancels]).toEqual([['3', '4'], 1]);
  });

  it('reports when there is no response', () => {
    const message = new FilterBench(responseAdaptor, {}).send();
    expect([message.result, message.end]).toEqual(['responseNotFound', 'ended']);
  });

  it('takes changes from a template', () => {
    const template = 'header: {set: {X-Status: "{{ .resp.StatusCode }}"}}\nbody: "{{ .resp.Body }}!"';
    const message = run({ template, body: 'not this' });
    expect([message.result, message.text, fieldsOf(message)]).toEqual(['', 'abc!', { 'X-Status': '200' }]);
  });

  it('sends no part of a response that its template could not change', () => {
    const message = run({ template: 'header: {set: {"a b": c}}' });
    expect([message.result, message.response?.status, message.text]).toEqual(['buildErr', 503, '']);
  });
});

describe('compression in ResponseAdaptor', () => {
  it.each([undefined, 'gzip', 'br, GZIP;q=0.5', '*', 'identity;q=0, *;q=0.1'])(
    'compresses for a client that accepts %s',
    async (accepts) => {
      const fields = { 'Content-Length': '3', ETag: '"1"' };
      const message = run({ compress: 'gzip' }, { fields, ...(accepts === undefined ? {} : { accepts }) });
      expect(fieldsOf(message)).toEqual({ ETag: 'W/"1"', Vary: 'Accept-Encoding', 'Content-Encoding': 'gzip' });
      expect(gunzipSync(await bodyOf(message)).toString()).toBe('abc');
    },
  );

  it.each(['', 'br', 'gzip;q=0, *', 'gzip; q=0.000', '*;q=0', 'gzipped'])(
    'does not compress for a client that accepts "%s"',
    (accepts) => {
      const message = run({ compress: 'gzip' }, { accepts });
      expect([message.text, fieldsOf(message)]).toEqual(['abc', { Vary: 'Accept-Encoding' }]);
    },
  );

  it.each<[string, Fields]>([
    ['compressed already', { 'Content-Encoding': 'br' }],
    ['not to be changed on its way', { 'Cache-Control': 'public, no-transform' }],
    ['a call of gRPC', { 'Content-Type': 'application/grpc+proto' }],
  ])('skips a response that is %s', (_, fields) => {
    const message = run({ compress: 'gzip' }, { fields });
    expect([message.text, fieldsOf(message)]).toEqual(['abc', fields]);
  });

  it('flushes each event of a stream at once', async () => {
    const source = new BodyProbe();
    const message = new FilterBench(responseAdaptor, { compress: 'gzip' }).send('/', {}, (ctx) => {
      ctx.response = { status: 200, reason: '', headers: new HeaderList(), body: source };
    });
    const first = new Promise<Buffer>((resolve) => {
      message.response?.body?.start({ chunk: resolve, end() {}, error() {} });
    });
    source.push('data: 1\n\n');
    const { length } = await first;
    expect(length).toBeGreaterThan(0);
  });
});

describe('decompression in ResponseAdaptor', () => {
  const gzipped = { 'Content-Encoding': 'gzip', ETag: '"1"' };

  async function ended(message: FilterRun): Promise<FilterRun> {
    await expect.poll(() => message.result).not.toBeNull();
    return message;
  }

  it('decodes gzip', async () => {
    const message = await ended(run({ decompress: 'gzip' }, { body: gzipSync(Buffer.from('abc')), fields: gzipped }));
    expect([message.result, message.text, fieldsOf(message)]).toEqual(['', 'abc', { ETag: 'W/"1"' }]);
  });

  it('decodes no other coding', () => {
    const fields = { 'Content-Encoding': 'br, gzip' };
    const message = run({ decompress: 'gzip' }, { fields });
    expect([message.result, message.text, fieldsOf(message)]).toEqual(['', 'abc', fields]);
  });

  it('buffers in the memory for clients, and streams if that is used up', async () => {
    const plain = Buffer.alloc(100_000, 'a');
    const send = () => ended(run({ decompress: 'gzip' }, { body: gzipSync(plain), fields: gzipped }));
    const [before, { limit }] = [keptBytes(), memoryBudget];
    onTestFinished(() => void (memoryBudget.limit = limit));
    memoryBudget.limit = before + 50_000;
    const [first, second] = [await send(), await send()];
    expect([keptBytes() - before, second.result, second.response?.body?.length]).toEqual([plain.length, '', -1]);
    expect((await bodyOf(second)).equals(plain)).toBe(true);
    first.ctx.runDoneHooks();
    expect(keptBytes()).toBe(before);
  });

  it('streams a body that is too large to buffer', async () => {
    const large = Buffer.alloc(maxWholeBody + 1, 'a');
    const message = await ended(run({ decompress: 'gzip' }, { body: gzipSync(large), fields: gzipped }));
    expect([message.result, fieldsOf(message)]).toEqual(['', { ETag: 'W/"1"' }]);
    expect((await bodyOf(message)).equals(large)).toBe(true);
  });

  it.each([
    ['is no gzip', Buffer.from('abc')],
    ['claims a length of 4 GiB', gzipSync(Buffer.from('abc')).fill(0xff, 19)],
    ['is cut short', gzipSync(Buffer.from('abc')).subarray(0, 20)],
  ])('returns decompressFailed and 503 for a body that %s', async (_, body) => {
    const message = await ended(run({ decompress: 'gzip' }, { body, fields: gzipped }));
    expect([message.result, message.end, message.response?.status]).toEqual(['decompressFailed', 'ended', 503]);
    expect(fieldsOf(message)).not.toHaveProperty('Content-Encoding');
  });

  it('decodes a body of unknown length until it is cut off', async () => {
    const source = new BodyProbe();
    const message = new FilterBench(responseAdaptor, { decompress: 'gzip' }).send('/', {}, (ctx) => {
      ctx.response = { status: 200, reason: '', headers: HeaderList.of(['Content-Encoding', 'gzip']), body: source };
    });
    const body = bodyOf(message);
    source.push('abc');
    source.sink?.end(null);
    expect(message.result).toBe('');
    await expect(body).rejects.toMatchObject({ code: 'UpstreamProtocol' });
  });
});
