import { readFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { gzipSync } from 'node:zlib';
import { describe, expect, it, vi } from 'vitest';
import { Outbound } from '#proxy/common/process/outbound.ts';
import { FilterBench, type FilterRun } from '#test/support/harness/filter-run.ts';
import { TestDeps } from '#test/support/harness/pipeline-deps.ts';
import {
  assemble,
  call,
  type Code,
  drop,
  float,
  forever,
  grow,
  has,
  raw,
  returns,
  trap,
  value,
  wasmModule,
  when,
} from '#test/support/fixtures/wasm-modules.ts';
import { BufferBody } from '#proxy/protocols/exchange/body.ts';
import { HeaderList } from '#proxy/protocols/exchange/headers.ts';
import type { PipelineRequest } from '#proxy/pipeline/filter.ts';
import { maxWholeBody } from '#proxy/pipeline/bodies/whole-body.ts';
import { sha256Hex } from '#proxy/common/primitives/crypto/digest.ts';
import { serversIn } from '#proxy/common/primitives/net/server-text.ts';
import { allowAll } from '#proxy/common/primitives/net/connect-policy.ts';
import { listen } from '#test/support/ports.ts';
import { wasmHost } from './filter.ts';
import { wasmHostSchema } from './schema.ts';

const specOf = (module: Buffer, more: object = {}) => ({ code: module.toString('base64'), ...more });
const benchOf = (...run: readonly Code[]): Promise<FilterBench> =>
  FilterBench.prepared(wasmHost, specOf(wasmModule(...run)));
const outcome = ({ result, response }: FilterRun): string => `${result} ${response?.status}`;
const reasonOf = ({ ctx }: FilterRun): string => ctx.failure?.message ?? '';
const linesOf = (headers: HeaderList | undefined): string[] =>
  headers?.names.map((name, i) => `${name}: ${headers.values[i]}`) ?? [];
/** A string is read as data with a trailing 0. */
const shown = (code: Code): Code => call('host_resp_set_body', code);
const flagged = (): Partial<PipelineRequest> => ({ headers: HeaderList.of(['Flag', 'yes']) });

describe('what a module reads', () => {
  const request = (): Partial<PipelineRequest> => ({
    method: 'PUT',
    version: '2',
    scheme: 'https',
    headers: HeaderList.of(
      ['x-b', 'caf\xc3\xa9'],
      ['Host', 'a.test'],
      ['cookie', 'a=1; b="2"'],
      ['X-B', '2'],
      ['cookie', 'c=x='],
    ),
  });

  it.each([
    [call('host_req_get_real_ip'), '192.0.2.1'],
    [call('host_req_get_scheme'), 'https'],
    [call('host_req_get_proto'), 'HTTP/2.0'],
    [call('host_req_get_method'), 'PUT'],
    [call('host_req_get_host'), 'a.test'],
    [call('host_req_get_path'), '/ü/a/b'],
    [call('host_req_get_escaped_path'), '/%C3%BC/a%2Fb'],
    [call('host_req_get_normalized_path'), '/ü/a/b'],
    [call('host_req_get_sent_target'), '/%C3%BC/a%2Fb?q=%20'],
    [call('host_req_get_query'), 'q=%20'],
    [call('host_req_get_fragment'), ''],
    [call('host_req_get_header', 'X-b'), 'café'],
    [call('host_req_get_header', 'Absent'), ''],
    [call('host_req_get_all_header'), 'Cookie: a=1; b="2"\r\nCookie: c=x=\r\nX-B: café\r\nX-B: 2\r\n'],
    [call('host_req_get_cookie', 'b'), 'b=2'],
    [call('host_req_get_cookie', 'c'), 'c=x='],
    [call('host_req_get_cookie', 'd'), ''],
    [raw(call('host_req_get_all_cookie'), value(4 + 8), 0x6a), 'b=2'],
  ])('is as in Easegress (%#)', async (code, expected) => {
    expect((await benchOf(shown(code))).send('/%C3%BC/a%2Fb?q=%20', request()).text).toBe(`${expected}\0`);
  });

  it.each(['grüß', { valueFrom: { secretKeyRef: { name: 'keys', key: 'a' } } }])(
    'includes its parameter %j',
    async (a) => {
      const deps = new TestDeps(wasmHost);
      deps.values['Secret//keys/a'] = 'grüß\n';
      const second = raw(0x20, 0, value(4 + 6), 0x6a);
      const module = assemble({ init: [call('host_log', 2, second)] });
      const bench = await FilterBench.prepared(wasmHost, specOf(module, { parameters: { a } }), deps);
      expect(bench.deps.logged).toEqual(['warn grüß']);
    },
  );

  it('is not written to the freed memory that `wasm_alloc` of the Rust SDK returns', async () => {
    const freed = 4096;
    const module = assemble({
      alloc: value(freed),
      aliases: ['get_unix_time_in_ms', 'add_tag', 'resp_get_all_header'],
      run: [
        shown(call('host_req_get_path')),
        shown(call('host_req_get_body')),
        when(raw(value(freed), 0x28, 0, 0), trap),
      ],
    });
    const body = 'x'.repeat(200_000);
    const run = (await FilterBench.prepared(wasmHost, specOf(module))).send('/', {
      body: new BufferBody(Buffer.from(body)),
    });
    expect([outcome(run), run.text === body]).toEqual([' 200', true]);
  });

  it('includes both bodies, and the response of an earlier filter', async () => {
    const bench = await benchOf(
      call('host_req_set_header', 'Was', call('host_resp_get_header', 'server')),
      call('host_log', 1, call('host_resp_get_all_header')),
      call('host_resp_set_status_code', raw(call('host_resp_get_status_code'), value(1), 0x6a)),
      call('host_req_get_body'),
      call('host_req_set_body', call('host_resp_get_body')),
      call('host_resp_set_body'),
    );
    const run = bench.send('/', { body: new BufferBody(Buffer.from('question')) }, (ctx) => {
      ctx.response = {
        status: 201,
        reason: '',
        headers: HeaderList.of(['server', 's']),
        body: new BufferBody(Buffer.from('answer')),
      };
    });
    expect([outcome(run), run.text, run.ctx.request?.body?.length, run.ctx.request?.headers.get('was')]).toEqual([
      ' 202',
      'question',
      6,
      's',
    ]);
    expect(bench.deps.logged).toEqual(['info Server: s\r\n']);
  });

  it.each([
    ['is too large', {}, () => ({ body: new BufferBody(Buffer.alloc(maxWholeBody + 1)) })],
    ['is not to be read', { readBody: false }, () => ({ body: new BufferBody(Buffer.from('a')) })],
    [
      'is of gRPC',
      {},
      () => ({ body: new BufferBody(Buffer.from('a')), headers: HeaderList.of(['Content-Type', 'application/grpc']) }),
    ],
  ])('excludes a body that %s, which streams unless the module asks for it', async (_, more, made) => {
    const bench = await FilterBench.prepared(
      wasmHost,
      specOf(wasmModule(when(has('Flag'), drop(call('host_req_get_body')))), more),
    );
    const request: Partial<PipelineRequest> = made();
    const run = bench.send('/', request);
    expect([outcome(run), run.ctx.request?.body === request.body]).toEqual([' 200', true]);
    const { headers = new HeaderList(), ...rest }: Partial<PipelineRequest> = made();
    headers.set('Flag', 'yes');
    expect(reasonOf(bench.send('/', { ...rest, headers }))).toContain('a body that streams');
  });
});

describe('what a module changes', () => {
  it('in the request cannot be contradicted by another spelling of the header', async () => {
    const bench = await benchOf(call('host_req_set_header', 'X-User', 'ada'), call('host_req_del_header', 'X-Role'));
    const headers = HeaderList.of(['X_User', 'other'], ['X.Role', 'admin'], ['X_Own', 'kept']);
    expect(linesOf(bench.send('/', { headers }).ctx.request?.headers)).toEqual(['X_Own: kept', 'X-User: ada']);
  });

  it('in the request is escaped', async () => {
    const bench = await benchOf(
      call('host_req_set_method', 'PATCH'),
      call('host_req_set_host', 'b.test:81'),
      call('host_req_set_path', '/ü 100%?\r\n'),
      call('host_req_set_query', 'a=%20 b#\n'),
      call('host_req_set_all_header', 'A:1\r\nB: http://b\r\nC: 3\r\n'),
      call('host_req_del_header', 'c'),
      call('host_req_set_header', 'a', 'à'),
      call('host_req_add_header', 'B', '2'),
      call('host_req_add_cookie', 'a=1'),
      call('host_req_add_cookie', 'wasm=2021-07-29; HttpOnly'),
      call('host_add_tag', 'seen'),
    );
    const { ctx } = bench.send('/old?x', { headers: HeaderList.of(['Old', '1']) });
    expect(ctx.request).toMatchObject({
      method: 'PATCH',
      authority: 'b.test:81',
      target: '/%C3%BC%20100%25%3F%0D%0A?a=%20%20b%23%0A',
    });
    expect(linesOf(ctx.request?.headers)).toEqual([
      'A: \xc3\xa0',
      'B: http://b',
      'B: 2',
      'Cookie: a=1; wasm=2021-07-29; HttpOnly=',
    ]);
    expect(ctx.shared.tags).toEqual(['seen']);
  });

  it('in the response reaches the client', async () => {
    const bench = await benchOf(
      call('host_resp_set_all_header', 'A: 1\r\nB: 2\r\n'),
      call('host_resp_del_header', 'B'),
      call('host_resp_set_header', 'A', '2'),
      call('host_resp_add_header', 'A', '3'),
      call('host_resp_set_header', 'Content-Length', '99'),
      call('host_resp_set_cookie', 'a=1; HttpOnly'),
      call('host_req_set_cookie', 'b=2'),
    );
    expect(linesOf(bench.send().response?.headers)).toEqual([
      'A: 2',
      'A: 3',
      'Set-Cookie: a=1; HttpOnly',
      'Set-Cookie: b=2',
    ]);
  });

  it.each([
    [0, ' 200'],
    [1, 'wasmResult1 200'],
    [9, 'wasmResult9 200'],
    [10, 'wasmError 500'],
    [-1, 'wasmError 500'],
  ])('includes the result: %i is "%s"', async (code, expected) => {
    expect(outcome((await benchOf(returns(code))).send())).toBe(expected);
  });

  it('includes shared data, which holds numbers as text and survives new code', async () => {
    const bench = await benchOf(
      call('host_cluster_put_integer', 'n/int', 2n ** 53n),
      drop(call('host_cluster_add_integer', 'n/int', 1n)),
      call('host_cluster_put_integer', 'copy', call('host_cluster_get_integer', 'n/int')),
      call('host_cluster_put_float', 'n/float', float(0.25)),
      drop(call('host_cluster_add_float', 'n/float', call('host_cluster_get_float', 'n/float'))),
      call('host_cluster_put_binary', 'bytes', Buffer.from('abc')),
      call('host_cluster_put_string', 'text', call('host_cluster_get_string', 'bytes')),
      call('host_cluster_put_integer', 'now', call('host_get_unix_time_in_ms')),
      call('host_cluster_put_float', 'random', call('host_rand')),
      returns(call('host_cluster_count_key', 'n/')),
    );
    expect(bench.send().result).toBe('wasmResult2');
    const { now, ...rest } = bench.deps.stores.all()[0]?.replica.texts() ?? {};
    const int = '9007199254740993';
    expect(rest).toEqual({ 'n/int': int, copy: int, 'n/float': '0.5', bytes: 'YWJj', text: 'YWJj', random: '0.5' });
    expect(Date.now() - Number(now)).toBeLessThan(60_000);
    const reader = wasmModule(shown(call('host_cluster_get_binary', 'bytes')));
    await bench.prepare(wasmHost, specOf(reader));
    expect(bench.send().text).toBe('abc');
    await bench.prepare(wasmHost, specOf(reader, { sharedData: { version: '2' } }));
    expect(bench.send().text).toBe('');
  });

  it('includes the log, up to a rate, and what it prints in pieces as one line', async () => {
    const list = raw(value(Buffer.from(Uint32Array.of(20, 2).buffer)), value(4), 0x6a);
    const bench = await benchOf(
      drop(value(Buffer.from('hi'))),
      drop(call('wasi_snapshot_preview1.fd_write', 2, list, 1, 1000)),
      drop(call('wasi_snapshot_preview1.fd_write', 2, list, 1, 1000)),
      returns(raw(call('wasi_snapshot_preview1.sock_accept', 0, 0, 0), value(52), 0x46)),
    );
    for (let i = 0; i < 150; i++) expect(bench.send().result).toBe('wasmResult1');
    expect(bench.deps.logged).toEqual(Array.from({ length: 100 }, () => 'warn hihi'));
  });
});

describe('a run that fails', () => {
  const fill = raw(value(0), value(0), value(60 * 2 ** 20), 0xfc, 0x0b, 0);

  it.each([
    ['traps', trap, 'it trapped: unreachable'],
    ['loops forever', forever(), 'not finished within 20 ms'],
    ['fills memory forever', raw(drop(grow(1000)), forever(fill)), 'not finished within 20 ms'],
    ['calls the host forever', forever(call('host_req_del_header', 'a')), 'not finished within 20 ms'],
    ['takes all memory', forever(when(raw(grow(100), value(-1), 0x46), trap)), 'it may need more than `maxMemoryMiB`'],
    ['adds headers forever', forever(call('host_resp_add_header', 'a', 'b'.repeat(9000))), 'bytes of headers'],
    ['passes a wild address', call('host_req_set_path', 1 << 30), 'outside its memory'],
    ['splits a header', call('host_req_set_header', 'A', '1\r\nB: 2'), 'control characters'],
    ['sets a wrong name', call('host_resp_set_header', 'A B', '1'), 'invalid name'],
    ['sets a wrong host', call('host_req_set_header', 'Host', 'a/b'), 'invalid host'],
    ['sets a wrong method', call('host_req_set_method', 'GET /'), 'invalid method'],
    ['sets a wrong status', call('host_resp_set_status_code', 101), 'not from 200 to 599'],
    ['stores too much', call('host_cluster_put_string', 'a', 'b'.repeat(40_000)), 'a value has more than'],
    ['exits', call('wasi_snapshot_preview1.proc_exit', 3), 'exited with code 3'],
  ])('gets 500 if it %s, and the next run works', async (_, code, reason) => {
    const module = wasmModule(shown(value(Buffer.from('half done'))), when(has('Flag'), code));
    // A garbage collection counts as CPU time of the run, so the other faults get the longest limit.
    const timeout = reason.includes('20 ms') ? '20ms' : '1s';
    const bench = await FilterBench.prepared(wasmHost, specOf(module, { timeout }));
    const failed = bench.send('/', flagged());
    expect([outcome(failed), failed.text, reasonOf(failed)]).toEqual([
      'wasmError 500',
      '',
      expect.stringContaining(reason),
    ]);
    expect(outcome(bench.send())).toBe(' 200');
  });

  // https://github.com/envoyproxy/envoy/issues/39395
  it('is avoided for a module that leaks memory', async () => {
    const leaking = wasmModule(when(raw(grow(1), value(-1), 0x46), trap));
    const bench = await FilterBench.prepared(wasmHost, specOf(leaking, { maxMemoryMiB: 1 }));
    expect(new Set(Array.from({ length: 100 }, () => outcome(bench.send())))).toEqual(new Set([' 200']));
  });

  // https://github.com/envoyproxy/envoy/issues/26485
  it('leaves no state behind for later requests', async () => {
    const isLocked = raw(value(8), 0x28, 0, 0);
    const lock = (state: number): Code => raw(value(8), value(state), 0x36, 0, 0);
    const bench = await benchOf(when(isLocked, trap), lock(1), when(has('Flag'), trap), lock(0));
    expect([bench.send(), bench.send('/', flagged()), bench.send()].map(outcome)).toEqual([
      ' 200',
      'wasmError 500',
      ' 200',
    ]);
  });

  it('also counts towards a pause after a single long instruction', async () => {
    const bench = await benchOf(drop(grow(1000)), fill, trap);
    expect(Array.from({ length: 200 }, () => bench.send().result)).toContain('outOfVM');
  });

  it('pauses the filter if it keeps happening, so that other requests get the thread', async () => {
    const bench = await benchOf(when(has('Flag'), forever()));
    const outcomes = Array.from({ length: 5 }, () => outcome(bench.send('/', flagged())));
    expect([outcomes[0], outcomes[4]]).toEqual(['wasmError 500', 'outOfVM 503']);
    bench.deps.clock.advance(5000);
    expect(outcome(bench.send())).toBe(' 200');
  });
});

describe('maxConcurrency', () => {
  it('makes a request wait while another thread runs the module', async () => {
    const bench = await FilterBench.prepared(wasmHost, specOf(wasmModule(), { maxConcurrency: 1 }));
    const slots = bench.deps.shared('pipeline/default/line/it/runs', 64).words;
    slots[0] = 2;
    const refused = bench.send();
    for (let ms = 0; ms < 5001; ms++) bench.deps.clock.advance(1);
    const waiting = bench.send();
    expect([refused.result, waiting.result]).toEqual(['outOfVM', null]);
    slots[0] = 0;
    bench.deps.clock.advance(1);
    expect([outcome(waiting), slots[0]]).toEqual([' 200', 0]);
  });
});

describe('a module that cannot be used', () => {
  const good = wasmModule();

  it.each([
    [specOf(assemble({ without: ['wasm_run', 'memory'] })), 'does not export `memory`, `wasm_run`'],
    [specOf(wasmModule(call('host_req_get_heder'))), 'did you mean `easegress.host_req_get_header`?'],
    [specOf(assemble({ run: [call('host_rand')], signatures: { host_rand: '()' } })), 'is (); declare it as () -> f64'],
    [specOf(good.subarray(0, -3)), 'damaged or incomplete'],
    [specOf(gzipSync('text')), 'not a WebAssembly module'],
    [specOf(good, { digest: '0'.repeat(64) }), `has the digest sha256:${sha256Hex(good)}, but`],
    [{ code: 'https://a.test/a.wasm' }, 'needs `digest`'],
    [{ code: 'oci://a.test/a' }, 'must start with `https://`'],
  ])('is reported by the operator (%#)', (spec, message) => {
    expect(wasmHostSchema.check?.(wasmHostSchema.spec.parse(spec))).toEqual([
      [expect.any(String), expect.stringContaining(message)],
    ]);
  });

  it.each([
    [assemble({ without: ['wasm_alloc'] }), 'does not export `wasm_alloc`'],
    [assemble({ pages: 2000 }), 'starts with 125 MiB of memory; raise `maxMemoryMiB`'],
    [assemble({ init: [trap] }), 'the module cannot start: it trapped'],
    [assemble({ init: [drop(call('host_req_get_path'))] }), 'outside `wasm_run`'],
    [assemble({ start: [forever()] }), 'not finished within 1000 ms'],
    // This global would be the fuel counter.
    [wasmModule(raw(value(0), 0x24, 1)), 'damaged or incomplete'],
    [wasmModule(raw(0xfe, 0x03, 0)), 'not supported (0xfe)'],
  ])('is rejected by the proxy (%#)', async (module, message) => {
    const deps = new TestDeps(wasmHost);
    deps.values['Secret//code/module'] = module;
    const code = { valueFrom: { secretKeyRef: { name: 'code', key: 'module' } } };
    await expect(FilterBench.prepared(wasmHost, { code }, deps)).rejects.toThrow(message);
  });
});

describe('code', () => {
  const saying = (text: string): Buffer => wasmModule(shown(value(Buffer.from(text))));

  it.each([
    ['gzip', gzipSync(saying('a'))],
    ['base64 with line breaks', Buffer.from(saying('a').toString('base64').replace(/.{76}/g, '$&\r\n'))],
  ])('may be a file in %s', async (_, stored) => {
    const deps = new TestDeps(wasmHost);
    deps.values['File/a.wasm'] = stored;
    const digest = `SHA256:${sha256Hex(stored).toUpperCase()}`;
    expect((await FilterBench.prepared(wasmHost, { code: 'a.wasm', digest }, deps)).send().text).toBe('a');
  });

  it('from a URL names a server, which `tenancy: strict` checks', () => {
    expect(serversIn(wasmHostSchema.spec, { code: 'http://files.team.svc/a.wasm' })).toEqual([
      { path: ['code'], host: 'files.team.svc' },
    ]);
  });

  it('from a URL replaces the running code once it is downloaded, and only if the digest matches', async () => {
    await using server = createServer(({ url = '' }, response) => {
      if (url === '/moved') response.writeHead(302, { location: '/second' }).end();
      else response.end(saying(url));
    });
    await listen(server);
    const from = (path: string, text = path) => ({
      code: `http://127.0.0.1:${(server.address() as AddressInfo).port}${path}`,
      digest: sha256Hex(saying(text)),
    });
    const deps = new TestDeps(wasmHost);
    const reasons: unknown[] = [];
    deps.warn = ({ reason }) => void reasons.push(reason);
    const bench = await FilterBench.prepared(wasmHost, from('/first'), deps);
    expect(outcome(bench.send())).toBe('outOfVM 503');
    await vi.waitFor(() => expect(bench.send().text).toBe('/first'), 10_000);

    await bench.prepare(wasmHost, from('/tampered', '/second'));
    await vi.waitFor(() => expect(reasons).toEqual([expect.stringContaining('but `digest` is')]), 10_000);
    expect(bench.send().text).toBe('/first');

    await bench.prepare(wasmHost, from('/moved', '/second'));
    expect(bench.send().text).toBe('/first');
    await vi.waitFor(() => expect(bench.send().text).toBe('/second'), 10_000);

    // Knowing the digest gains another tenant nothing, and its download is subject to the connect policy.
    const other = new TestDeps(wasmHost);
    other.title = 'other';
    other.outbound = new Outbound({ ...allowAll, allows: () => false });
    other.warn = deps.warn;
    const stranger = await FilterBench.prepared(wasmHost, from('/second'), other);
    await vi.waitFor(() => expect(reasons[1]).toContain('forbidden address'), 10_000);
    expect(outcome(stranger.send())).toBe('outOfVM 503');
    server.closeAllConnections();
  });
});

it.each([
  ['keys', 8, 19_999],
  ['bytes', 2000, 2073],
])('the sample of a flash sale is sold out when its shared data has no more %s', async (_, nameLength, places) => {
  const module = readFileSync(new URL('../../../config/samples/cookbook/wasm/flash-sale.wasm', import.meta.url));
  const parameters = { maxPermission: '25000', startTime: '2020-01-01T09:00:00Z' };
  const bench = await FilterBench.prepared(wasmHost, specOf(module, { parameters }));
  const order = (customer: number): string | null =>
    bench.send('/', { headers: HeaderList.of(['Authorization', String(customer).padStart(nameLength, '0')]) }).result;
  let admitted = 0;
  while (order(admitted) === '') admitted++;
  expect([admitted, order(admitted), order(0)]).toEqual([places, 'wasmResult2', '']);
});

it.each([
  [403, null, 'responded 403'],
  [302, null, 'responded 302'],
  [201, null, ' 201'],
  [404, 'of the server', ' 404'],
])('a module that sets %i on the response %s, and returns 0, gives `%s`', async (status, earlier, expected) => {
  const bench = await benchOf(call('host_resp_set_status_code', status), returns(0));
  const run = bench.send('/', {}, (ctx) => {
    const body = new BufferBody(Buffer.from(earlier ?? ''));
    if (earlier !== null) ctx.response = { status: 200, reason: '', headers: new HeaderList(), body };
  });
  expect(outcome(run)).toBe(expected);
});
