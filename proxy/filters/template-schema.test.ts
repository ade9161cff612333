import { expect, it } from 'vitest';
import { filterSchemas } from './schemas.ts';

function findings(kind: string, template: string): unknown {
  const schema = filterSchemas.get(kind);
  return schema?.check?.(schema.spec.parse({ template }));
}

it.each([
  ['ResponseBuilder', 'status: 403', 'statusCode'],
  ['ResponseBuilder', '{{ if .req }}\nstatuscode: 403\n{{ end }}', 'statusCode'],
  ['ResponseBuilder', '{{ if .req }}\n{{ else -}}\nheader:\n  A: [b]\n{{ end }}', 'headers'],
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
  ['ResponseAdaptor', 'url: a'],
])('accepts for %s the template %j', (kind, template) => {
  expect(findings(kind, template)).toEqual([]);
});
