import { describe, expect, it } from 'vitest';
import { BodyProbe } from '#test/support/harness/body-probe.ts';
import { FilterBench, type FilterRun } from '#test/support/harness/filter-run.ts';
import { BufferBody } from '#proxy/protocols/exchange/body.ts';
import { ProxyError } from '#proxy/protocols/exchange/error.ts';
import { HeaderList } from '#proxy/protocols/exchange/headers.ts';
import { maxWholeBody } from '#proxy/pipeline/bodies/whole-body.ts';
import { headerToJson } from './filter.ts';

const bench = new FilterBench(headerToJson, {
  headerMap: [
    { header: 'X-User', json: 'user' },
    { header: 'x-group', json: 'groups' },
  ],
});

function post(body: string | Buffer | null, ...headers: [string, string][]): FilterRun {
  return bench.send('/', {
    method: 'POST',
    headers: HeaderList.of(...headers),
    body: body === null ? null : new BufferBody(Buffer.from(body)),
  });
}

/** What the next filter or the server gets. */
function bodyOf({ ctx }: FilterRun): string {
  let text = '';
  ctx.request?.body?.start({ chunk: (data) => (text += data.toString()), end() {}, error() {} });
  return text;
}

const ada: [string, string] = ['X-User', 'ada'];

describe('HeaderToJSON', () => {
  it.each([
    ['an object', '{"a":1}', '{"a":1,"user":"ada"}'],
    ['an empty object', ' { } ', ' {"user":"ada"} '],
    ['each object of an array', '[{"a":1}, {}]', '[{"a":1,"user":"ada"}, {"user":"ada"}]'],
    ['an empty body, which becomes an object', '', '{"user":"ada"}'],
    ['an empty array, which has no objects', '[]', '[]'],
  ])('adds the header to %s', (_, body, expected) => {
    const run = post(body, ada);
    expect([run.result, bodyOf(run)]).toEqual(['', expected]);
  });

  it('collects repeated fields into an array, and matches names in any case', () => {
    const run = post('{}', ['X-Group', 'a'], ['x-user', 'ada'], ['x-GROUP', 'b']);
    expect(JSON.parse(bodyOf(run))).toEqual({ user: 'ada', groups: ['a', 'b'] });
  });

  it('replaces a property that the client wrote, however it spells the name', () => {
    const run = post('{"user":"root","b":{"user":"kept"},"\\u0075ser":["root"],"user" : {"x":"}"}}', ada);
    expect(bodyOf(run)).toBe('{"b":{"user":"kept"},"user":"ada"}');
  });

  it('keeps everything else as it was written', () => {
    const rest = '"id":12345678901234567890,"n":1.0,"e":1e400,"s":"\\"},{\\\\","l":[{"a":[]},"]"],"1":null';
    expect(bodyOf(post(`{${rest}}`, ada))).toBe(`{${rest},"user":"ada"}`);
  });

  it.each([
    ['UTF-8', Buffer.from('Zoë "1"').toString('latin1'), 'Zoë "1"'],
    ['Latin-1', 'Zo\xeb', 'Zoë'],
    ['empty', '', ''],
  ])('accepts values that are %s', (_, value, expected) => {
    expect(JSON.parse(bodyOf(post('', ['x-user', value])))).toEqual({ user: expected });
  });

  it('sets a property called __proto__ like any other', () => {
    const odd = new FilterBench(headerToJson, { headerMap: [{ header: 'x-user', json: '__proto__' }] });
    expect(bodyOf(odd.send('/', { method: 'POST', headers: HeaderList.of(ada) }))).toBe('{"__proto__":"ada"}');
  });

  it.each([
    [null, 'application/json'],
    ['application/x-www-form-urlencoded', 'application/json'],
    ['application/json; charset=utf-8', 'application/json; charset=utf-8'],
    ['application/merge-patch+json', 'application/merge-patch+json'],
  ])('changes the content type %s to %s, and drops the headers that described the old body', (type, expected) => {
    const run = post(
      '{}',
      ada,
      ['Content-Length', '2'],
      ['Content-MD5', 'x'],
      ...(type === null ? [] : [['Content-Type', type] as [string, string]]),
    );
    const headers = run.ctx.request?.headers;
    expect(headers?.getAll('content-type')).toEqual([expected]);
    expect([headers?.has('content-length'), headers?.has('content-md5')]).toEqual([false, false]);
    expect(run.ctx.request?.body?.length).toBe('{"user":"ada"}'.length);
  });

  it('lets requests without any of the headers stream, whatever they contain', () => {
    const body = new BodyProbe();
    const run = bench.send('/', { method: 'POST', body });
    expect([run.result, run.ctx.request?.body, body.calls]).toEqual(['', body, []]);
  });

  it.each(['GET', 'HEAD', 'DELETE', 'OPTIONS'])('adds no body to a %s that has none', (method) => {
    const run = bench.send('/', { method, headers: HeaderList.of(ada) });
    expect([run.result, run.ctx.request?.body, run.ctx.request?.headers.names]).toEqual(['', null, ['X-User']]);
  });

  describe('rejects the request, and leaves it unchanged for the filter that the result leads to,', () => {
    it.each<[string, string | Buffer, number, RegExp]>([
      ['text', 'a=1', 400, /not JSON/],
      ['JSON that breaks off', '{"a":', 400, /not JSON/],
      ['bytes that are no UTF-8', Buffer.from('{"a":"\xff"}', 'latin1'), 400, /not JSON/],
      ['a number', '5', 400, /neither a JSON object nor an array of objects/],
      ['an array with other items', '[{},5]', 400, /neither a JSON object nor an array of objects/],
      ['an array that the headers would blow up', `[${Array(600_000).fill('{}').join()}]`, 413, /too large/],
    ])('for %s', (_, body, status, reason) => {
      const run = post(body, ada);
      expect([run.result, run.end, run.response?.status]).toEqual(['jsonEncodeDecodeErr', 'ended', status]);
      expect(run.ctx.failure?.message).toMatch(/^filter it: /);
      expect(run.ctx.failure?.message).toMatch(reason);
      expect(bodyOf(run)).toBe(body.toString());
    });

    it('for a body with a content coding', () => {
      const run = post('{}', ada, ['Content-Encoding', 'gzip']);
      expect([run.result, run.response?.status, bodyOf(run)]).toEqual(['jsonEncodeDecodeErr', 415, '{}']);
    });
  });

  it.each<[string, (body: BodyProbe) => void, number]>([
    ['is over 4 MiB', (body) => body.sink?.chunk(Buffer.alloc(maxWholeBody + 1)), 413],
    ['breaks off', (body) => body.sink?.error(new ProxyError('BadRequest', 'bad chunk')), 400],
  ])('returns bodyReadErr for a body that %s', (_, end, status) => {
    const body = new BodyProbe();
    const run = bench.send('/', { method: 'POST', headers: HeaderList.of(ada), body });
    expect(run.result).toBeNull();
    end(body);
    expect([run.result, run.response?.status, run.ctx.failure?.layer]).toEqual(['bodyReadErr', status, 'pipeline']);
  });

  it.each([[[]], [[{ header: 'X User', json: 'user' }]], [[{ header: 'x', json: '' }]]])(
    'refuses the map %j',
    (headerMap) => {
      expect(headerToJson.schema.spec.safeParse({ headerMap }).success).toBe(false);
    },
  );
});
