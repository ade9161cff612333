import { expect, it } from 'vitest';
import type { GoObject } from '../values.ts';
import { filterSchemas } from '#proxy/filters/schemas.ts';
import { RequestObject, ResponseObject } from './template-http.ts';
import { knownFields } from './template-mistakes.ts';

function findings(kind: string, template: string) {
  const schema = filterSchemas.get(kind);
  return schema?.check?.(schema.spec.parse({ template }));
}

it.each([
  ['ResponseBuilder', 'status: 403', 'statusCode'],
  ['ResponseBuilder', '{{ if .req }}\nstatuscode: 403\n{{ end }}', 'statusCode'],
  ['ResponseBuilder', '{{ if .req }}\n{{ else -}}\nheader:\n  A: [b]\n{{ end }}', 'headers'],
  ['ResponseBuilder', '{ status: 403, body: "{{ .req.Host }}" }', 'statusCode'],
  ['ResponseBuilder', '{"body": {{ toJson .req.Host }}{{ if .req }}, "code": 403{{ end }}}', 'statusCode'],
  ['ResponseBuilder', '  "status": 403\n  {{ .data.more }}', 'statusCode'],
  ['ResponseBuilder', '{{ toJson (dict "status" 403) }}', 'statusCode'],
  ['RequestBuilder', 'method: GET\npath: /a', 'url'],
  ['RequestAdaptor', 'headers:\n  del: [Cookie]', 'header'],
  ['ResponseAdaptor', 'Body: {{ .resp.Body }}', 'body'],
])('warns that %s ignores a field of %j', (kind, template, meant) => {
  expect(findings(kind, template)).toEqual([
    ['template', expect.stringContaining(`mean \`${meant}\``), 'SuspiciousValue'],
  ]);
});

it.each([
  ['ResponseBuilder', 'statusCode: 200\nbody: |\n  status: ok\n  {{ "a" }}code: 1'],
  ['ResponseBuilder', '{{/*\nstatus: 403\n*/}}\nshared: &a b\nbody: *a'],
  ['RequestAdaptor', 'path:\n  replace: /a'],
  ['ResponseAdaptor', '{{ .resp.Body }}'],
  ['ResponseBuilder', '{ statusCode: {{ .data.code }}, {{ .data.more }} }'],
  ['ResponseBuilder', 'body: {{ dict "a" 1 | toJson | toJson }}'],
  ['ResponseBuilder', 'body: \'{{ dict "a" 1 | toJson }}\''],
  ['ResponseBuilder', 'statusCode: 4{{ if .req }}01{{ end }}{{ if not .req }}03{{ end }}'],
  ['RequestAdaptor', 'header:\n  set:\n{{ range $k, $v := .data }}\n    {{ $k }}: a\n{{ end }}'],
  ['ResultBuilder', '# a comment\n{{ if .req }}result1{{ else }}"result{{ .data.n }}"{{ end }}'],
  ['ResultBuilder', 'result{{ if .req }}0{{ end }}{{ if not .req }}1{{ end }}'],
])('accepts for %s the template %j', (kind, template) => {
  expect(findings(kind, template)).toEqual([]);
});

it.each([
  ['body: {{ .request.Method }}', 'line 1, column 10: the data of a template has no field `.request`; did you mean'],
  [
    'body: a\n{{ if .req.Headers }}{{ end }}',
    'line 2, column 7: a request has no field `.Headers`; did you mean `.Header`?',
  ],
  ['body: {{ .requests.a.URL.path }}', 'a URL has no field `.path`; did you mean `.Path`?'],
  ['{{ range .data.a }}{{ $.responses.a.Statuscode }}{{ end }}', 'a response has no field `.Statuscode`'],
  ['{{ if not (regexMatch "(" .req.Host) }}{{ end }}', 'line 1, column 23: '],
  ['statusCode: 200\n  body: {{ .req.Host }}', 'the template prints invalid YAML'],
  ['statusCode: 700\nbody: "{{ .req.Host }}"', '`statusCode` is "700"'],
  ['hello', 'must print a map'],
])('warns about the mistake in %j', (template, message) => {
  expect(findings('ResponseBuilder', template)).toEqual([
    ['template', expect.stringContaining(message), 'SuspiciousValue'],
  ]);
});

it.each([
  'body: {{ .req.JSONBody.any.field }} {{ .data.any }} {{ .req.Header.Accept }}',
  '{{ with .req }}body: {{ .Method }}{{ end }}',
  'statusCode: {{ .resp.StatusCode }}\nheaders: {{ toJson .resp.Header }}',
  'body: |{{ .req.Body | nindent 2 }}',
  'headers: {a: [b]{{ .data.more }}}',
  '{{ .data.whole }}',
])('finds no mistake in %j', (template) => {
  expect(findings('ResponseBuilder', template)).toEqual([]);
});

it('knows the fields that requests, responses and URLs have at run time', () => {
  const { members } = RequestObject.prototype;
  const url = members.get('URL')?.read({ request: { target: '/' } } as never) as GoObject;
  expect(new Set(knownFields.request)).toEqual(new Set(members.keys()));
  expect(new Set(knownFields.response)).toEqual(new Set(ResponseObject.prototype.members.keys()));
  expect(new Set(knownFields.url)).toEqual(new Set(url.members.keys()));
});

it.each([
  ['ResponseBuilder', '{"user": "{{ .claims.sub }}"}', 'as the text of `body`'],
  ['ResponseBuilder', 'body: { id: {{ .params.id }} }', '`body` is a map'],
  ['ResponseBuilder', 'body: {{ dict "a" 1 | toJson }}', '`body` is a map'],
  ['ResponseBuilder', 'Hello {{ .req.Host }}', 'must print a map'],
  ['RequestBuilder', '{ formData: { a: b } }', 'fields such as `value`'],
  ['RequestAdaptor', 'header: { X-A: b }', '`header.X-A`, which this filter fails on'],
  ['RequestAdaptor', 'path: /users/{{ .params.id }}', 'fields such as `replace`'],
  ['ResultBuilder', '{{ eq .req.Method "GET" }}', 'the result `unknown`'],
  ['ResponseBuilder', 'body: {{ .request.Host }}', '`.req`?'],
  ['ResponseBuilder', 'body: {{ .response.user.Body }}', '`.responses`?'],
  ['ResponseBuilder', 'body: {{ .req.Path }}', '`.URL.Path`?'],
  ['ResultBuilder', '{{ if .req.Host == "a" }}{{ end }}', '`eq A B`'],
  ['ResultBuilder', '{{ if .req.Host!="a" }}{{ end }}', '`ne A B`'],
])('tells the author of a %s what is wrong with %j', (kind, template, says) => {
  expect(findings(kind, template)?.map(([, message]) => message)).toEqual([expect.stringContaining(says)]);
});

it('warns if a printed `header` always replaces that of the filter', () => {
  const schema = filterSchemas.get('RequestAdaptor');
  const check = (template: string) => schema?.check?.(schema.spec.parse({ template, header: { del: ['Cookie'] } }));
  expect(check('header: { set: { A: b } }')?.join()).toContain("the filter's whole `header`");
  expect(check('{{ if .req }}header: { set: { A: b } }{{ end }}')).toEqual([]);
});
