import { execFileSync } from 'node:child_process';
import { chmodSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { folderWith } from '#test/support/fixtures/folder.ts';
import { runCommand } from '#test/support/gateway/run-command.ts';
import { diffCommand } from '../../diff/diff.ts';
import { migrateCommand } from '../../migrate/migrate.ts';
import { validate } from '../../validate.ts';

const object = (type: string, name: string, rest = '') =>
  `apiVersion: ${type.split(' ')[0]}\nkind: ${type.split(' ')[1]}\nmetadata: { name: ${name} }\n${rest}\n`;
const own = 'easegress.megaease.com/v1alpha1';
const ingress = (host = 'shop.example', annotation = '') =>
  object(
    'networking.k8s.io/v1 Ingress',
    `shop, annotations: { ${annotation && `nginx.ingress.kubernetes.io/${annotation}`} }`,
    `spec: { rules: [{ host: '${host}', http: { paths: [{ path: /, pathType: Prefix, backend: { service: { name: shop, port: { number: 80 } } } }] } }] }`,
  );
const service = object('v1 Service', 'shop', 'spec: { ports: [{ port: 80 }] }');
const base = { 'base/ingress.yaml': ingress(), 'base/service.yaml': service };
const release = object('helm.toolkit.fluxcd.io/v2 HelmRelease', 'shop');
const server = object(`${own} HTTPServer`, 'web', 'spec: { port: 80, rules: [{ paths: [{ backend: app }] }] }');
const pipeline = (filter: string) => object(`${own} Pipeline`, 'app', `spec: { filters: [{ name: f, ${filter} }] }`);
const login = pipeline(
  'kind: Validator, basicAuth: { users: { valueFrom: { secretKeyRef: { name: users, key: auth } } } }',
);
type Files = Parameters<typeof folderWith>[0];
const check = (files: Files) => runCommand(validate, [folderWith({ ...base, ...files })]);

describe('validate', () => {
  it.each<[string, Files]>([
    ['2 files with values', { 'values.yaml': 'kind: DaemonSet\nname: logs', 'mkdocs.yml': 'a: !!python/name:x' }],
    [
      '2 files with values',
      { 'a.yaml': 'kind: Workers\nname: pool', 'b.yaml': 'metadata: { type: Machines }\nspec: { labels: [small] }' },
    ],
    ['1 patch', { 'p.yaml': '- { op: remove, path: /spec }' }],
    ['1 patch', { 'base/kustomization.yaml': 'patches: [{ path: p.yaml }]', 'base/p.yaml': ingress('a b') }],
    ['1 further variant', { 'prod/kustomization.yaml': 'resources: [i.yaml]', 'prod/i.yaml': ingress() }],
    [
      '1 Helm chart',
      { 'c/Chart.yaml': 'name: c', 'c/values.yaml': 'a: 1', 'c/templates/i.yaml': ingress('{{ .Values.host }}') },
    ],
    [
      '1 encrypted file',
      {
        'a.yaml': login,
        'w.yaml': server,
        's.yaml': object('v1 Secret', 'users', 'data: { auth: "ENC[x]" }\nsops: { mac: x }'),
      },
    ],
    ['1 encrypted file', { 's.yaml': Buffer.from('\0GITCRYPT\0ab') }],
    [
      '2 objects of other programs',
      { 'a.yaml': object('tekton.dev/v1 Pipeline', 'a'), 'b.yaml': object('networking.istio.io/v1 Gateway', 'a') },
    ],
    [
      '2 files with templates or variables',
      { 'a.yaml': object('v1 Service', '${APP}'), 'b.yaml': object('v1 Service', '"${APP}"') },
    ],
    ['1 release', { 'base/service.yaml': release }],
    ['1 release', { 'base/service.yaml': 'releases: [{ name: shop, chart: charts/shop }]' }],
    ['1 file with templates', { 'n.yaml': object('v1 Namespace', '$(app-namespace)') }],
    ['1 further variant', { 'base/kustomization.yaml': 'resources: [ingress.yaml]', 'base/other.yaml': ingress() }],
    ['1 further variant', { 'base/step-2.yaml': `${service}---\n${object('apps/v1 Deployment', 'shop')}` }],
    ['1 file with values', { 'a.yaml': `${object('tekton.dev/v1 Pipeline', 'a')}  - [` }],
    ...[
      'networking.istio.io/v1 ServiceEntry',
      'serving.knative.dev/v1 Service',
      'networking.gke.io/v1 Ingress',
      'gateway.networking.x-k8s.io/v1alpha1 XListenerSet',
      'gateway.networking.k8s.io/v1alpha2 BackendLBPolicy',
      'fluentbit.fluent.io/v1alpha2 Filter',
      'example.com/v1 ConsulServiceRegistry',
      'example.com/v1 ServiceList',
    ].map((type): [string, Files] => ['1 object of another program', { 'a.yaml': object(type, 'a') }]),
  ])('skips %s without an error', async (note, files) => {
    const { code, out } = await check(files);
    expect([code, out]).toEqual([0, expect.stringContaining(`note: skipped ${note}`)]);
  });

  it.each<[string, Files]>([
    ['broken YAML', { 'a.yaml': `${server}  - [` }],
    ['no kind', { 'a.yaml': server.replace(/kind.*\n/, '') }],
    ['an Ingress without a kind', { 'a.yaml': ingress().replace(/kind.*\n/, '') }],
    ["no kind in Easegress's form", { 'a.yaml': 'name: a\nfilters: []' }],
    ['a misspelt kind', { 'a.yaml': ingress().replace('Ingress', 'Ingres') }],
    ['a misspelt group', { 'a.yaml': server.replace('megaease', 'megaese') }],
    ['an old version', { 'a.yaml': ingress().replace('networking.k8s.io/v1', 'extensions/v1beta1') }],
    ['a template without quotes', { 'a.yaml': pipeline('kind: ResponseBuilder, template: {{ .req.Host }}') }],
    ['another encoding', { 'a.yaml': Buffer.from(`# é\n${server}`, 'latin1') }],
    ['a missing Service', { 'base/service.yaml': object('apps/v1 Deployment', 'shop') }],
    ['a misspelt group of Kubernetes', { 'a.yaml': ingress().replace('networking', 'netwroking') }],
    ['a damaged Ingress in a file of another name', { 'x/kustomization.yaml': ingress('a b').replace('shop', 'x') }],
    ['a missing Pipeline beside a chart of another program', { 'w.yaml': server, 'r.yaml': release }],
    [
      'a duplicate that a kustomization lists',
      { 'base/kustomization.yaml': 'resources: [ingress.yaml, j.yaml]', 'base/j.yaml': ingress() },
    ],
    [
      'a policy with a repeated key',
      { 'p.yaml': object('gateway.envoyproxy.io/v1alpha1 SecurityPolicy', 'a', 'spec: { a: 1, a: 2 }') },
    ],
    [
      'a policy without apiVersion',
      { 'p.yaml': 'kind: SecurityPolicy\nmetadata: { name: a }\nspec: { targetRefs: [] }' },
    ],
    ['a route without a kind', { 'r.yaml': 'metadata: { name: a }\nspec: { rules: [] }' }],
    [
      'a damaged route beside braces',
      { 'r.yaml': `${ingress()}spec: {}\n---\n${object('v1 ConfigMap', 'a', "data: { a: '{{ b }}' }")}` },
    ],
    ['a duplicate', { 'other/i.yaml': ingress() }],
    ['a damaged variant', { 'prod/kustomization.yaml': 'resources: [i.yaml]', 'prod/i.yaml': ingress('a b') }],
    [
      'a mistake beside a variable',
      { 'a.yaml': object(`${own} HTTPServer`, 'a', 'spec: { port: "${PORT}", https: 3 }') },
    ],
  ])('still fails for %s', async (_, files) => {
    expect((await check({ 'values.yaml': 'a: 1', ...files })).code).toBe(1);
  });

  const api = 'gateway.networking.k8s.io/v1';
  const gateway = (more: string) =>
    object(
      `${api} Gateway`,
      'edge',
      `spec: { gatewayClassName: easegress, listeners: [{ name: a, port: 8443, protocol: HTTPS, tls: { certificateRefs: [{ name: pair }] } }], ${more} }`,
    );
  const policy = (trust: string) =>
    object(
      `${api} BackendTLSPolicy`,
      'p',
      `spec: { targetRefs: [{ kind: Service, name: made }], validation: { hostname: a.example, ${trust} } }`,
    );
  const authority = 'caCertificateRefs: [{ kind: ConfigMap, name: ca }]';

  it.each([
    ['Service/default/made', policy('wellKnownCACertificates: System')],
    ['ConfigMap/default/ca', policy(authority)],
    ['ConfigMap/default/ca', gateway(`tls: { frontend: { default: { validation: { ${authority} } } } }`)],
    ['Secret/default/made', gateway('tls: { backend: { clientCertificateRef: { name: made } } }')],
    ['Gateway/default/made', object(`${api} HTTPRoute`, 'r', 'spec: { parentRefs: [{ name: made }] }')],
    ['Pipeline/default/app', server],
    [
      'Plan/default/made',
      object(`${own} Consumer`, 'c', `spec: { plan: made, keys: [{ sha256: ${'a'.repeat(64)} }] }`),
    ],
  ])('assumes %s only beside a chart that may create it', async (key, text) => {
    const template = `{{ if .Values.on }}\n${server}---\n${login}---\n${object(`${own} Plan`, 'p')}{{ end }}`;
    const chart = { 'c/Chart.yaml': 'name: c', 'c/templates/all.yaml': template };
    const run = async (files: Files) => JSON.parse((await runCommand(validate, [folderWith(files), '-o', 'json'])).out);
    expect(JSON.stringify((await run({ 'a.yaml': text })).findings)).toContain(
      `${key.replace('/', ' ')} does not exist`,
    );
    const { errors, assumed, findings } = await run({ 'a.yaml': text, ...chart });
    expect([errors, assumed], JSON.stringify(findings)).toEqual([0, expect.arrayContaining([key])]);
  });

  it('reports no error for an unsubstituted variable, nor for objects that refer to its object', async () => {
    const { code, out } = await check({
      'w.yaml': server,
      'p.yaml': pipeline('kind: Proxy, pools: [{ servers: [{ url: "${URL}" }] }]'),
    });
    expect([code, out.match(/UnexpandedVariable/g)?.length], out).toEqual([0, 2]);
  });
});

describe('migrate', () => {
  it.each([
    [ingress('shop.${DOMAIN}'), 'undecided'],
    [ingress('shop.example', 'allowlist-source-range: "${OFFICE}"'), 'undecided'],
    [ingress('shop.${DOMAIN}', 'fastcgi-index: index.php'), 'incomplete'],
  ])('assesses an Ingress beside a Helm release, and reports the release as skipped: %#', async (text, outcome) => {
    const { out } = await runCommand(migrateCommand, [
      'nginx',
      folderWith({ 'i.yaml': text, 'r.yaml': release }),
      '-o',
      'json',
    ]);
    expect(JSON.parse(out), out).toMatchObject({
      ingresses: [{ outcome }],
      notes: expect.arrayContaining([expect.stringContaining('Helm')]),
    });
  });

  const grant = object(
    'gateway.networking.k8s.io/v1beta1 ReferenceGrant',
    'g, namespace: b',
    'spec: { from: [{ group: networking.k8s.io, kind: Ingress, namespace: default }], to: [{ group: "", kind: Service }] }',
  );

  it.each([
    ['real.default.svc.cluster.local', '', 'Work as they are'],
    ['real.b.svc', '', 'create a ReferenceGrant'],
    ['real.b.svc', grant, 'Work as they are'],
    ['shop.default.svc', '', 'Would answer 503'],
    ['a.example, ports: [{ port: 80, targetPort: 5000 }]', '', '`targetPort` 5000'],
  ])('follows the ExternalName %s', async (target, more, expected) => {
    const services = ['real', 'real, namespace: b'].map((name) => service.replace('shop', name));
    const all = [
      ingress(),
      object('v1 Service', 'shop', `spec: { type: ExternalName, externalName: ${target} }`),
      ...services,
      more,
    ];
    expect((await runCommand(migrateCommand, ['nginx', '-', '--external-names'], all.join('---\n'))).out).toContain(
      expected,
    );
  });
});

describe('diff', () => {
  const settings = (domain: string) => object('v1 ConfigMap', 'settings', `data: { DOMAIN: ${domain} }`);
  const old = {
    ...base,
    'values.yaml': 'a: 1',
    'c.yaml': settings('a'),
    'v.yaml': ingress('v.${DOMAIN}').replace('shop', 'v'),
  };

  it.each<[Files, string]>([
    [{ 'values.yaml': '# Only a comment.\na:   1', 'd.yaml': object('apps/v1 Deployment', 'a') }, ''],
    [{ 'values.yaml': 'a: 2' }, 'values.yaml (file with values or other data) changes'],
    [{ 'values.yaml': '' }, 'values.yaml'],
    [{ 'p.yaml': '- { op: remove, path: /spec/tls }' }, 'p.yaml (patch) changes'],
    [{ 'c.yaml': settings('b') }, 'changes the variable DOMAIN'],
    [{ 'v.yaml': '' }, 'Ingress default/v changes and has variables'],
  ])('reports edits that need rendering as undecided: %j', async (edit, expected) => {
    const { out } = await runCommand(diffCommand, [
      '--from',
      folderWith(old),
      folderWith({ ...old, ...edit }),
      '-o',
      'json',
    ]);
    expect(JSON.parse(out).undecided).toEqual(expected === '' ? [] : [expect.stringContaining(expected)]);
  });

  it('renders both sides with -k, each with its own base', async () => {
    // Like `kustomize build DIR` for an overlay that only names its base.
    const bin = folderWith({ kustomize: '#!/bin/sh\n[ "$1" = build ] && cat "$2/../base/ingress.yaml"' });
    chmodSync(join(bin, 'kustomize'), 0o755);
    const cwd = folderWith({
      'base/ingress.yaml': ingress('shop.example', 'allowlist-source-range: 10.0.0.0/8'),
      'prod/kustomization.yaml': 'resources: [../base]',
    });
    for (const line of ['init -q', 'add .', '-c user.name=a -c user.email=a@example.com commit -qm a'])
      execFileSync('git', line.split(' '), { cwd });
    writeFileSync(join(cwd, 'base/ingress.yaml'), ingress());
    const run = (PATH: string, folder = 'prod') =>
      runCommand(diffCommand, ['--from', 'HEAD', '-k', join(cwd, folder)], '', { PATH });
    expect((await run(`${bin}:${process.env['PATH']}`)).out).toContain('Less protected');
    await expect(run(`${bin}:${process.env['PATH']}`, 'none')).rejects.toThrow('`kustomize build` fails');
    await expect(run(cwd)).rejects.toThrow('-k needs `kustomize` or `kubectl`');
  });
});
