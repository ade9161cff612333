import { describe, expect, it } from 'vitest';
import { ingressOfFiles } from '#operator/dialects/ingress/compile/options.ts';
import type { RawObject } from '#operator/resources/object.ts';
import { rawObject } from '#test/support/fixtures/objects.ts';
import { compile, type TestOptions } from '#test/support/extensions.ts';

const shop = rawObject('Service', 'shop', { ports: [{ port: 443 }] }, { namespace: 'team' });

/** Whether each server is verified, by its host, and the codes of all findings. */
function compiled(objects: readonly RawObject[], options?: TestOptions) {
  const { upserts, diagnostics } = compile([shop, ...objects], options);
  const verified = upserts.flatMap(({ unit }) =>
    unit.kind === 'upstream'
      ? unit.content.servers.map(({ host, verify }) => [host, verify ?? unit.content.tls.verify] as const)
      : [],
  );
  return { verified: Object.fromEntries(verified), codes: [...diagnostics.values()].flat().map(({ code }) => code) };
}

function imported(hosts: readonly string[], filter = {}, pool = {}): RawObject {
  const pools = [{ servers: hosts.map((host) => ({ url: `https://${host}` })), ...pool }];
  return {
    ...rawObject('Pipeline', 'p', { filters: [{ name: 'proxy', kind: 'Proxy', pools, ...filter }] }),
    imported: true,
  };
}

describe("a pool in Easegress's format", () => {
  const outside = ['partner.example.com', 'other.team', 'shop.team.', 'a.b.svc.example.com', 'nas.local'];
  const inside = [
    'shop',
    'shop.team',
    'web-0.shop.team',
    'a.b.svc',
    'a.b.svc.cluster.local.',
    'a.localhost',
    '10.0.0.1',
  ];

  it('verifies each name outside the cluster, and no other server', () => {
    const { verified, codes } = compiled([imported([...outside, ...inside])]);
    expect(Object.keys(verified)).toEqual([...outside, ...inside]);
    expect(Object.keys(verified).filter((host) => verified[host])).toEqual(outside);
    expect(codes).toContain('TlsNotVerified');
    expect(compiled([imported(outside)]).codes).not.toContain('TlsNotVerified');
  });

  it("knows the cluster's domain", () => {
    const { verified } = compiled([imported(['a.b.svc.k8s.example', 'k8s.example'])], {
      portMode: 'files',
      clusterDomain: 'k8s.example',
    });
    expect(verified).toEqual({ 'a.b.svc.k8s.example': false, 'k8s.example': true });
  });

  it.each([
    [{ mtls: { insecureSkipVerify: true } }, {}],
    [{}, { tlsVerify: false }],
  ])('accepts any certificate with %j in the filter and %j in the pool', (filter, pool) => {
    expect(compiled([imported(['a.example'], filter, pool)]).verified).toEqual({ 'a.example': false });
  });
});

describe('an Ingress', () => {
  const ports = [{ name: 'https', port: 443 }];
  const partner = rawObject('Service', 'partner', { type: 'ExternalName', externalName: 'partner.example', ports });
  const nginx = { className: 'nginx', classless: false, snippets: false, waf: false, config: {} };

  function verifiedBy(ingressClassName: string, given: Readonly<Record<string, string>>) {
    const backend = { service: { name: 'partner', port: { number: 443 } } };
    const rules = [{ host: 'a.test', http: { paths: [{ path: '/', pathType: 'Prefix', backend }] } }];
    const annotations = Object.fromEntries(
      Object.entries(given).map(([key, value]) => [`nginx.ingress.kubernetes.io/${key}`, value]),
    );
    const ingress = rawObject('Ingress', 'i', { ingressClassName, rules }, { annotations });
    return compiled([partner, ingress], {
      portMode: 'files',
      ingress: { ...ingressOfFiles, externalNames: true, nginx },
    }).verified;
  }

  const callers = {
    'backend-protocol': 'HTTPS',
    'auth-url': 'https://login.example/auth',
    'mirror-target': 'https://copy.example$request_uri',
  };
  const all = (value: boolean) => ({ 'partner.example': value, 'login.example': value, 'copy.example': value });

  it.each([
    ['easegress', {}, { 'partner.example': true }],
    ['easegress', { 'proxy-ssl-verify': 'off' }, { 'partner.example': false }],
    ['easegress', callers, all(true)],
    ['easegress', { ...callers, 'proxy-ssl-name': 'other.example' }, all(true)],
    ['easegress', { ...callers, 'proxy-ssl-verify': 'off' }, all(false)],
    ['easegress', { 'auth-url': 'https://shop.team/auth' }, { 'partner.example': true, 'shop.team': false }],
    ['nginx', callers, all(false)],
  ])('of the class %s with %j verifies %j', (className, annotations, expected) => {
    expect(verifiedBy(className, annotations)).toEqual(expected);
  });
});
