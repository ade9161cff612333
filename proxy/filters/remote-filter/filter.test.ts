import { createServer, type RequestListener } from 'node:http';
import { buffer } from 'node:stream/consumers';
import { afterEach, describe, expect, it, vi } from 'vitest';
import { BufferBody } from '#proxy/protocols/exchange/body.ts';
import { HeaderList } from '#proxy/protocols/exchange/headers.ts';
import type { PipelineRequest } from '#proxy/pipeline/filter.ts';
import { FilterBench, type FilterRun } from '#test/support/harness/filter-run.ts';
import { TestDeps } from '#test/support/harness/pipeline-deps.ts';
import { reservePort, listen } from '#test/support/ports.ts';
import { remoteFilter } from './filter.ts';

const open = new Set<() => void>();
afterEach(() => {
  for (const close of open) close();
  open.clear();
});

interface Sent {
  request: Record<string, unknown> & { header: Record<string, string[]> };
  response: Record<string, unknown>;
}

async function serve(listener: RequestListener): Promise<string> {
  const server = createServer(listener);
  open.add(() => {
    server.close();
    server.closeAllConnections();
  });
  const port = await listen(server);
  return `http://127.0.0.1:${port}/filter`;
}

/** A server that responds with the result of applying `change` to the message. */
function changing(change: (sent: Sent) => unknown, status = 200): Promise<string> {
  return serve((request, response) => {
    void buffer(request).then((data) => {
      const changed = change(JSON.parse(data.toString()) as Sent);
      response.writeHead(status).end(typeof changed === 'string' ? changed : JSON.stringify(changed));
    });
  });
}

const warnings: Record<string, unknown>[] = [];

async function run(
  spec: { url: string; timeout?: string },
  request: Partial<PipelineRequest> = {},
  target = '/a%20b?c=d',
): Promise<FilterRun> {
  warnings.length = 0;
  const deps = Object.assign(new TestDeps(remoteFilter), {
    warn: (fields: Record<string, unknown>) => warnings.push(fields),
  });
  const result = new FilterBench(remoteFilter, spec, deps).send(target, request);
  await vi.waitFor(() => expect(result.end).not.toBeNull(), { interval: 1, timeout: 20_000 });
  return result;
}

const post = (body: string): Partial<PipelineRequest> => ({
  method: 'POST',
  headers: HeaderList.of(['host', 'a.test'], ['x-user-id', 'ada'], ['content-length', String(body.length)]),
  body: new BufferBody(Buffer.from(body)),
});

describe('RemoteFilter', () => {
  it('sends the request as Easegress does', async () => {
    let sent: unknown;
    const url = await changing((message) => (sent = message));
    const { result } = await run({ url }, post('hello'));
    expect(result).toBe('');
    expect(sent).toEqual({
      request: {
        realIP: '192.0.2.1',
        method: 'POST',
        scheme: 'http',
        host: 'a.test',
        path: '/a b',
        normalizedPath: '/a b',
        sentTarget: '/a%20b?c=d',
        query: 'c=d',
        fragment: '',
        proto: 'HTTP/1.1',
        header: { 'X-User-Id': ['ada'], 'Content-Length': ['5'] },
        body: 'aGVsbG8=',
      },
      response: { statusCode: 200, header: {}, body: '' },
    });
  });

  it('keeps the escapes of a path that the server leaves as it is', async () => {
    const { ctx } = await run({ url: await changing((sent) => sent) }, {}, '/a/..%2Fb%3B?c');
    expect(ctx.request?.target).toBe('/a/..%2Fb%3B?c');
  });

  it('changes the request as the server instructs', async () => {
    const url = await changing(({ request }) => ({
      request: {
        ...request,
        method: 'PUT',
        path: '/x y',
        query: 'a=ü#',
        header: { 'X-Plan': ['gold', 'é'] },
        body: 'eHl6',
      },
    }));
    const { ctx, response } = await run({ url }, post('hello'));
    const { method, target, headers, body } = ctx.request ?? {};
    expect([method, target, body?.length, response]).toEqual(['PUT', '/x%20y?a=%C3%BC%23', 3, null]);
    expect([headers?.names, headers?.values]).toEqual([
      ['X-Plan', 'X-Plan', 'Host'],
      ['gold', 'Ã©', 'a.test'],
    ]);
  });

  it('sends the response of the server and ends the flow with 205', async () => {
    const answer = { statusCode: 403, header: { 'X-Why': ['no plan'], 'Content-Length': ['99'] }, body: 'Tm8u' };
    const url = await changing(({ request }) => ({ request, response: answer }), 205);
    const { result, response, text } = await run({ url });
    expect([result, response?.status, response?.headers.names, text]).toEqual([
      'responseAlready',
      403,
      ['X-Why'],
      'No.',
    ]);
  });

  it.each<[string, (sent: Sent) => unknown, number, RegExp]>([
    ['an error', () => '', 500, /responds with 500/],
    ['a redirect', () => '', 302, /responds with 302/],
    ['no JSON', () => '<html>', 200, /not JSON/],
    ['nothing of use', () => ({}), 200, /invalid `request`/],
    ['a method that is none', ({ request }) => ({ request: { ...request, method: 'a b' } }), 200, /`request.method`/],
    [
      'a header with a line break',
      ({ request }) => ({ request: { ...request, header: { a: ['b\r\nc: d'] } } }),
      200,
      /`request.header.a/,
    ],
    ['a status that is none', ({ request }) => ({ request, response: { statusCode: 99 } }), 200, /statusCode/],
    ['too much', ({ request }) => ({ request, more: 'x'.repeat(200_000) }), 200, /longer than 196608 bytes/],
  ])('answers 503 if the server sends %s, and leaves the request as it was', async (_, change, status, reason) => {
    const { ctx, result, response } = await run({ url: await changing(change, status) }, post('hello'));
    expect([result, response?.status, ctx.request?.method, ctx.request?.body?.length]).toEqual([
      'failed',
      503,
      'POST',
      5,
    ]);
    expect(ctx.failure?.message).toMatch(reason);
    expect(warnings).toEqual([expect.objectContaining({ reason: expect.stringMatching(reason) as string })]);
  });

  it('answers 503 if the server is silent or down', async () => {
    const silent = await run({ url: await serve(() => {}), timeout: '50ms' });
    expect([silent.result, silent.response?.status, warnings.length]).toEqual(['failed', 503, 1]);
    const away = await run({ url: `http://127.0.0.1:${await reservePort()}/` });
    expect([away.result, away.response?.status, warnings.length]).toEqual(['failed', 503, 1]);
  });

  it('answers 503 to bodies over 64 KiB, and does not blame the server', async () => {
    const { ctx, response } = await run({ url: await changing((sent) => sent) }, post('x'.repeat(65_537)));
    expect([response?.status, warnings]).toEqual([503, []]);
    expect(ctx.failure?.message).toMatch(/the request cannot be sent to the server: body is larger than 65536 bytes/);
  });

  it.each(['', 'a.test', 'ftp://a.test', 'http://', 'http://ada:secret@a.test', 'http://a b'])(
    'refuses the URL %j',
    (url) => {
      expect(remoteFilter.schema.spec.safeParse({ url }).success).toBe(false);
    },
  );
});

it.each([
  [403, 'responseAlready'],
  [200, ''],
])('a reply with 200 that sets the status %i has the result `%s`', async (statusCode, result) => {
  const url = await changing((sent) => ({ ...sent, response: { statusCode } }));
  expect((await run({ url })).result).toBe(result);
});
