import { once } from 'node:events';
import type { OutgoingHttpHeaders, ServerResponse } from 'node:http';
import { brotliCompressSync, gzipSync } from 'node:zlib';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { type Answer, get, KeptConnection, post } from '#test/support/clients/answers.ts';
import {
  type CachedSite,
  cacheStatus,
  counting,
  fresh,
  type Page,
  startCachedSite,
} from '#test/support/gateway/cached-site.ts';

// Responses are made stale with `Age`, so that no test waits for time to pass.

let site: CachedSite;
const patient = { timeout: 20_000 };

beforeAll(async () => {
  site = await startCachedSite(
    {
      plain: {},
      simple: { memoryCache: { expiration: '100s', maxEntryBytes: 4096, codes: [200, 201], methods: ['GET', 'HEAD'] } },
      tuned: {
        memoryCache: {
          ignoreQuery: ['utm_*'],
          ignoreCookies: ['_ga*'],
          keyHeaders: ['X-Shop'],
          ignoreClientCacheControl: true,
          staleIfError: '1h',
        },
      },
      patient: { memoryCache: { maxWait: '1h' } },
      hasty: { memoryCache: { maxWait: '10ms' } },
      rewritten: {
        before: [{ name: 'adapt', kind: 'RequestAdaptor', host: 'inner.test', path: { addPrefix: '/v2' } }],
      },
      counted: {},
      bucket: { memoryCache: { expiration: '1000s', errorExpiration: '100s', ignoreServerCacheControl: true } },
      useless: { memoryCache: { methods: ['POST'], codes: [], ignoreServerCacheControl: true } },
    },
    { flags: { 'trusted-peers': '127.0.0.1' } },
  );
});

afterAll(() => site[Symbol.asyncDispose]());

/** The bodies of consecutive requests, each with at most one additional header. */
async function bodies(page: Page, ...fields: string[]): Promise<string> {
  const answers: Answer[] = [];
  for (const field of fields) answers.push(await page.get(...(field === '' ? [] : [field])));
  return answers.map(({ body }) => body).join(' ');
}

/** The test itself sends the first response. */
function heldPage(pipeline?: string): { page: Page; first: Promise<ServerResponse> } {
  const { promise, resolve } = Promise.withResolvers<ServerResponse>();
  const page = site.page(
    (response, count, request) => (count === 1 ? resolve(response) : counting()(response, count, request)),
    pipeline,
  );
  return { page, first: promise };
}

async function untilInFlight(count: number): Promise<void> {
  const inFlight = async (): Promise<string | undefined> =>
    (await site.world.metrics())
      .find((line) => line.startsWith('easegress_http_requests_in_flight{'))
      ?.split(' ')
      .at(-1);
  await expect.poll(inFlight, patient).toBe(String(count));
}

describe('a fresh response', () => {
  it('is served with Age and Cache-Status, also to HEAD', async () => {
    const page = site.page(counting({ ...fresh, Age: 10 }));
    expect(cacheStatus(await page.get())).toBe('easegress; fwd=uri-miss; stored');
    const hit = await page.get();
    expect(cacheStatus(hit)).toMatch(/^easegress; hit; ttl=5\d\d$/);
    expect(Number(hit.headers.get('age'))).toBeGreaterThanOrEqual(10);
    expect((await page.send('HEAD')).headers.get('content-length')).toEqual(['1']);
    expect(page.requests).toHaveLength(1);
  });

  it.each([['soon'], ['-7200'], ['7200.0'], ['0, 7200'], [['0', '7200']], ['60, 60']])(
    'stays fresh with the Age %j',
    async (age) => {
      expect(await bodies(site.page(counting({ ...fresh, Age: age })), '', '')).toBe('1 1');
    },
  );

  it('is not used for GET if it was a response to HEAD', async () => {
    const page = site.page(counting());
    await page.send('HEAD');
    expect(cacheStatus(await page.send('HEAD'))).toContain('hit');
    expect(await bodies(page, '')).toBe('2');
  });

  it('is stored even if the first client already has it', async () => {
    const page = site.page(counting({ ...fresh, ETag: '"a"' }));
    expect((await page.get('If-None-Match: W/"a"')).status).toBe(304);
    expect(page.requests[0]?.headers).not.toHaveProperty('if-none-match');
    expect(await bodies(page, '', 'If-None-Match: "b"')).toBe('1 1');
  });

  it('arrives intact if it is large', async () => {
    const text = Array.from({ length: 200_000 }, (_, i) => i).join(',');
    const page = site.page((response) => response.writeHead(200, fresh).end(text));
    expect((await bodies(page, '', '')) === `${text} ${text}`).toBe(true);
    expect(page.requests).toHaveLength(1);
  });

  it('is selected by Vary, and invalidated in all variants by a POST', async () => {
    const page = site.page(counting({ ...fresh, Vary: 'X-A' }));
    expect(await bodies(page, 'X-A: 1', 'X-A: 2', '', 'X-A:', 'x-a: 1', 'X-A: 2')).toBe('1 2 3 4 1 2');
    await site.world.ask(site.port, post(page.path, 'x', 'Origin: http://a.test'));
    expect(await bodies(page, 'X-A: 1', 'X-A: 2')).toBe('6 7');
  });

  it.each([
    'Origin: http://b.test',
    'X-Forwarded-Host: b.test',
    'X-Forwarded-Proto: https',
    'X-Original-URL: /b',
    'X-HTTP-Method-Override: PUT',
  ])('is not served to others if its request had %s', async (field) => {
    expect(await bodies(site.page(counting()), field, '', field)).toBe('1 2 1');
  });

  it('is replaced if the client demands it, unless the pool ignores clients', async () => {
    const fields = ['', 'Cache-Control: no-cache', 'Pragma: no-cache', 'Cache-Control: no-store', ''];
    expect(await bodies(site.page(counting()), ...fields)).toBe('1 2 3 4 3');
    expect(await bodies(site.page(counting(), 'tuned'), ...fields)).toBe('1 1 1 1 1');
    expect((await site.page(counting()).get('Cache-Control: only-if-cached')).status).toBe(504);
  });

  it('follows ignoreCookies, keyHeaders and ignoreQuery', async () => {
    const page = site.page(counting({ ...fresh, 'Set-Cookie': '_ga=1' }), 'tuned');
    expect(await bodies(page, 'Cookie: _ga_1=a', '', 'Cookie: _ga=a; id=1', 'X-Shop: b')).toBe('1 1 2 3');
    const hit = await site.world.get(site.port, `${page.path}?utm_source=mail`);
    expect([hit.body, hit.headers.has('set-cookie')]).toEqual(['1', false]);
    expect((await site.world.get(site.port, `${page.path}?utm_source=mail;id=2`)).body).toBe('4');
  });
});

describe('CDN-Cache-Control', () => {
  it.each<[string | string[], OutgoingHttpHeaders, string]>([
    ['max-age=600', {}, '1 1'],
    ['max-age=600', { 'Cache-Control': 'no-store', Expires: '0', Pragma: 'no-cache' }, '1 1'],
    [['x=(a "b,c";d=?0);e, max-age=0', 'Max-Age=99999999999;f=1.5, no-store=?0'], {}, '1 1'],
    ['max-age=600', { Age: 700 }, '1 2'],
    ['max-age=0', fresh, '1 2'],
    ['private', fresh, '1 2'],
    ['no-cache', fresh, '1 2'],
    ['no-store', fresh, '1 2'],
    ['other', { ...fresh, Expires: 'Fri, 01 Jan 2100 00:00:00 GMT' }, '1 2'],
    ['', fresh, '1 1'],
    ['max-age=0,', fresh, '1 1'],
    ['max-age=600, &', { 'Cache-Control': 'no-store' }, '1 2'],
    ['max-age="600"', { 'Cache-Control': 'no-store' }, '1 2'],
    ['max-age =600', {}, '1 2'],
    ['private max-age=600', fresh, '1 2'],
  ])('%j with %j gives the responses %s', async (field, headers, expected) => {
    expect(await bodies(site.page(counting({ ...headers, 'CDN-Cache-Control': field })), '', '')).toBe(expected);
  });

  it.each([
    ['max-age=600', 'max-age=600', '1 2'],
    ['max-age=600', 'private, s-maxage=600', '1 2'],
    ['max-age=600', 'public', '1 1'],
    ['public, max-age=600', 'no-cache', '1 1'],
    ['private', 'public, max-age=600', '1 2'],
  ])('%j with Cache-Control %j gives two users the responses %s', async (field, control, expected) => {
    const page = site.page(counting({ 'CDN-Cache-Control': field, 'Cache-Control': control }));
    expect(await bodies(page, 'Cookie: id=1', 'Cookie: id=2')).toBe(expected);
  });

  it('is forwarded, and ignored with ignoreServerCacheControl', async () => {
    const page = site.page(counting({ 'CDN-Cache-Control': 'no-store' }), 'bucket');
    await page.get();
    const { body, headers } = await page.get();
    expect([body, headers.get('cdn-cache-control')]).toEqual(['1', ['no-store']]);
  });
});

describe("Easegress's four cache fields", () => {
  it.each([{}, fresh])('keep a response with %j for `expiration`', async (headers) => {
    const page = site.page(counting(headers, 201), 'simple');
    await page.get();
    expect(cacheStatus(await page.get())).toMatch(/hit; ttl=\d\d$/);
  });

  it('exclude other status codes and larger bodies', async () => {
    expect(await bodies(site.page(counting(fresh, 404), 'simple'), '', '')).toBe('1 2');
    const page = site.page((response) => response.writeHead(200).end('x'.repeat(500_000)), 'simple');
    expect(await bodies(page, '', '')).toHaveLength(1_000_001);
    expect(page.requests).toHaveLength(2);
  });
});

describe('in front of an object store', () => {
  it.each([
    [200, /hit; ttl=9\d\d$/],
    [404, /hit; ttl=\d\d$/],
  ])('the lifetime of a %i can be overridden, except for personal requests', async (status, expected) => {
    const page = site.page(counting({ 'Cache-Control': 'private, max-age=0', Expires: '0' }, status), 'bucket');
    expect(await bodies(page, 'Cookie: id=1', '', 'Cookie: id=1')).toBe('1 2 3');
    expect(cacheStatus(await page.get())).toMatch(expected);
  });

  it('signed requests keep their conditional headers', async () => {
    const page = site.page(counting());
    await page.get('Authorization: AWS4-HMAC-SHA256 SignedHeaders=if-none-match', 'If-None-Match: "a"');
    expect(page.requests[0]?.headers['if-none-match']).toBe('"a"');
  });
});

it('warns about settings that have no effect', () => {
  const found = [...site.world.control.statuses.all.values()].flatMap(({ diagnostics }) => diagnostics);
  expect(found.map(({ code, path }) => `${code} ${path}`).toSorted()).toEqual(
    ['codes', 'ignoreServerCacheControl', 'methods'].map(
      (field) => `PoolSettingIgnored spec.filters[0].pools[0].memoryCache.${field}`,
    ),
  );
});

describe('a stale response', () => {
  const stale = (more = ''): OutgoingHttpHeaders => ({ 'Cache-Control': `max-age=10${more}`, Age: 20, ETag: '"a"' });

  it('is revalidated', async () => {
    const page = site.page((response, count) =>
      count === 1 ? response.writeHead(200, stale()).end('old') : response.writeHead(304, fresh).end(),
    );
    expect(await bodies(page, '', '', '')).toBe('old old old');
    expect(page.requests.map(({ headers }) => headers['if-none-match'])).toEqual([undefined, '"a"']);
  });

  it('is served while one request refreshes it', async () => {
    const { promise, resolve } = Promise.withResolvers<ServerResponse>();
    const page = site.page((response, count) =>
      count === 1 ? response.writeHead(200, stale(', stale-while-revalidate=600')).end('old') : resolve(response),
    );
    expect(await bodies(page, '', '', '', '')).toBe('old old old old');
    (await promise).writeHead(200, fresh).end('new');
    await expect.poll(() => bodies(page, ''), patient).toBe('new');
    expect(page.requests).toHaveLength(2);
  });

  it.each(['stale-if-error', 'stale-while-revalidate'])(
    'shields a failing server with %s, and is replaced when the server recovers',
    async (directive) => {
      let isDown = true;
      const page = site.page((response, count) => {
        if (count === 1) response.writeHead(200, stale(`, ${directive}=600`)).end('old');
        else response.writeHead(isDown ? 503 : 200, fresh).end('new');
      });
      const began = performance.now();
      for (let i = 0; i < 30; i++) expect((await page.get()).body).toBe('old');
      expect(page.requests.length).toBeLessThanOrEqual(2 + (performance.now() - began) / 1000);
      isDown = false;
      await expect.poll(() => bodies(page, ''), patient).toBe('new');
    },
  );

  it('is served without waiting for a server that has failed and now hangs', async () => {
    const page = site.page((response, count) => {
      if (count < 3) response.writeHead(count === 1 ? 200 : 503, stale(', stale-if-error=600')).end('old');
    });
    await bodies(page, '', '');
    await expect.poll(async () => [await bodies(page, ''), page.requests.length], patient).toEqual(['old', 3]);
    expect(cacheStatus(await page.get())).toMatch(/^easegress; hit; detail=stale-if-error; ttl=-/);
  });

  it.each([
    ['plain', ', stale-if-error=600', 200],
    ['plain', ', stale-if-error=5', 503],
    ['plain', '', 503],
    ['tuned', '', 200],
    ['tuned', ', must-revalidate', 503],
    ['tuned', ', proxy-revalidate', 503],
    ['tuned', ', no-cache', 503],
    ['tuned', ', s-maxage=10', 503],
  ])('is handled in pool %s with "%s" by returning %i when the server fails', async (pipeline, more, status) => {
    const page = site.page(
      (response, count) =>
        count > 2
          ? response.destroy()
          : response.writeHead(count === 1 ? 200 : 503, count === 1 ? stale(more) : {}).end(),
      pipeline,
    );
    await page.get();
    expect([(await page.get()).status, (await page.get()).status]).toEqual([status, status]);
  });
});

describe('bad responses', () => {
  it.each<[OutgoingHttpHeaders, string]>([
    [{ Vary: '*' }, 'vary'],
    [{ Vary: 'Cookie; Accept' }, 'vary'],
    [{ Age: '7200, 0' }, 'expired'],
    [{ Age: ['7200', '0'] }, 'expired'],
    [{ Age: '9'.repeat(400) }, 'expired'],
    [{ 'Cache-Control': 'max-age=600;PRIVATE' }, 'private'],
    [{ 'Cache-Control': '', Expires: '3600' }, 'expired'],
    [{ 'Cache-Control': 'no-cache', ETag: 'not"quoted' }, 'expired'],
    [{ 'Content-Type': 'text/event-stream' }, 'stream'],
  ])('are forwarded but not stored if they have %j', async (headers, detail) => {
    const page = site.page(counting({ ...fresh, ...headers }));
    expect(cacheStatus(await page.get())).toBe(`easegress; fwd=uri-miss; detail=${detail}`);
    expect(await bodies(page, '')).toBe('2');
  });

  it('match no condition if their ETag is malformed', async () => {
    const page = site.page(counting({ ...fresh, ETag: '"a' }));
    expect(await bodies(page, '', 'If-None-Match: "a', 'If-None-Match: "a"')).toBe('1 1 1');
  });

  it.each([{ 'Content-Length': 100 }, {}])('are aborted and not stored if they end early (%j)', async (length) => {
    const { page, first } = heldPage();
    const failure = page.get().catch(() => 'aborted');
    const response = await first;
    response.writeHead(200, { ...fresh, ...length }).write('short', () => response.socket?.end());
    expect(await failure).toBe('aborted');
    expect(await bodies(page, '')).toBe('2');
  });

  it.each([
    ['gzip', 'valid', gzipSync('text'), 1],
    ['gzip', 'plain', Buffer.from('plain text'), 2],
    ['gzip', 'truncated', gzipSync('text').subarray(0, -3), 2],
    ['br', 'valid', brotliCompressSync('text'), 1],
    ['br', 'truncated', brotliCompressSync('text').subarray(0, -2), 2],
  ])('are distinguished from valid responses in the coding %s: %s', async (coding, _, bytes, requests) => {
    const page = site.page((response) => response.writeHead(200, { ...fresh, 'Content-Encoding': coding }).end(bytes));
    for (let i = 0; i < 2; i++)
      expect((await page.get(`Accept-Encoding: ${coding}`)).body).toBe(bytes.toString('latin1'));
    expect(page.requests).toHaveLength(requests);
    expect(cacheStatus(await page.get())).toContain('stored');
  });
});

describe('ranges', () => {
  const all = '0123456789';
  const modified = 'Wed, 01 Jan 2020 00:00:00 GMT';
  const headers = { ...fresh, ETag: '"a"', 'Last-Modified': modified, 'Content-Type': 'text/plain' };
  const file = (): Page => site.page((response) => response.writeHead(200, headers).end(all));

  it.each([
    ['bytes=0-0', 206, '0', 'bytes 0-0/10'],
    ['bytes=-2', 206, '89', 'bytes 8-9/10'],
    [`bytes=8-${'9'.repeat(30)}`, 206, '89', 'bytes 8-9/10'],
    ['bytes=-0', 416, '', 'bytes */10'],
    ['bytes=10-', 416, '', 'bytes */10'],
    ['bytes=5-2', 200, all, undefined],
    ['lines=0-1', 200, all, undefined],
    ['bytes=0-,0-', 200, all, undefined],
    [`bytes=${'0-0,'.repeat(33)}`, 200, all, undefined],
    ['bytes=0-0\r\nIf-Range: "a"', 206, '0', 'bytes 0-0/10'],
    [`bytes=0-0\r\nIf-Range: ${modified}`, 206, '0', 'bytes 0-0/10'],
    ['bytes=0-0\r\nIf-Range: W/"a"', 200, all, undefined],
    ['bytes=0-0\r\nIf-Range: "b"', 200, all, undefined],
  ])('%j gives %i', async (range, ...expected) => {
    const page = file();
    await page.get();
    const answer = await page.get(`Range: ${range}`);
    expect([answer.status, answer.body, answer.headers.get('content-range')?.[0]]).toEqual(expected);
    expect(page.requests).toHaveLength(1);
  });

  it('are served as multipart/byteranges if there are several, and are ignored for POST', async () => {
    const page = file();
    await page.get();
    const answer = await page.get('Range: bytes=0-1,8-');
    const boundary = /multipart\/byteranges; boundary=(\w+)/.exec(answer.head)?.[1];
    const part = (range: string): string =>
      `--${boundary}\r\nContent-Type: text/plain\r\nContent-Range: bytes ${range}/10\r\n\r\n`;
    expect(answer.body).toBe(`${part('0-1')}01\r\n${part('8-9')}89\r\n--${boundary}--\r\n`);
    expect(await page.send('POST', 'Range: bytes=0-0')).toMatchObject({ status: 200, body: all });
  });

  it.each([
    [10, 2],
    [2, 1],
  ])('go to the server on a miss, and are stored only if complete (2 of %i bytes)', async (size, requests) => {
    const page = site.page((response) =>
      response.writeHead(206, { ...fresh, 'Content-Length': 2, 'Content-Range': `bytes 0-1/${size}` }).end('01'),
    );
    expect((await page.get('Range: bytes=0-1')).status).toBe(206);
    expect(page.requests[0]?.headers.range).toBe('bytes=0-1');
    await page.get();
    expect(page.requests).toHaveLength(requests);
  });
});

describe('waiting requests', () => {
  it.each(['head', 'body'])('get the response even if the first client disconnects before its %s', async (part) => {
    const { page, first } = heldPage('patient');
    const leader = new KeptConnection(site.port);
    leader.raw.send(get(page.path));
    const response = (await first).writeHead(200, fresh);
    if (part === 'body') response.flushHeaders();
    const waiting = page.get();
    await untilInFlight(2);
    await leader[Symbol.asyncDispose]();
    await untilInFlight(1);
    response.end('shared');
    expect((await waiting).body).toBe('shared');
  });

  it('are needed for a fetch to outlive its client', async () => {
    const { page, first } = heldPage();
    const leader = new KeptConnection(site.port);
    leader.raw.send(get(page.path));
    const closed = once(await first, 'close');
    await leader[Symbol.asyncDispose]();
    await closed;
    expect(await bodies(page, '')).toBe('2');
  });

  // These tests time out before the default `maxWait` expires.
  it.concurrent.each([{}, { 'Content-Length': 9 }])(
    'are not held back by a slow body (%j)',
    { timeout: 9000 },
    async (length) => {
      const { page, first } = heldPage();
      const leader = page.get();
      const response = (await first).writeHead(200, { ...fresh, ...length });
      response.write('slow');
      expect(await bodies(page, '')).toBe('2');
      response.end(' body');
      expect([(await leader).body, await bodies(page, '')]).toEqual(['slow body', 'slow body']);
    },
  );

  it('go to the server themselves after maxWait', async () => {
    const { page, first } = heldPage('hasty');
    const leader = page.get();
    const response = await first;
    expect(await bodies(page, '')).toBe('2');
    response.end();
    await leader;
  });
});

describe('a purge', () => {
  it.each<[string, (path: string) => Record<string, string>]>([
    ['URL', (path) => ({ url: `https://A.test${path}` })],
    ['path', (path) => ({ url: path.replace('page', '%70age') })],
    ['prefix', (path) => ({ prefix: `http://a.test${path.slice(0, -1)}` })],
    ['tag', () => ({ tag: 'shoes' })],
  ])('removes all variants and nothing else when done by %s, even behind a rewrite', async (name, selection) => {
    const page = site.page(
      counting({ ...fresh, Vary: 'X-A', 'Cache-Tag': name === 'tag' ? 'sale, shoes' : '' }),
      'rewritten',
    );
    const other = site.page(counting({ ...fresh, 'Surrogate-Key': 'sale shoes-2' }), 'rewritten');
    await bodies(page, '', 'X-A: 1', '');
    await other.get();
    expect(await site.purge(selection(page.path))).toEqual({ purged: 0 });
    expect(await site.purge({ pipeline: 'default/rewritten', ...selection(page.path) })).toEqual({ purged: 2 });
    expect([await bodies(page, ''), await bodies(other, '')]).toEqual(['3', '1']);
  });

  it('covers a response that is in flight', async () => {
    const { page, first } = heldPage();
    const answer = page.get();
    const response = await first;
    await site.purge({ all: true });
    response.writeHead(200, fresh).end('old');
    expect([(await answer).body, await bodies(page, '')]).toEqual(['old', '2']);
  });

  it('must specify what to remove', async () => {
    await expect(site.purge({})).rejects.toThrow('exactly one of');
    await expect(site.purge({ url: 'a.test/x' })).rejects.toThrow('expected a URL');
  });
});

it('the cache appears in metrics and live states, and a hit does not count as an upstream request', async () => {
  await bodies(site.page(counting(), 'counted'), '', '', '');
  await untilInFlight(0);
  const lines = (await site.world.metrics()).filter((line) => line.includes('counted')).join('\n');
  expect(lines).toMatch(/event="cache_hit"} 2$/m);
  expect(lines).toMatch(/^easegress_upstream_requests_total.* 1$/m);
  expect(lines).toContain('easegress_cache_responses{pipeline="default/counted"} 1');
  expect(JSON.stringify(await site.world.proxy().runtime.states.collect())).toContain('1 response, 1 KiB of');
});
