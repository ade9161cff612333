import { loadAll } from 'js-yaml';
import { describe, expect, it } from 'vitest';
import { hostRule, ingress, service } from '#test/support/fixtures/ingress-manifests.ts';
import { manifest } from '#test/support/fixtures/manifests.ts';
import { nginxIngress } from '#test/support/gateway/nginx-world.ts';
import { runCommand } from '#test/support/gateway/run-command.ts';
import { convertCommand } from './convert.ts';

interface Written {
  readonly kind: string;
  readonly metadata: { readonly name: string };
  readonly spec: Readonly<Record<string, readonly unknown[]>>;
}

async function convert(objects: readonly Readonly<Record<string, unknown>>[], ...flags: string[]) {
  const input = manifest(...service('app', 1), ...objects);
  const { code, out, err } = await runCommand(convertCommand, ['ingress', '-f', '-', ...flags], input);
  const written = loadAll(out) as Written[];
  return { code, err, written, names: written.map(({ kind, metadata }) => `${kind} ${metadata.name}`) };
}

const rules = [hostRule('a.test', { '/': 'app' })];
const ours = (key: string, value: string) => ({ annotations: { [`easegress.ingress.kubernetes.io/${key}`]: value } });

describe('easegress convert ingress', () => {
  it('writes only objects of the Gateway API for an Ingress without annotations', async () => {
    const { code, err, names, written } = await convert([ingress('web', { rules })]);
    expect([code, err, names]).toEqual([0, 'converted 1 of 1 Ingress\n', ['Gateway web', 'HTTPRoute web']]);
    expect(written[1]?.spec).toEqual({
      parentRefs: [{ name: 'web', port: 80 }],
      hostnames: ['a.test'],
      rules: [{ matches: [{ path: { type: 'PathPrefix', value: '/' } }], backendRefs: [{ name: 'app', port: 80 }] }],
    });
  });

  it.each([
    [{ spec: { rules: [{ host: 'old' }] } }, 1, 'it redirects the whole host old; give its rule the path `/`'],
    [{ paths: { '/a': 'app' } }, 0, 'requests for old that match no path are no longer redirected'],
    [{ paths: { '/': 'app' } }, 0, ''],
  ])('says what becomes of the redirect of a host with %j', async (more, expected, message) => {
    const old = nginxIngress('old', { 'permanent-redirect': 'https://new.test/' }, more);
    const { code, err } = await convert([old], '--nginx-class=nginx');
    const said = /(?:it redirects|requests for).*/.exec(err)?.[0] ?? '';
    expect({ code, said }).toEqual({ code: expected, said: message && expect.stringContaining(message) });
  });

  it.each([
    ['https://login.example/auth', {}, false],
    ['https://login.example/auth', { 'nginx.ingress.kubernetes.io/proxy-ssl-verify': 'off' }, true],
    ['https://app.default/auth', {}, true],
  ])('keeps whether the server of `auth-url: %s` is verified with %j', async (url, more, skips) => {
    const annotations = { 'nginx.ingress.kubernetes.io/auth-url': url, ...more };
    const { written } = await convert([ingress('web', { rules }, { annotations })]);
    expect(JSON.stringify(written)).toContain(url);
    expect(JSON.stringify(written).includes('insecureSkipVerify')).toBe(skips);
  });

  it('attaches routes to an existing Gateway, and names the certificates that it needs', async () => {
    const tls = [{ hosts: ['a.test'], secretName: 'a' }];
    const { err, written } = await convert([ingress('web', { rules, tls })], '--gateway', 'infra/main');
    expect(written.map(({ spec }) => spec['parentRefs'])).toEqual(
      [443, 80].map((port) => [{ name: 'main', namespace: 'infra', port }]),
    );
    expect(err).toContain('Gateway infra/main needs a certificate for a.test on port 443');
  });

  it('does not reuse the name of a hand-written object, but reuses its own names', async () => {
    const slow = ingress('app', { rules }, ours('proxy-timeout', '5m'));
    const first = await convert([slow]);
    expect((await convert([slow, ...first.written.map((one) => ({ ...one }))])).names).toEqual(first.names);
    const own = { ...first.written[2], metadata: { name: 'app' } };
    expect((await convert([slow, own])).names).toEqual(['Gateway app', 'HTTPRoute app', 'Pipeline app-2']);
  });

  it('splits routes at the 16 rules that the CRD allows', async () => {
    const paths = Object.fromEntries(Array.from({ length: 20 }, (_, i) => [`/p${i}`, 'app']));
    const { written } = await convert([ingress('web', { rules: [hostRule('a.test', paths)] })]);
    expect(written.slice(1).map(({ spec }) => spec['rules']?.length)).toEqual([16, 4]);
  });

  it('leaves out other classes unless they are named', async () => {
    const inner = ingress('web', { ingressClassName: 'inner', rules });
    const { code, names, err } = await convert([inner]);
    expect([code, names, err]).toEqual([1, [], expect.stringContaining('add --from-class=inner')]);
    expect((await convert([inner], '--from-class=inner')).code).toBe(0);
  });

  const office = { 'whitelist-source-range': '10.0.0.0/8' };
  it.each([
    ['an invalid annotation', 'expected a duration', [ingress('web', { rules }, ours('proxy-timeout', 'soon'))]],
    ['the default certificate', 'needs a `secretName`', [ingress('web', { rules, tls: [{ hosts: ['a.test'] }] })]],
    ['passwords in a Secret', 'Secret', [nginxIngress('web', { 'auth-type': 'basic', 'auth-secret': 'users' })]],
    ['a firewall', 'enable-owasp-core-rules', [nginxIngress('web', { 'enable-owasp-core-rules': 'true' })]],
    [
      'a sticky canary',
      'is a canary of Ingress web, which is not converted',
      [nginxIngress('web', { affinity: 'cookie' }), nginxIngress('new', { canary: 'true' }, { host: 'web' })],
    ],
    ['a canary without a stable Ingress', 'without a stable', [nginxIngress('new', { canary: 'true' })]],
    [
      'a setting of a neighbour for the whole host',
      '`app-root` of Ingress default/web',
      [nginxIngress('web', { 'app-root': '/a' }), nginxIngress('b', {}, { host: 'web', paths: { '/b': 'app' } })],
    ],
    [
      'an expression on a shared host',
      'needs a regular expression',
      [
        nginxIngress('web', { 'use-regex': 'true' }, { paths: { '~/a': 'app' } }),
        nginxIngress('b', office, { host: 'web', paths: { '~/b': 'app' } }),
      ],
    ],
  ])('writes nothing for %s, says why, and converts the others', async (_, reason, objects) => {
    const { code, err, names } = await convert([...objects, ingress('z', { rules: [hostRule('z', { '/': 'app' })] })]);
    expect([code, names]).toEqual([1, ['Gateway z', 'HTTPRoute z']]);
    expect(err).toContain(reason);
  });

  it('converts ImplementationSpecific like Prefix, also on a shared host', async () => {
    const converted = (type: string) =>
      convert([
        nginxIngress('web', office, { paths: { [`${type}/a`]: 'app' } }),
        nginxIngress('b', {}, { host: 'web', paths: { [`${type}/b`]: 'app' } }),
      ]);
    const specific = await converted('~');
    expect(specific.code).toBe(0);
    expect(specific).toEqual(await converted(''));
  });

  it('warns about differences in behaviour', async () => {
    const { code, err } = await convert([nginxIngress('web', { 'proxy-body-size': '1k' }, { host: '*.a.test' })]);
    expect(code).toBe(0);
    expect(err).toMatch(/warning: .*Ingress default\/web: \*\.a\.test matches one label/);
    expect(err).toContain('no longer limited to 1024 bytes');
  });
});
