import { describe, expect, it } from 'vitest';
import { fc } from '#test/support/property.ts';
import { noNginxClass } from '../annotations/options.ts';
import { blockDirectives, syntaxes } from '../snippets/directives.ts';
import { service } from '#test/support/fixtures/ingress-manifests.ts';
import { nginxIngress } from '#test/support/gateway/nginx-world.ts';
import { ingressOfFiles } from '#operator/dialects/ingress/compile/options.ts';
import { readDocument, compile } from '#test/support/extensions.ts';

/** Returns the findings of the Ingress `b`. */
function findings(documents: Readonly<Record<string, unknown>>[], snippets = true): string {
  const objects = [...service('app', 1), ...documents].flatMap((document) => readDocument(document, '').objects);
  const ingress = { ...ingressOfFiles, externalNames: false, nginx: { ...noNginxClass, className: 'nginx', snippets } };
  const { diagnostics } = compile(objects, { portMode: 'files', ingress });
  return (diagnostics.get('Ingress/default/b') ?? []).map(({ code, message }) => `${code}: ${message}`).join('\n');
}

function verdict(snippet: string): string {
  return findings([nginxIngress('b', { 'server-snippet': snippet })]);
}

describe('verdicts on snippets', () => {
  it.each([
    ['server_tokens off; location /a { proxy_pass http://app.default.svc; }', /^AnnotationsWork[^\n]*$/],
    ['\n\nroot /srv;', /^ForeignProtection.*line 3: `root`/],
    ['access_by_lua_block { x = "}" }', /^ForeignProtection.*needs Lua/],
    ['if ($country) { return 403; }', /^ForeignProtection.*`\$country`/],
    ['add_header A $country;', /^AnnotationNotApplied.*`\$country`/],
    ['keepalive_timeout 5;', /^AnnotationNotApplied.*line 1: `keepalive_timeout`/],
    ['server_tokens off\ndeny all;', /^InvalidAnnotation.*add `;`/],
    ['deny 10.0.0.0/33;', /^InvalidAnnotation.*"10.0.0.0\/33"/],
    ['auth_basic staff;', /^ForeignProtection.*can only be `off`/],
    ['location ~ (a)\\1 { deny all; }', /^ForeignProtection.*back-reference/],
    ['set ${access-granted} 1;', /^InvalidAnnotation/],
    ['set $remote_addr $arg_ip;', /^ForeignProtection.*cannot change/],
    ['proxy_cache a; proxy_no_cache $arg_private;', /^AnnotationNotApplied.*`proxy_cache` is left out/],
    ['proxy_cache a;', /^AnnotationNotApplied.*`proxy_cache` is left out.*proxy-buffering/],
    ['location /a { proxy_pass http://$arg_to; }', /^ForeignProtection.*fixed host/],
    ['location /a { proxy_pass http://app$arg_to; }', /^ForeignProtection.*fixed host/],
    ['location /a { proxy_pass http://app.team.svc.cluster.local.; }', /not a Service of namespace default; name/],
    ['location /a { proxy_pass http://192.0.2.1; }', /not a Service of namespace default; name/],
    ['location /a { proxy_pass https://example.com; }', /--external-names/],
  ])('%j', (snippet, expected) => {
    expect(verdict(snippet)).toMatch(expected);
  });

  it('name the setting that turns snippets on', () => {
    const found = findings([nginxIngress('b', { 'configuration-snippet': 'expires 1h;' })], false);
    expect(found).toMatch(/^ForeignProtection.*`nginxSnippets: true`/);
  });

  it.each([
    ['root /srv;', true, /^ForeignProtection.*another Ingress/],
    ['deny all;', false, /^ForeignProtection.*another Ingress.*snippets are off/],
    ['expires 1h;', false, /^$/],
    ['return 301 /a;', true, /^AnnotationDiffers.*only refusals are inherited/],
  ])('reach another Ingress of the host: %j', (snippet, isOn, expected) => {
    const owner = nginxIngress('a', { 'server-snippet': snippet }, { host: 'b', paths: { '/a': 'app' } });
    expect(findings([owner, nginxIngress('b', {})], isOn)).toMatch(expected);
  });

  it('accept a long list of redirects', () => {
    const lines = Array.from({ length: 500 }, (_, index) => `rewrite ^/old/${index}$ /new/${index} permanent;`);
    expect(verdict(lines.join('\n'))).toMatch(/^AnnotationsWork[^\n]*$/);
  });

  it('are given for any arguments', async () => {
    const word = fc.constantFrom(
      ...'"" on off all 1h 403 /a ~ ~( = ($uri) $a $1 -s a:b http://app/ last __proto__'.split(' '),
    );
    const directive = fc
      .constantFrom(...syntaxes)
      .chain(([name, { least, maxArgs }]) =>
        fc
          .array(word, { minLength: least, maxLength: Math.min(maxArgs, 3) })
          .map((args) => `${name} ${args.join(' ')} ${blockDirectives.has(name) ? '{}' : ';'}`),
      );
    const property = fc.property(directive, directive, (outer, inner) => {
      expect(verdict(`${outer} location /a { proxy_pass http://app; ${inner} }`)).toMatch(
        /^((Annotation|InvalidAnnotation|ForeignProtection).*\n?)+$/,
      );
    });
    await fc.assert(property, { numRuns: 200 });
  });
});
