import { expect, it } from 'vitest';
import { compileTemplate } from '#proxy/toolkit/template/template.ts';
import { unescapedUrlValue } from './url-values.ts';

const messageOf = (template: string): string | null => unescapedUrlValue(compileTemplate(template).tree);

it.each([
  ["url: '/users/{{ .req.JSONBody.id }}/public'", '.req.JSONBody.id'],
  ['url: /users/{{ .req.JSONBody.Host }}', '.req.JSONBody.Host'],
  ['url: http://a.test/find/{{ .req.Header.Get "X-Q" | lower }}', '.req.Header.Get'],
  ['url: /users/{{ base .req.URL.Path }}/public', '.req.URL.Path'],
  ['url: /users/{{ (.req.Cookie "id").Value }}', '.req.Cookie.Value'],
  ['url: /a/{{ .claims.sub | urlquery }}/{{ $.responses.user.JSONBody.team }}', '.responses.user.JSONBody.team'],
  ['{{ $user := .resp.JSONBody }}\nurl: /a/{{ $user.id }}', '.resp.JSONBody.id'],
  ['{{ with .req.JSONBody }}\nurl: /a/{{ .id }}\n{{ end }}', '.req.JSONBody.id'],
  ['url: /a{{ range .req.JSONBody.ids }}/{{ . }}{{ end }}', '.req.JSONBody.ids'],
])('warns of %j', (template, field) => {
  expect(messageOf(template)).toContain(`\`${field}\` goes into \`url\` unescaped`);
});

it.each([
  'url: /users/{{ .req.JSONBody.id | urlquery }}',
  'url: /users/{{ urlQueryEscape (base .req.URL.Path) }}',
  'url: /find?q={{ .req.JSONBody.q }}',
  'url: /users/{{ int .req.JSONBody.id }}',
  'url: /users/{{ regexFind "[0-9]+" .req.URL.Path }}',
  '{{ $id := .req.JSONBody.id | urlquery }}\nurl: /users/{{ $id }}',
  'url: /v2{{ .req.URL.Path | trimPrefix "/v1" }}?{{ .req.URL.RawQuery }}',
  'url: http://{{ .req.Host }}{{ .req.RequestURI }}',
  'url: "{{ .responses.page.JSONBody.next }}"',
  'url: /users/{{ .data.PIPELINE.id }}',
  'url: /users/{{ if .req.JSONBody.all }}all{{ end }}\nbody: /{{ .req.JSONBody.id }}',
])('accepts %j', (template) => {
  expect(messageOf(template)).toBeNull();
});

it('shows the step that replaces the template, without its credentials', () => {
  const url = 'https://a.test/users/{{ .req.JSONBody.id }}?by={{ .claims.sub | urlquery }}&api_key=s3cret';
  expect(messageOf(`method: post\nurl: '${url}'`)).toContain(
    "request: { method: POST, path: '/users/{{ .req.JSONBody.id }}', query: { by: '{{ .claims.sub }}', api_key: '...' } }",
  );
});
