import { expect, it } from 'vitest';
import { filterLabel, withCauseLabels } from '#operator/admin/traffic/filter-labels.ts';
import { shownAnnotations } from '#operator/admin/console/views/shown-annotations.ts';
import { ingressOfFiles } from '#operator/dialects/ingress/compile/options.ts';
import { compile, readDocument } from '#test/support/extensions.ts';
import { service } from '#test/support/fixtures/ingress-manifests.ts';
import { nginxIngress } from '#test/support/gateway/nginx-world.ts';
import { catalogue, nginxPrefix } from './catalogue.ts';
import { noNginxClass } from './options.ts';

/** The pipeline of the Ingress `b`. */
function pipelineOf(keys: Record<string, string>, config: Record<string, string> = {}) {
  const documents = [...service('app', 1), nginxIngress('b', keys)];
  const objects = documents.flatMap((document) => readDocument(document, '').objects);
  const nginx = { ...noNginxClass, className: 'nginx', snippets: true, config };
  const { upserts } = compile(objects, { portMode: 'files', ingress: { ...ingressOfFiles, nginx } });
  const made = upserts.find(({ unit }) => unit.name.startsWith('pipeline/Ingress/default/b/app'));
  const filters = made?.unit.kind === 'pipeline' ? made.unit.content.filters : [];
  return { made, labels: filters.map(({ name }) => filterLabel(made, name)) };
}

it.each<Record<string, string>>([
  { 'allowlist-source-range': '10.0.0.0/8' },
  { 'denylist-source-range': '10.0.0.0/8' },
  { 'app-root': '/app' },
  { 'auth-url': 'http://auth.test/' },
  { 'configuration-snippet': 'more_set_headers "A: b";' },
  { 'configuration-snippet': 'deny 10.0.0.1;' },
  { 'configuration-snippet': 'sub_filter a b;' },
  { 'server-snippet': 'location /a { return 404; }' },
  { 'custom-http-errors': '404' },
  { 'default-backend': 'app' },
  { 'enable-access-log': 'false' },
  { 'enable-cors': 'true' },
  { 'limit-connections': '1', 'limit-rpm': '1', 'limit-rps': '1' },
  { 'proxy-cookie-domain': 'a b', 'proxy-cookie-path': '/a /b' },
  { 'rewrite-target': '/b', 'x-forwarded-prefix': '/a' },
  { 'temporal-redirect': 'https://a.test' },
  { 'upstream-vhost': 'a.test' },
])('names the filters of %j, and sends no origin to proxies', (keys) => {
  const { made, labels } = pipelineOf(keys);
  expect(new Set(labels.join().match(/(?<=`)[a-z-]+(?=`)/g))).toEqual(new Set(Object.keys(keys)));
  expect(labels).not.toContain(null);
  expect(JSON.stringify(made?.unit)).not.toContain('"origin":');
});

it('names the option of the class if the Ingress has no such annotation', () => {
  const { labels } = pipelineOf({}, { 'whitelist-source-range': '10.0.0.0/8' });
  expect(labels.join()).toContain('`whitelist-source-range` of `nginxClass.config`');
});

it('blames only the refusing annotations for the refusals of a route', () => {
  const { made } = pipelineOf({ 'allowlist-source-range': '10.0.0.1', 'enable-cors': 'true' });
  const labelled = (kind: 'refusing' | 'slow') => withCauseLabels(made ? [made] : [], kind, 'filter rules (Rewriter)');
  expect([labelled('refusing'), labelled('slow')]).toEqual([
    '`allowlist-source-range`',
    '`enable-cors`, `allowlist-source-range`',
  ]);
});

it('rebuilds no unit if only an origin changes', () => {
  const [older, newer] = ['whitelist', 'allowlist'].map((name) => pipelineOf({ [`${name}-source-range`]: '10.0.0.1' }));
  expect(newer?.made?.unit.hash).toBe(older?.made?.unit.hash);
  expect(newer?.labels.join()).toContain('allowlist-source-range');
});

it('has decided for each annotation whether the console shows its value', () => {
  const shown = shownAnnotations(Object.fromEntries([...catalogue.keys.keys()].map((key) => [nginxPrefix + key, '1'])));
  const hidden = Object.keys(shown).flatMap((name) => (shown[name] === '1' ? [] : name.slice(nginxPrefix.length)));
  expect(hidden.toSorted()).toEqual([
    'auth-cache-key',
    'auth-request-redirect',
    'auth-signin',
    'auth-snippet',
    'auth-tls-error-page',
    'auth-url',
    'canary-by-header-pattern',
    'canary-by-header-value',
    'configuration-snippet',
    'mirror-target',
    'modsecurity-snippet',
    'modsecurity-transaction-id',
    'permanent-redirect',
    'proxy-redirect-from',
    'proxy-redirect-to',
    'server-snippet',
    'stream-snippet',
    'temporal-redirect',
  ]);
});
