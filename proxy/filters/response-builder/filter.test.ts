import { brotliCompressSync, deflateSync, gzipSync, zstdCompressSync } from 'node:zlib';
import { describe, expect, it } from 'vitest';
import { BodyProbe } from '#test/support/harness/body-probe.ts';
import { FilterBench, type FilterRun } from '#test/support/harness/filter-run.ts';
import { BufferBody } from '#proxy/protocols/exchange/body.ts';
import { HeaderList } from '#proxy/protocols/exchange/headers.ts';
import type { PipelineResponse } from '#proxy/pipeline/filter.ts';
import { responseBuilder } from './filter.ts';

function response(text: string, status = 200): PipelineResponse {
  return { status, reason: '', headers: HeaderList.of(['X-From', 'server']), body: new BufferBody(Buffer.from(text)) };
}

/** Runs the filter with `answers` as the responses of their namespaces. */
function build(spec: Record<string, string>, answers: Readonly<Record<string, PipelineResponse>> = {}): FilterRun {
  return new FilterBench(responseBuilder, spec).send('/', {}, (ctx) => {
    for (const [namespace, answer] of Object.entries(answers)) {
      ctx.namespace = namespace;
      ctx.response = answer;
    }
    ctx.namespace = 'DEFAULT';
  });
}

describe('ResponseBuilder', () => {
  it('builds a response from a status, headers and body', () => {
    const template =
      'statusCode: 201\nheaders:\n  X-A: [1, "b"]\n  Content-Length: ["5"]\nbody: |\n  {{ .req.Method }}\n';
    const run = build({ template });
    expect([run.result, run.response?.status, run.text]).toEqual(['', 201, 'GET\n']);
    expect(run.response?.headers.getAll('x-a')).toEqual(['1', 'b']);
    expect(run.response?.headers.has('content-length')).toBe(false);
  });

  it('defaults to 200 without a body', () => {
    const run = build({ template: '{{/* nothing */}}' });
    expect([run.result, run.response?.status, run.response?.body]).toEqual(['', 200, null]);
  });

  it('combines the responses of servers', () => {
    const template = `body: '[{{ range $i, $r := .responses }}{{ if ne $i "a" }}, {{ end }}{{ $r.Body }}{{ end }}]'`;
    const run = build({ template }, { b: response('{"b":2}'), a: response('{"a":1}') });
    expect(run.text).toBe('[{"a":1}, {"b":2}]');
  });

  it('takes the response of another namespace while its body is still arriving', () => {
    const body = new BodyProbe();
    const run = build({ sourceNamespace: 'a' }, { a: { ...response('', 203), body } });
    expect([run.result, run.response?.status]).toEqual(['', 203]);
    expect(run.ctx.close(null)?.body).toBe(body);
    expect(body.calls).toEqual([]);
  });

  it.each([
    ['a status of no response', 'statusCode: 199', /between 200 and 599/],
    ['a line break in a header', 'headers: {X-A: ["a\\nb: c"]}', /control characters/],
    ['a header name that is none', 'headers: {"X A": [b]}', /invalid header name/],
    ['what is no YAML', 'body: [', /invalid YAML/],
    ['a body that is no text', 'body: {a: b}', /`body` must be a string/],
  ])("refuses %s, and does not send the server's response", (_, template, reason) => {
    const run = build({ template }, { DEFAULT: response('secret') });
    expect([run.result, run.response?.status, run.text]).toEqual(['buildErr', 503, '']);
    expect(run.ctx.failure?.message).toMatch(reason);
  });
});

describe('a body in a template', () => {
  const json = '{"id":7}';
  const template = 'body: "{{ .responses.a.JSONBody.id }} {{ .responses.a.Body }}"';
  const read = (coding: string, body: Buffer): FilterRun =>
    build(
      { template },
      { a: { ...response(''), headers: HeaderList.of(['Content-Encoding', coding]), body: new BufferBody(body) } },
    );

  it.each([
    ['GZIP', gzipSync(json)],
    ['deflate', deflateSync(json)],
    ['br', brotliCompressSync(json)],
    ['zstd', zstdCompressSync(json)],
  ])('is decompressed from %s', (coding, body) => {
    expect(read(coding, body).text).toBe(`7 ${json}`);
  });

  it.each([
    ['not valid gzip', gzipSync(json).subarray(0, 14)],
    ['larger than 4 MiB', gzipSync(Buffer.alloc(5_000_000))],
  ])('fails if it is %s', (reason, body) => {
    const run = read('gzip', body);
    expect([run.result, run.ctx.failure?.message]).toEqual(['buildErr', expect.stringContaining(reason)]);
  });

  it('may be JSON with a byte order mark', () => {
    expect(build({ template: 'body: "{{ .responses.a.JSONBody.id }}"' }, { a: response(`\uFEFF${json}`) }).text).toBe(
      '7',
    );
  });

  it.each([
    ['ISO-8859-1', 'application/json;charset=ISO-8859-1', Buffer.from('["João"]', 'latin1'), 'João'],
    ['GBK', 'application/json; Charset="gbk"', Buffer.from('5b22d6d0cec4225d', 'hex'), '中文'],
    ['UTF-16 with a mark', 'application/json', Buffer.from('\uFEFF["João"]', 'utf16le').swap16(), 'João'],
    ['UTF-16 without a mark', 'application/json; charset=utf-16', Buffer.from('["Joe"]', 'utf16le'), 'Joe'],
    ['UTF-8 declared as ISO-8859-1', 'application/json; charset=iso-8859-1', Buffer.from('["João"]'), 'João'],
    ['an unknown charset', 'application/json; charset=none', Buffer.from('["Joe", "ã"]', 'latin1'), 'Joe'],
  ])('may be JSON in %s', (_, type, bytes, name) => {
    const a = { ...response(''), headers: HeaderList.of(['Content-Type', type]), body: new BufferBody(bytes) };
    expect(build({ template: 'body: "{{ first .responses.a.JSONBody }}"' }, { a }).text).toBe(name);
  });

  it('has the length 0 if the request has none, as in Go', () => {
    expect(build({ template: 'body: "{{ .req.ContentLength }}"' }).text).toBe('0');
  });
});

describe("the client's connection in a template", () => {
  const print = (action: string, peer: object): string =>
    new FilterBench(responseBuilder, { template: `body: "${action}"` }).send('/', {}, (ctx) => {
      Object.defineProperty(ctx, 'peer', { value: { ...ctx.peer, ...peer } });
    }).text;

  it.each([
    ['192.0.2.1', '192.0.2.1:7 192.0.2.1'],
    ['2001:db8::1', '[2001:db8::1]:7 2001:db8::1'],
  ])('has the address %s in a form that `host` can split', (address, text) => {
    expect(print('{{ .req.RemoteAddr }} {{ host .req.RemoteAddr }}', { address, port: 7 })).toBe(text);
  });

  it('shows whether it uses TLS', () => {
    const action = '{{ with .req.TLS }}{{ .ServerName }}{{ else }}plain{{ end }}';
    expect([print(action, { tls: { servername: 'a.test' } }), print(action, {})]).toEqual(['a.test', 'plain']);
  });
});
