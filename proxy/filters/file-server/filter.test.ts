import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  realpathSync,
  renameSync,
  rmSync,
  symlinkSync,
  utimesSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { gunzipSync, gzipSync } from 'node:zlib';
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest';
import type { z } from 'zod';
import { readWhole } from '#proxy/protocols/exchange/body.ts';
import { noBody } from '#proxy/protocols/exchange/body-relay.ts';
import { HeaderList } from '#proxy/protocols/exchange/headers.ts';
import { FilterBench } from '#test/support/harness/filter-run.ts';
import { TestDeps } from '#test/support/harness/pipeline-deps.ts';
import { fileServer } from './filter.ts';

const folder = realpathSync(mkdtempSync(path.join(tmpdir(), 'easegress-files-')));
const root = path.join(folder, 'site');
const digits = '0123456789';
/** Too large for the memory cache. */
const large = Buffer.from(Array.from({ length: 50_000 }, (_, line) => `line ${line}\n`).join(''));

function put(name: string, content: string | Buffer, time = 1_700_000_000): void {
  const file = path.join(root, name);
  mkdirSync(path.dirname(file), { recursive: true });
  writeFileSync(file, content);
  utimesSync(file, time, time);
}

beforeAll(() => {
  put('index.html', '<h1>Home</h1>');
  put('digits.txt', digits);
  put('large.txt', large);
  put('empty.css', '');
  put('docs/index.txt', 'Docs');
  put('docs/a b/größe 🙂.json', '{}');
  put('app.js', 'let a = 1;'.repeat(100));
  put('app.js.gz', gzipSync('let a = 1;'.repeat(100)));
  put('app.js.zst', 'zstd');
  put('.env', 'secret');
  put('.git/config', 'secret');
  put('.well-known/security.txt', 'Contact: a@b.test');
  put('private/list.txt', 'secret');
  writeFileSync(path.join(folder, 'outside.txt'), 'secret');
  symlinkSync(path.join(folder, 'outside.txt'), path.join(root, 'link.txt'));
  symlinkSync(folder, path.join(root, 'up'));
  symlinkSync('digits.txt', path.join(root, 'same.txt'));
  symlinkSync(root, path.join(folder, 'current'));
});

afterAll(() => rmSync(folder, { recursive: true }));

interface Answer {
  readonly status: number;
  readonly headers: HeaderList;
  readonly body: Buffer;
  readonly text: string;
  readonly result: string | null;
  readonly reason: string;
}

const soon = { interval: 1, timeout: 30_000 };

type Spec = Partial<z.input<typeof fileServer.schema.spec>>;

/** Sends each request twice, because the second response may come from memory. */
function server(spec: Spec = {}, deps = new TestDeps(fileServer)) {
  const bench = new FilterBench(fileServer, { root, ...spec }, deps);
  const ask = async (target: string, headers: Record<string, string> = {}, method = 'GET'): Promise<Answer> => {
    const run = bench.send(target, { method, headers: HeaderList.of(...Object.entries(headers)) });
    await vi.waitFor(() => expect(run.end).not.toBeNull(), soon);
    const { response } = run;
    if (response === null) throw new Error('no response');
    const length = response.body?.length ?? 0;
    const body = await new Promise<Buffer>((resolve, reject) => {
      if (response.body === null) return resolve(Buffer.alloc(0));
      readWhole(response.body, 10_000_000, (error, data) => (error === null ? resolve(data) : reject(error)));
    });
    expect(body.length).toBe(length);
    const { status, headers: sent } = response;
    const reason = run.ctx.failure?.message ?? '';
    return { status, headers: sent, body, text: body.toString(), result: run.result, reason };
  };
  return async (...question: Parameters<typeof ask>): Promise<Answer> => {
    const first = await ask(...question);
    const second = await ask(...question);
    const comparable = ({ status, headers, text, result }: Answer): unknown => {
      const boundary = /boundary=(\w+)/.exec(headers.get('content-type') ?? '')?.[1] ?? 'none';
      return [status, result, ...[headers.values.join('\n'), text].map((part) => part.replaceAll(boundary, 'B'))];
    };
    expect(comparable(second)).toEqual(comparable(first));
    return second;
  };
}

describe('FileServer', () => {
  it.each([
    ['/', '<h1>Home</h1>', 'text/html; charset=utf-8'],
    ['/?a=/../b', '<h1>Home</h1>', 'text/html; charset=utf-8'],
    ['/digits.txt', digits, 'text/plain; charset=utf-8'],
    ['/empty.css', '', 'text/css; charset=utf-8'],
    ['/docs/', 'Docs', 'text/plain; charset=utf-8'],
    ['/docs/a%20b/gr%C3%B6%C3%9Fe%20%F0%9F%99%82.json', '{}', 'application/json'],
    ['/same.txt', digits, 'text/plain; charset=utf-8'],
    ['/.well-known/security.txt', 'Contact: a@b.test', 'text/plain; charset=utf-8'],
    ['/large.txt', large.toString(), 'text/plain; charset=utf-8'],
  ])('serves %s', async (target, text, type) => {
    const answer = await server()(target);
    expect([answer.status, answer.result, answer.text === text]).toEqual([200, '', true]);
    expect(answer.headers.get('content-type')).toBe(type);
    expect(answer.headers.get('last-modified')).toBe('Tue, 14 Nov 2023 22:13:20 GMT');
    expect(answer.headers.get('accept-ranges')).toBe('bytes');
  });

  it('answers HEAD with the length and no body', async () => {
    const ask = server();
    for (const [target, length] of [
      ['/digits.txt', 10],
      ['/large.txt', large.length],
    ] as const) {
      const answer = await ask(target, {}, 'HEAD');
      expect([answer.status, answer.headers.get('content-length'), answer.text]).toEqual([200, String(length), '']);
    }
  });

  it.each([
    ['/missing', 404, 'file not found'],
    ['/digits.txt/', 404, 'file not found'],
    ['/digits.txt/x', 404, 'file not found'],
    [`/${'x'.repeat(300)}`, 404, 'file not found'],
    ['/../outside.txt', 400, 'bad request'],
    ['/%2e%2e/outside.txt', 400, 'bad request'],
    ['/docs%2f..%2f..%2foutside.txt', 400, 'bad request'],
    ['/./private/list.txt', 400, 'bad request'],
    ['//private/list.txt', 400, 'bad request'],
    ['/digits.txt%00.html', 400, 'bad request'],
    ['/link.txt', 403, 'access denied'],
    ['/up/outside.txt', 403, 'access denied'],
    ['/.env', 403, 'access denied'],
    ['/.git/config', 403, 'access denied'],
    ['/.git/missing', 403, 'access denied'],
    ['/docs/.well-known/x', 403, 'access denied'],
    ['/private/list.txt', 403, 'access denied'],
  ])('refuses %s', async (target, status, text) => {
    const answer = await server({ hidden: ['/private'] })(target);
    expect([answer.status, answer.text, answer.result]).toEqual([status, text, 'clientError']);
    expect(answer.reason).toMatch(/^filter it: /);
  });

  it.each([
    ['/private', 'PRIVATE', 'private', '/list.txt'],
    ['*.txt', 'private/list.TxT', 'list.txt', ''],
    ['list.*', 'private/LIST.txt', 'list.txt', ''],
  ])('hides %s as %s where the file system ignores case', async (glob, alias, target, rest) => {
    // On a case-sensitive file system, a symbolic link simulates the other spelling.
    if (!existsSync(path.join(root, alias))) symlinkSync(target, path.join(root, alias));
    expect((await server({})(`/${alias}${rest}`)).status).toBe(200);
    expect((await server({ hidden: [glob] })(`/${alias}${rest}`)).status).toBe(403);
  });

  it('hides only the stated spelling where the file system tells cases apart', async () => {
    writeFileSync(path.join(root, 'Notes.MD'), '');
    const status = existsSync(path.join(root, 'notes.md')) ? 403 : 200;
    expect((await server({ hidden: ['*.md'] })('/Notes.MD')).status).toBe(status);
  });

  it('serves dotfiles if configured to', async () => {
    expect((await server({ dotfiles: true })('/.env')).text).toBe('secret');
  });

  it.each(['*.txt', 'private', '/private/*.txt', '/private/', path.join(root, 'private')])('hides %s', async (glob) => {
    expect((await server({ hidden: [glob] })('/private/list.txt')).status).toBe(403);
  });

  it('redirects a request for a folder that lacks the trailing slash', async () => {
    const answer = await server()('/docs');
    expect([answer.status, answer.headers.get('location'), answer.result]).toEqual([301, './docs/', '']);
    expect((await server()('/docs?page=2')).headers.get('location')).toBe('./docs/?page=2');
  });

  it('refuses other methods', async () => {
    const answer = await server()('/digits.txt', {}, 'POST');
    expect([answer.status, answer.headers.get('allow'), answer.result]).toEqual([405, 'GET, HEAD', 'clientError']);
  });

  describe('with tryFiles', () => {
    it.each([
      ['/digits.txt', 200, digits],
      ['/users/5', 200, '<h1>Home</h1>'],
      ['/docs', 301, ''],
      ['/docs/', 200, 'Docs'],
      ['/private', 200, '<h1>Home</h1>'],
      ['/.env', 403, 'access denied'],
    ])('answers %s with %i', async (target, status, text) => {
      const answer = await server({ tryFiles: ['{path}', '{path}/', '/index.html'] })(target);
      expect([answer.status, answer.text]).toEqual([status, text]);
    });

    it('gives the page of a single-page application to browsers that navigate, not in place of a script', async () => {
      const ask = server({ tryFiles: ['{path}', '/index.html'] });
      const navigation = { Accept: 'text/html,*/*;q=0.8' };
      expect((await ask('/files/old.js', navigation)).text).toBe('<h1>Home</h1>');
      for (const target of ['/files/old.js', '/old.css?v=2', '/OLD.WOFF2']) {
        const { status, headers } = await ask(target, { Accept: '*/*' });
        expect([status, headers.get('vary')]).toEqual([404, 'Accept']);
      }
      for (const target of ['/app.js', '/users/ada.lovelace']) expect((await ask(target)).status).toBe(200);
      expect((await server({ tryFiles: ['{path}', '/app.js'] })('/old.js')).status).toBe(200);
    });

    it('makes browsers revalidate that page, unless `cache` says otherwise', async () => {
      const tryFiles = ['{path}', '/index.html'];
      const policyOf = async (spec: Spec, target: string) => (await server(spec)(target)).headers.get('cache-control');
      for (const target of ['/', '/users/5']) expect(await policyOf({ tryFiles }, target)).toBe('no-cache');
      expect(await policyOf({ tryFiles }, '/app.js')).toBeUndefined();
      expect(await policyOf({}, '/')).toBeUndefined();
      const cache = { cacheFileExtensionFilters: [{ pattern: ['*.html'] }] };
      expect(await policyOf({ tryFiles, cache }, '/')).toBe('public, max-age=3600');
    });

    it('skips hidden names that the client has not asked for', async () => {
      const ask = server({ tryFiles: ['{path}.html', '{path}/', '=404'], hidden: ['*.txt'] });
      const statuses = [];
      for (const target of ['/', '/docs/', '/missing', '/digits.txt']) statuses.push((await ask(target)).status);
      expect(statuses).toEqual([200, 404, 404, 403]);
    });

    it('serves an index that an entry names without a redirect', async () => {
      expect((await server({ tryFiles: ['{path}/index.txt'] })('/docs')).text).toBe('Docs');
    });

    it('responds with the configured fallback if no file exists', async () => {
      const answer = await server({ tryFiles: ['{path}', '=410 It is gone.'] })('/missing');
      expect([answer.status, answer.text, answer.result]).toEqual([410, 'It is gone.', 'clientError']);
    });
  });

  it('rewrites the path, but not to a location outside the root', async () => {
    const ask = server({ rewrite: '^/v1/(.*)$ /$1' });
    expect((await ask('/v1/digits.txt')).text).toBe(digits);
    expect((await server({ rewrite: '^/up/(.*)$ /../$1' })('/up/outside.txt')).status).toBe(400);
  });

  describe('with conditional requests', () => {
    it('answers 304 to clients that have the file', async () => {
      const ask = server();
      for (const target of ['/digits.txt', '/large.txt']) {
        const { headers } = await ask(target);
        const etag = headers.get('etag') ?? '';
        expect(etag).toMatch(/^"[\w-]+"$/);
        for (const [name, value] of [
          ['If-None-Match', etag],
          ['If-None-Match', `"x", W/${etag}`],
          ['If-None-Match', '*'],
          ['If-Modified-Since', 'Tue, 14 Nov 2023 22:13:20 GMT'],
        ] as const) {
          const answer = await ask(target, { [name]: value });
          expect([answer.status, answer.headers.get('etag'), answer.text, answer.result]).toEqual([304, etag, '', '']);
        }
      }
    });

    it.each<[Record<string, string>, number]>([
      [{ 'If-None-Match': '"x"', 'If-Modified-Since': 'Tue, 14 Nov 2023 22:13:20 GMT' }, 200],
      [{ 'If-Modified-Since': 'Tue, 14 Nov 2023 22:13:19 GMT' }, 200],
      [{ 'If-Modified-Since': 'yesterday' }, 200],
      [{ 'If-Match': '*' }, 200],
      [{ 'If-Match': '"x"' }, 412],
      [{ 'If-Unmodified-Since': 'Tue, 14 Nov 2023 22:13:20 GMT' }, 200],
      [{ 'If-Unmodified-Since': 'Tue, 14 Nov 2023 22:13:19 GMT' }, 412],
    ])('answers %j with %i', async (headers, status) => {
      expect((await server()('/digits.txt', headers)).status).toBe(status);
    });
  });

  describe('with ranges', () => {
    it.each([
      ['bytes=0-0', 206, '0', 'bytes 0-0/10'],
      ['bytes=2-4', 206, '234', 'bytes 2-4/10'],
      ['bytes=7-', 206, '789', 'bytes 7-9/10'],
      ['bytes=7-100', 206, '789', 'bytes 7-9/10'],
      ['bytes=-3', 206, '789', 'bytes 7-9/10'],
      ['bytes=-30', 206, digits, 'bytes 0-9/10'],
      ['bytes=5-2', 200, digits, undefined],
      ['bytes=x', 200, digits, undefined],
      ['lines=1-2', 200, digits, undefined],
      ['bytes=0-,0-,0-', 200, digits, undefined],
      ['bytes=10-', 416, '', 'bytes */10'],
      ['bytes=-0', 416, '', 'bytes */10'],
    ])('answers %s with %i', async (range, status, text, contentRange) => {
      const answer = await server()('/digits.txt', { Range: range });
      expect([answer.status, answer.text, answer.headers.get('content-range')]).toEqual([status, text, contentRange]);
    });

    it.each([
      ['/digits.txt', digits],
      ['/large.txt', large.toString()],
    ])('sends several ranges of %s as multipart/byteranges', async (target, text) => {
      const { headers, text: sent, status } = await server()(target, { Range: 'bytes=1-2, -2' });
      const [, boundary = ''] = /^multipart\/byteranges; boundary=(\w+)$/.exec(headers.get('content-type') ?? '') ?? [];
      const size = text.length;
      const part = (range: string, data: string): string =>
        `--${boundary}\r\nContent-Type: text/plain; charset=utf-8\r\nContent-Range: bytes ${range}/${size}\r\n\r\n${data}\r\n`;
      const last = part(`${size - 2}-${size - 1}`, text.slice(-2));
      expect([status, sent]).toEqual([206, `${part('1-2', text.slice(1, 3))}${last}--${boundary}--\r\n`]);
    });

    it('serves the whole file if it does not match If-Range', async () => {
      const ask = server();
      const etag = (await ask('/digits.txt')).headers.get('etag') ?? '';
      const statuses = [];
      for (const condition of [
        etag,
        `W/${etag}`,
        '"x"',
        'Tue, 14 Nov 2023 22:13:20 GMT',
        'Tue, 14 Nov 2023 22:13:21 GMT',
      ]) {
        statuses.push((await ask('/digits.txt', { Range: 'bytes=1-2', 'If-Range': condition })).status);
      }
      expect(statuses).toEqual([206, 200, 200, 206, 200]);
    });

    it('ignores them for HEAD', async () => {
      const answer = await server()('/digits.txt', { Range: 'bytes=1-2' }, 'HEAD');
      expect([answer.status, answer.headers.get('content-length')]).toEqual([200, '10']);
    });
  });

  it.each([
    ['a small file', 1000, {}, true],
    ['a file that is read from disk', 500_000, {}, true],
    ['a file that would fill the memory', 500_000, { cache: { bufferPoolSize: 600_000 } }, false],
  ])('compresses %s once for each version, if it may keep the copy', async (_, size, spec, isKept) => {
    const deps = new TestDeps(fileServer);
    const bench = new FilterBench(fileServer, { root, compress: 'gzip', ...spec }, deps);
    const bodyOf = async () => {
      const run = bench.send('/bundle.js', { headers: HeaderList.of(['Accept-Encoding', 'gzip']) });
      await vi.waitFor(() => expect(run.end).not.toBeNull(), soon);
      return run.response?.body ?? noBody;
    };
    /** A stream that is still being compressed has no length. */
    const ask = async () => {
      const body = await bodyOf();
      const data = await new Promise<Buffer>((resolve, reject) =>
        readWhole(body, size, (error, whole) => (error === null ? resolve(whole) : reject(error))),
      );
      return { isCopy: body.length !== -1, text: gunzipSync(data).toString() };
    };
    for (const letter of ['a', 'b']) {
      const text = letter.repeat(size);
      put('next.js', text);
      renameSync(path.join(root, 'next.js'), path.join(root, 'bundle.js'));
      deps.clock.advance(201);
      // Clients that leave must neither cause a partial copy nor block later recordings. A small file is done at once.
      for (let left = 0; size > 1000 && left < 5; left++) {
        const body = await bodyOf();
        body.start({ chunk() {}, end() {}, error() {} });
        body.cancel(null);
      }
      expect([await ask(), await ask()]).toEqual([
        { isCopy: false, text },
        { isCopy: isKept, text },
      ]);
    }
  });

  it('prefers a compressed file that the client accepts', async () => {
    const ask = server({ precompressed: 'br gzip' });
    const packed = await ask('/app.js', { 'Accept-Encoding': 'br;q=0.9, gzip' });
    expect(gunzipSync(packed.body).toString()).toBe('let a = 1;'.repeat(100));
    const named = (name: string): string | undefined => packed.headers.get(name);
    expect([named('content-encoding'), named('vary')]).toEqual(['gzip', 'Accept-Encoding']);
    expect(named('content-type')).toBe('text/javascript; charset=utf-8');
    for (const accepted of [{}, { 'Accept-Encoding': 'gzip;q=0, br' }]) {
      const plain = await ask('/app.js', accepted);
      expect([plain.text.length, plain.headers.get('content-encoding')]).toEqual([1000, undefined]);
      expect(plain.headers.get('etag')).not.toBe(named('etag'));
    }
  });

  it.each([
    ['gzip, zstd', 'zstd'],
    ['gzip, zstd;q=0.5', 'gzip'],
    ['br, zstd;q=0.2, GZIP;q=0.5', 'gzip'],
    ['identity, gzip;q=0.5', undefined],
    ['', undefined],
  ])('given Accept-Encoding %j, chooses the coding %s', async (accepted, coding) => {
    const { headers } = await server({ precompressed: 'br zstd gzip' })('/app.js', { 'Accept-Encoding': accepted });
    expect(headers.get('content-encoding')).toBe(coding);
  });

  it.each([
    [10, 1_700_000_000],
    [300_000, 1_700_000_000],
    [9_000_000, 1_700_000_000],
    [9_000_000, 1],
  ])('notices a release that keeps the size %i and the time %i of a file', async (size, time) => {
    const deps = new TestDeps(fileServer);
    const ask = server({}, deps);
    const release = (text: string): void => {
      const data = Buffer.alloc(size);
      data.write(text, time === 1 ? size / 2 : size - text.length);
      put('next.bin', data, time);
      renameSync(path.join(root, 'next.bin'), path.join(root, 'release.bin'));
      deps.clock.advance(201);
    };
    const etag = async () => (await ask('/release.bin', {}, 'HEAD')).headers.get('etag');
    release('old');
    const old = await etag();
    release('new');
    const current = await etag();
    expect(current).not.toBe(old);
    // As on another replica.
    release('new');
    expect((await etag()) === current).toBe(time !== 1);
  });

  it('neither sends nor compares the timestamp that a reproducible build gave a file', async () => {
    put('built.txt', 'built', 1);
    const { status, headers } = await server()('/built.txt', { 'If-Modified-Since': 'Thu, 01 Jan 1970 00:00:01 GMT' });
    expect([status, headers.has('last-modified')]).toEqual([200, false]);
  });

  it('compresses text for clients that accept it', async () => {
    const ask = server({ compress: 'gzip' });
    const bench = new FilterBench(fileServer, { root, compress: 'gzip' });
    const run = bench.send('/app.js', { headers: HeaderList.of(['Accept-Encoding', 'gzip']) });
    await vi.waitFor(() => expect(run.end).toBe('passed'), soon);
    expect(run.response?.headers.get('content-encoding')).toBe('gzip');
    expect(run.response?.headers.get('etag')).toMatch(/^W\//);
    const plain = await ask('/app.js');
    expect([plain.text.length, plain.headers.get('vary')]).toEqual([1000, 'Accept-Encoding']);
  });

  it('tells clients how long they may keep a file', async () => {
    const filters = [{ pattern: ['*.css', '*.js'], etagMaxAge: 60 }, { pattern: [`${root}/docs/*`] }];
    const ask = server({ cache: { cacheFileExtensionFilters: filters } });
    const ages = [];
    for (const target of ['/app.js', '/docs/', '/']) ages.push((await ask(target)).headers.get('cache-control'));
    expect(ages).toEqual(['public, max-age=60', 'public, max-age=3600', undefined]);
  });

  it('serves a changed file a fifth of a second later, and keeps its cache within the limit', async () => {
    const deps = new TestDeps(fileServer);
    const ask = server({ cache: { bufferPoolSize: 3000 } }, deps);
    put('news.txt', 'old');
    expect((await ask('/news.txt')).text).toBe('old');
    put('news.txt', 'newer');
    expect((await ask('/news.txt')).text).toBe('old');
    deps.clock.advance(201);
    expect((await ask('/news.txt')).text).toBe('newer');
    // These two files evict it from the cache.
    await ask('/digits.txt');
    await ask('/');
    put('news.txt', 'newest');
    expect((await ask('/news.txt')).text).toBe('newest');
  });

  it('follows a root that is a link, and reports a missing root', async () => {
    expect((await server({ root: path.join(folder, 'current') })('/digits.txt')).text).toBe(digits);
    const deps = new TestDeps(fileServer);
    const warnings: string[] = [];
    deps.warn = (fields) => warnings.push(String(fields['reason']));
    const answer = await server({ root: path.join(folder, 'none') }, deps)('/digits.txt');
    expect(warnings).toEqual([expect.stringContaining('none cannot be read (ENOENT)')]);
    expect([answer.status, answer.result]).toEqual([500, 'serverError']);
    expect(answer.reason).toContain(`the folder ${path.join(folder, 'none')} cannot be read (ENOENT)`);
  });

  it('serves only folders that the process allows', async () => {
    const only = (fileRoots: string[]): TestDeps => Object.assign(new TestDeps(fileServer), { fileRoots });
    expect((await server({}, only([folder]))('/digits.txt')).status).toBe(200);
    expect(() => server({}, only([path.join(folder, 'sit')]))).toThrow(
      /`root`: the folder .* may not be served; use one below/,
    );
    expect(() => server({}, only([]))).toThrow(/--file-roots/);
    // A path that looks allowed leads outside.
    const answer = await server({ root: path.join(root, 'up') }, only([root]))('/outside.txt');
    expect([answer.status, answer.result]).toEqual([500, 'serverError']);
  });

  it.each<Spec>([
    { root: '' },
    { hidden: ['[a'] },
    { index: ['../x'] },
    { tryFiles: ['=abc'] },
    { rewrite: '( /x' },
    { precompressed: 'lzma' },
  ])('refuses %j', (spec) => {
    expect(fileServer.schema.spec.safeParse({ root, ...spec }).success).toBe(false);
  });
});
