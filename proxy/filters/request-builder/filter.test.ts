import { describe, expect, it } from 'vitest';
import { FilterBench, type FilterRun } from '#test/support/harness/filter-run.ts';
import { fc } from '#test/support/property.ts';
import { BufferBody } from '#proxy/protocols/exchange/body.ts';
import { HeaderList } from '#proxy/protocols/exchange/headers.ts';
import type { PipelineRequest } from '#proxy/pipeline/filter.ts';
import { requestBuilder } from './filter.ts';

function build(template: string, target = '/', request: Partial<PipelineRequest> = {}): FilterRun {
  return new FilterBench(requestBuilder, { template }).send(target, request);
}

function bodyOf(request: PipelineRequest | null | undefined): string {
  let text = '';
  request?.body?.start({ chunk: (data) => (text += data.toString()), end() {}, error() {} });
  return text;
}

const post = (body: string): Partial<PipelineRequest> => ({ method: 'POST', body: new BufferBody(Buffer.from(body)) });

describe('a value in `url`', () => {
  const built = (url: string, id: unknown, target = '/') =>
    build(url.replaceAll('ID', '.req.JSONBody.id'), target, post(JSON.stringify({ id }))).ctx.request;

  const templates = [
    'url: /users/{{ ID }}/public',
    'url: "/users/{{ ID }}/public"',
    "method: POST\nurl: 'http://b.test/users/{{ ID }}/public'",
    'url: >-\n  /users/{{ ID }}/public',
    '{"method": "GET", "url": "/users/{{ ID }}/public"}',
    'url: {{ printf "/users/%v/public" ID }}',
    '{{ $url := ID | printf "/users/%v/public" }}\nurl: {{ $url | quote }}',
    '{{ define "id" }}{{ . }}{{ end }}url: /users/{{ template "id" ID }}/public',
    '{{ define "path" }}/users/{{ ID }}{{ end }}url: {{ template "path" . }}/public',
    '{{ define "all" }}url: /users/{{ $ID }}/public{{ end }}{{ template "all" $ }}',
    'url: /users/{{ with ID }}{{ . }}{{ end }}/public',
    'url: /users/{{ regexFind "[^/]*" (toString ID) }}/public',
  ];

  it.each(templates)('cannot end the path of %j', async (template) => {
    expect(built(template, 'C#?')?.target).toBe('/users/C%23%3F/public');
    const parts = fc.constantFrom('8', '#', '?', ' ', '\\', 'x23', 'u003F', '"', "'", '\n', '%', '&', ':');
    const texts = fc.array(parts, { maxLength: 5 }).map((all) => all.join(''));
    await fc.assert(
      fc.property(fc.oneof(texts, fc.array(texts, { maxLength: 1 })), (id) => {
        // If the template fails, the request keeps its target.
        expect(built(template, id)?.target).toMatch(/^\/$|^\/users\/[^?]*\/public$/);
      }),
      { numRuns: 200 },
    );
  });

  it.each([
    ['url: /users/{{ ID }}', '8?admin=1', '/users/8%3Fadmin=1'],
    ['url: /find?q={{ ID }}&tenant=a', 'b&tenant=c#', '/find?q=b%26tenant=c%23&tenant=a'],
    ["url: '/find?user={{ ID }}'", 'zoe+shop@example.com', '/find?user=zoe%2Bshop@example.com'],
    ['url: /find?q=mail:{{ ID | lower }}+new', 'A+b&c', '/find?q=mail:a%2Bb%26c+new'],
    ['url: /find?q={{ b64enc ID }}', '>>>', '/find?q=Pj4%2B'],
    ['url: /find?q={{ regexFind "[a-z+]+" ID }}', 'a+b', '/find?q=a%2Bb'],
    ['url: /find?q={{ replace " " "+" ID }}', 'a b&c', '/find?q=a+b%26c'],
    ['url: {{ printf "/find?q=%s&n=1" ID }}', 'a+b&c#', '/find?q=a%2Bb%26c%23&n=1'],
    ['url: {{ printf "/%[1]s?n=%d&q=%[1]v" ID 1 | quote }}', 'a&b', '/a%26b?n=1&q=a%26b'],
    ['url: {{ print "/find?q=" ID "&n=1" }}', 'a+b&c', '/find?q=a%2Bb%26c&n=1'],
    ['url: /find?{{ ID | printf "q=%s&n=1" }}', 'a+b&c#', '/find?q=a%2Bb%26c%23&n=1'],
    ['url: /find?n=1{{ printf "&q=%s" ID }}', 'a+b&c', '/find?n=1&q=a%2Bb%26c'],
    ['url: /find?q=name:{{ printf "%s&n=1" ID }}', 'a+b&c', '/find?q=name:a%2Bb%26c&n=1'],
    ['url: /find?q={{ printf "%s/x" ID }}', 'a+b&c', '/find?q=a%2Bb%26c/x'],
    ['url: /find?filter={{ printf "a=%s&b=1" ID }}', 'c&d', '/find?filter=a=c%26d%26b=1'],
    ['{{ $u := "/find?n=1" }}{{ $u = printf "%s&q=%s" $u ID }}url: {{ $u }}', 'a&b', '/find?n=1&q=a%26b'],
    ['{{ $q := printf "q=%s" ID }}url: {{ printf "/find?%s&n=1" $q }}', 'a&b', '/find?q=a%26b&n=1'],
    ['url: /v2{{ .req.URL.Path }}?a=1', '', '/v2/a%3Fb%23?a=1'],
    ['url: {{ printf "%s?%s" .req.URL.Path .req.URL.RawQuery }}', '', '/a%3Fb%23?next=/c?d'],
  ])('is escaped in %j', (template, id, target) => {
    expect(built(template, id, '/a%3Fb%23?next=/c?d')?.target).toBe(target);
  });

  it.each([
    ['url: {{ ID }}', 'https://b.test/page?n=2', '/page?n=2'],
    ['url: /api{{ ID }}', '/page?n=2', '/api/page?n=2'],
    ['url: /files/{{ ID }}', 'a/b%20c', '/files/a/b%20c'],
    ['{{ define "q" }}/find?a={{ . }}{{ end }}url: {{ template "q" ID }}', 'b?c', '/find?a=b?c'],
    [
      '{{ define "r" }}{{ if false }}{{ template "r" }}{{ template "r" }}{{ end }}/a{{ end }}url: {{ template "r" }}',
      '',
      '/a',
    ],
    ['url: /find?{{ ID }}', 'a=1+2&b=2', '/find?a=1+2&b=2'],
    ['url: /find?a=1&{{ ID }}', 'b=1+2&c=2', '/find?a=1&b=1+2&c=2'],
    ['url: /find?a=1{{ printf "&b=%s" ID }}', '2', '/find?a=1&b=2'],
    ['url: {{ printf "/find?%s" ID }}', 'a=1+2&b=2', '/find?a=1+2&b=2'],
    ['url: {{ printf "/tags/%s?a=1" ID }}', 'c++', '/tags/c++?a=1'],
    ['url: {{ printf "/find?q=%s&n=%s" (urlquery ID) (replace " " "+" ID) }}', 'a b', '/find?q=a+b&n=a+b'],
    ['url: {{ printf "/find?n=%.0f" (mulf ID 1e21) }}', 1, '/find?n=1000000000000000000000'],
    ['url: /find?s={{ printf "q=%s" ID | b64enc }}', 'a&b', '/find?s=cT1hJmI='],
    ['url: /find?s={{ printf "/a?q=%s" ID | urlquery }}', 'a&b', '/find?s=%2Fa%3Fq%3Da%26b'],
    ['url: /api{{ ID }}', '/page?q=a+b', '/api/page?q=a+b'],
    ['url: /tags/{{ ID }}', 'c++', '/tags/c++'],
    ['url: /find?q={{ ID }}', 'a/b%20c', '/find?q=a/b%20c'],
    ['url: /find?q={{ urlquery ID | lower }}', 'a b', '/find?q=a+b'],
    ['url: /find?q={{ join "+" ID }}', ['a', 'b'], '/find?q=a+b'],
    ['{{ $q := urlquery ID }}url: /find?q={{ print $q .req.URL.Path }}', 'a b', '/find?q=a+b/old/7'],
    ['url: /users/{{ urlquery ID }}/public', '8#', '/users/8%23/public'],
    ['url: http://b.test/{{ .req.RequestURI | trimPrefix "/" }}', '', '/old/7?c=1'],
    ['url: {{ regexReplaceAll "^/old/(.*)" .req.URL.Path "/new?id=$1" }}', '', '/new?id=7'],
    ['url: {{ printf "/users/%03d?a=1" (int ID) }}', 7, '/users/007?a=1'],
  ])('stays as it is in %j', (template, id, target) => {
    expect(built(template, id, '/old/7?c=1')?.target).toBe(target);
  });

  it('stays as it is in a `url` of the body', () => {
    expect(bodyOf(built('url: /a\nbody: |-\n  url: /b/{{ ID }}', 'c#d'))).toBe('url: /b/c#d');
  });
});

describe('RequestBuilder', () => {
  it("responds with 413 if the aliases in a client's YAML multiply", () => {
    const levels = Array.from({ length: 9 }, (_, n) => `a${n + 1}: &a${n + 1} [${Array(9).fill(`*a${n}`).join()}]`);
    const request = { ...post(['a0: &a0 [1]', ...levels].join('\n')), version: '1.1' as const };
    expect(build('body: {{ .req.YAMLBody | toJson | toJson }}', '/', request).response?.status).toBe(413);
  });

  it('builds a request from a method, URL, headers and body', () => {
    const template = `
      method: put
      url: https://b.test:8443/new/{{ .req.URL.Path | base }}?from={{ .req.Header.Get "x-user" }}
      headers:
        X-User: [{{ .req.Header.Get "X-User" | quote }}]
      body: "{{ .req.JSONBody.id }}"`;
    const headers = HeaderList.of(['x-user', 'ada']);
    const { result, ctx } = build(template, '/old/5', { ...post('{"id": 12345678901234567890}'), headers });
    const { request } = ctx;
    expect(result).toBe('');
    expect(request).toMatchObject({
      method: 'PUT',
      scheme: 'https',
      authority: 'b.test:8443',
      target: '/new/5?from=ada',
    });
    expect(request?.headers.get('x-user')).toBe('ada');
    expect(bodyOf(request)).toBe('12345678901234567890');
  });

  it('defaults to GET /', () => {
    expect(build('{{ "" }}').ctx.request).toMatchObject({ method: 'GET', target: '/', authority: '', body: null });
  });

  it('sends a form with files', () => {
    const { ctx } = build(
      'method: POST\nformData:\n  a: {value: "1"}\n  f: {fileName: \'x".txt\', value: "{{ .req.Method }}"}',
    );
    const [, boundary = ''] = /boundary=(\w+)$/.exec(ctx.request?.headers.get('content-type') ?? '') ?? [];
    expect(bodyOf(ctx.request).split(`--${boundary}`)).toEqual([
      '',
      '\r\nContent-Disposition: form-data; name="a"\r\n\r\n1\r\n',
      '\r\nContent-Disposition: form-data; name="f"; filename="x\\".txt"\r\nContent-Type: application/octet-stream\r\n\r\nGET\r\n',
      '--\r\n',
    ]);
  });

  it('escapes text that would terminate the URL', () => {
    const { ctx } = build(
      'url: "/find/{{ .req.URL.Path | base }}?q={{ .req.FormValue "q" }}"',
      '/a%20b?q=1%202%20HTTP',
    );
    expect(ctx.request?.target).toBe('/find/a%20b?q=1%202%20HTTP');
  });

  it.each(['body: |-\n  {{ .req.Body }}', 'body: "{{ .req.Body }}"', "body: '{{ .req.Body }}'"])(
    'keeps lines and quotes of a value in their place: %j',
    (template) => {
      const text = 'say "it\'s"\nurl: /admin';
      const { ctx } = build(template, '/', post(text));
      expect([ctx.request?.target, bodyOf(ctx.request)]).toEqual(['/', text]);
    },
  );

  it('copies a request with its body, so that both can be sent', () => {
    const bench = new FilterBench(requestBuilder, { sourceNamespace: 'DEFAULT' });
    const run = bench.send('/a', post('text'), (ctx) => (ctx.namespace = 'DEFAULT'));
    expect([run.result, bodyOf(run.ctx.request)]).toEqual(['', 'text']);
  });

  it.each<[string, string, Partial<PipelineRequest>, RegExp]>([
    ['an unknown method', 'method: what', {}, /not a supported HTTP method/],
    ['a URL of another scheme', 'url: file:///etc/passwd', {}, /must start with/],
    ['a URL with a line break', 'url: "/a\\nb"', {}, /control characters/],
    ['a host that is none', 'url: http://192.168.0.%31:8080/', {}, /not have a valid host/],
    ['a header that a value adds', 'headers: {X-A: [{{ .req.Body }}]}', post('a], X-B: [b'), /adds a field/],
    ['a field that a line break adds', 'body: {{ .req.Body }}', post('a\nurl: /admin'), /adds a field/],
    ['a body that is not JSON', 'body: "{{ .req.JSONBody.a }}"', post('a=b'), /the body is not valid JSON/],
  ])('refuses %s', (_, template, request, reason) => {
    const run = build(template, '/', request);
    expect([run.result, run.response?.status]).toEqual(['buildErr', 503]);
    expect(run.ctx.failure?.message).toMatch(reason);
  });
});
