// `protocol: grpc` and `forwardBody`. test/interop/logins/ext-authz.test.ts checks the messages against Envoy's own types.

import { describe, expect, it } from 'vitest';
import { bytesFields, encodeField, encodeNumber, grpcMessage, lastField } from '#proxy/common/primitives/protobuf.ts';
import type { Context } from '#proxy/pipeline/context.ts';
import { BufferBody, readWhole } from '#proxy/protocols/exchange/body.ts';
import type { ProxyError } from '#proxy/protocols/exchange/error.ts';
import type { Body } from '#proxy/protocols/exchange/exchange.ts';
import { HeaderList } from '#proxy/protocols/exchange/headers.ts';
import type { UpstreamRequest } from '#proxy/upstream/upstream.ts';
import {
  buildPipeline,
  nodesOf,
  pipelineText,
  testContext,
  TestDeps,
  testRequest,
} from '#test/support/harness/pipeline-deps.ts';
import { maxCheckEdits } from './check-response.ts';
import { forwardAuth } from './filter.ts';

type Pairs = readonly (readonly [string, string])[];

const silent: Body = { length: -1, start() {}, pause() {}, resume() {}, cancel() {} };
const okTrailers = HeaderList.of(['grpc-status', '0']);
const replyOf = (...fields: Buffer[]): Body => new BufferBody(grpcMessage(...fields), okTrailers);
const header = (list: number, name: string, value: string, ...options: Buffer[]): Buffer =>
  encodeField(list, encodeField(1, encodeField(1, name), encodeField(2, value)), ...options);
const admitting = (...fields: Buffer[]): Body => replyOf(encodeField(3, ...fields));
const refusal = encodeField(1, encodeNumber(1, 7));
const denying = (status: number, ...fields: Buffer[]): Body =>
  replyOf(refusal, encodeField(2, encodeField(1, encodeNumber(1, status)), ...fields));

function bytesIn(body: Body | null | undefined): Buffer {
  let bytes: Buffer = Buffer.alloc(0);
  if (body) readWhole(body, Infinity, (_, data) => (bytes = data));
  return bytes;
}

function setUp(fields: object, reply: () => Body) {
  const deps = new TestDeps(forwardAuth);
  const asked: UpstreamRequest[] = [];
  const cancelled: ProxyError[] = [];
  deps.upstreams.set('server', {
    name: 'server',
    title: 'server',
    send(request, callbacks) {
      asked.push(request);
      callbacks.head(
        { status: 200, reason: '', headers: HeaderList.of(['content-type', 'application/grpc']) },
        reply(),
      );
      return { endpoint: '', cancel: (cause) => void cancelled.push(cause) };
    },
  });
  const spec = forwardAuth.schema.spec.parse({ url: 'http://auth.test', protocol: 'grpc', ...fields });
  const filters = [{ name: 'it', kind: 'ForwardAuth', spec, upstreams: { url: 'server' } }];
  const pipeline = buildPipeline(pipelineText({ filters }), deps);
  const send = (target = '/', headers: Pairs = [], body: Body | null = null): Context => {
    const ctx = testContext(testRequest(target, { headers: HeaderList.of(...headers), body }));
    pipeline.run(ctx, () => {});
    return ctx;
  };
  /** The `HttpRequest` of the first call. */
  const described = (): Buffer => [1, 4, 2].reduce(lastField, bytesIn(asked[0]?.body).subarray(5));
  return { deps, asked, cancelled, send, described };
}

const linesOf = (headers: HeaderList | undefined): string[] | undefined =>
  headers?.names.map((name, index) => `${name}: ${headers.values[index]}`);

describe('ForwardAuth with gRPC', () => {
  it.each<[string, () => Body, string, number | undefined]>([
    ['the code OK', replyOf, 'it()', undefined],
    ['another code', () => replyOf(refusal), 'it(denied)', 403],
    ['a refusal with the status 200', () => denying(200), 'it(denied)', 200],
    ['a refusal with the status 101', () => denying(101), 'it(denied)', 403],
    ['a refusal with the code OK', () => replyOf(encodeField(2)), 'it(denied)', 403],
    ['an error response', () => replyOf(encodeField(5)), 'it(failed)', 503],
    ['no message', () => new BufferBody([], okTrailers), 'it(failed)', 503],
    ['two messages', () => new BufferBody([grpcMessage(), grpcMessage()], okTrailers), 'it(failed)', 503],
    ['no trailers', () => new BufferBody(grpcMessage()), 'it(failed)', 503],
    ['a line break in a header', () => admitting(header(2, 'a', 'b\r\nc: d')), 'it(failed)', 503],
    ['too many headers', () => admitting(...Array(maxCheckEdits + 1).fill(header(2, 'a', 'b'))), 'it(failed)', 503],
    ['over 4 MiB', () => admitting(header(2, 'a', 'b'.repeat(4 << 20))), 'it(failed)', 503],
  ])('treats %s', (_, reply, node, status) => {
    const ctx = setUp({}, reply).send();
    expect([nodesOf(ctx), ctx.answer?.status]).toEqual([[node], status]);
  });

  it('gives up on a server that starts its response and never ends it', () => {
    const { deps, send, cancelled } = setUp({ timeout: '2s' }, () => silent);
    const ctx = send();
    deps.clock.advance(2000);
    expect([ctx.answer?.status, cancelled.map(({ code }) => code)]).toEqual([503, ['UpstreamTimeout']]);
  });

  it('edits the request, and leaves no value of the client beside one of the server', () => {
    const reply = (): Body =>
      admitting(
        header(2, 'x-user', 'ann'),
        header(2, 'x-role', 'b', encodeField(2, encodeNumber(1, 1))),
        header(2, 'x-kept', 'new', encodeNumber(3, 1)),
        header(2, 'x-absent', 'new', encodeNumber(3, 3)),
        ...['host', ':path', 'content-length'].map((name) => header(2, name, '1')),
        encodeField(5, 'Authorization'),
        encodeField(7, encodeField(1, 'tenant'), encodeField(2, 'é&x=1')),
        encodeField(8, 'token'),
      );
    const sent = ['X-User', 'X_User', 'X-Role', 'X-Kept', 'X-Group', 'Authorization'].map(
      (name) => [name, 'a'] as const,
    );
    const { request } = setUp({ copyHeaders: ['X-Group'] }, reply).send('/a?token=1&%74enant=2&b&token=3', sent);
    expect(linesOf(request?.headers)).toEqual(['X-User: ann', 'X-Role: a, b', 'X-Kept: new', 'x-absent: new']);
    expect(request?.target).toBe('/a?b&tenant=%C3%A9%26x%3D1');
  });

  it('sets as many parameters as it may in a long query', () => {
    const names = Array.from({ length: maxCheckEdits }, (_, index) => `p${index}`);
    const { send } = setUp({}, () => admitting(...names.map((name) => encodeField(7, encodeField(1, name)))));
    const kept = 'a=1&'.repeat(2000);
    expect(send(`/?${kept}p7=root`).request?.target).toBe(`/?${kept}${names.join('=&')}=`);
  });

  it('joins the lines of a header, and sends only valid UTF-8 in strings', () => {
    const { send, described } = setUp({ forwardBody: { maxSize: 3 }, sendHeaders: ['A', 'Cookie'] }, replyOf);
    const headers: Pairs = [
      ['A', '\xff'],
      ['a', '2'],
      ['Cookie', 'a=1'],
      ['Cookie', 'b=2'],
      ['B', '1'],
    ];
    const binary = Buffer.of(0x61, 0xf1, 0x62);
    expect(bytesIn(send('/', headers, new BufferBody(binary)).request?.body)).toEqual(binary);
    const http = described();
    const sent = bytesFields(http, 3).map(
      (entry) => `${lastField(entry, 1).toString()}: ${lastField(entry, 2).toString()}`,
    );
    expect(sent).toEqual(['a: !,2', 'cookie: a=1; b=2', 'x-envoy-auth-partial-body: false']);
    expect([lastField(http, 11).toString(), lastField(http, 12)]).toEqual(['a!b', binary]);
  });

  it('refuses a path that the backend may resolve to another', () => {
    const { send, asked } = setUp({}, replyOf);
    expect([send('/public/..%2Fadmin').answer?.status, asked]).toEqual([400, []]);
  });

  it('never admits a request if a refusal is damaged after its code, and never throws', () => {
    const response = encodeField(
      2,
      encodeField(1, encodeNumber(1, 302)),
      header(2, 'location', '/in'),
      encodeField(3, 'no'),
    );
    let [state, damaged] = [1, Buffer.alloc(0)];
    const below = (limit: number): number => (state = (state * 48_271) % 2_147_483_647) % limit;
    const { send } = setUp({}, () => replyOf(refusal, damaged));
    const results = new Set<string>();
    for (let round = 0; round < 500; round++) {
      damaged = Buffer.from(response.subarray(0, response.length - below(2)));
      for (let left = below(4); left > 0; left--) damaged[below(damaged.length)] = below(256);
      results.add(nodesOf(send()).join());
    }
    expect([...results].toSorted()).toEqual(['it(denied)', 'it(failed)']);
  });

  it.each([
    [{ url: 'http://a/check' }, 'url'],
    [{ cache: { key: 'a', durations: {} } }, 'cache'],
    [{ protocol: 'http', forwardBody: { maxSize: 1 }, cache: { key: 'a', durations: {} } }, 'cache'],
    [{ protocol: 'http', contextExtensions: {} }, 'contextExtensions'],
    [{ protocol: 'http', removeOnly: true }, 'removeOnly'],
  ])('refuses the fields %j', (fields, path) => {
    const { spec, check } = forwardAuth.schema;
    expect(check?.(spec.parse({ url: 'http://a', protocol: 'grpc', ...fields })).map(([at]) => at)).toEqual([path]);
  });
});

describe.each(['http', 'grpc'])('forwardBody with %s', (protocol) => {
  const fields = { protocol, forwardBody: { maxSize: 4 }, timeout: '2s' };

  it('refuses a larger body without asking the server', () => {
    const { send, asked } = setUp(fields, replyOf);
    expect([send('/', [], new BufferBody(Buffer.alloc(5))).answer?.status, asked]).toEqual([413, []]);
  });

  it('ends a streaming gRPC call, whose body would never be complete', () => {
    const { deps, send, asked } = setUp(fields, replyOf);
    const ctx = send('/', [['content-type', 'application/grpc']], silent);
    deps.clock.advance(2000);
    expect([ctx.answer?.status, asked]).toEqual([408, []]);
  });
});
