import { describe, expect, it } from 'vitest';
import { readFleetPorts } from '#operator/resources/http-server/fleet-port.ts';
import type { RawObject } from '#operator/resources/object.ts';
import { rawObject } from '#test/support/fixtures/objects.ts';
import { testAuthority } from '#test/support/fixtures/tls.ts';
import { type FleetSettings, selfMadeSecret } from './fleet.ts';
import { ingressOfFiles } from '#operator/dialects/ingress/compile/options.ts';
import { createCompiler } from '#test/support/extensions.ts';

const http = { name: 'http', port: 80 };
const https = { name: 'https', port: 443, https: true };
const pair = testAuthority('fleet').server('self.test');
const encoded = (pem: string): string => Buffer.from(pem).toString('base64');

function world(ports: readonly object[] = [http, https], change: Partial<FleetSettings> = {}) {
  const read = readFleetPorts(JSON.stringify(ports));
  if ('faults' in read) throw new Error(read.faults.join('\n'));
  const compiler = createCompiler({
    portMode: 'fleet',
    fleet: { ports: read.ports, defaultCertificate: null, selfMade: false, ...change },
    ingress: { ...ingressOfFiles, http: 80, https: 443, alwaysOpen: true },
  });
  return {
    update: (...objects: RawObject[]) => compiler.update(objects.map((object) => ({ type: 'upsert', object }))),
    remove: (...keys: string[]) => compiler.update(keys.map((key) => ({ type: 'delete', key }))),
    names: () => [...compiler.units().keys()].toSorted(),
    content: (name: string): unknown => compiler.units().get(name)?.unit.content,
    findings: (name: string) =>
      (compiler.diagnostics().get(`HTTPServer/default/${name}`) ?? []).map(({ code, path }) => `${code} ${path}`),
    message: (name: string) => compiler.diagnostics().get(`HTTPServer/default/${name}`)?.[0]?.message ?? '',
  };
}

function server(name: string, spec: Readonly<Record<string, unknown>>, createdAt = ''): RawObject {
  const rules = [{ host: `${name}.test`, paths: [{ pathPrefix: '/', backend: 'p' }] }];
  return rawObject('HTTPServer', name, { rules, ...spec }, { createdAt });
}

const pipeline = rawObject('Pipeline', 'p', {
  filters: [{ name: 'm', kind: 'Mock', rules: [{ match: {}, code: 200 }] }],
});

describe('the ports of a fleet', () => {
  it('listen before the first object exists and after the last is deleted, and are not changed by objects', () => {
    const { names, update, remove } = world();
    const ports = ['listener/default/*:443', 'listener/default/*:80'];
    update();
    expect(names()).toEqual(ports);
    const changed = update(pipeline, server('a', { port: 80 })).upserts.map(({ unit }) => unit.kind);
    expect(changed.toSorted()).toEqual(['owner', 'pipeline', 'rule']);
    expect(names().filter((name) => name.startsWith('listener/'))).toEqual(ports);
    remove('HTTPServer/default/a', 'Pipeline/default/p');
    expect(names()).toEqual(ports);
  });

  it('bind to the port that the fleet sets, and are named after the port that clients use', () => {
    const { content, update } = world([{ ...http, bindPort: 8080 }, https]);
    update(pipeline, server('a', { port: 80 }));
    expect(content('listener/default/*:80')).toMatchObject({ port: 8080, protocol: 'http' });
    expect(content('listener/default/*:443')).toMatchObject({ port: 443, protocol: 'https' });
    expect(content('owner/HTTPServer/default/a')).toMatchObject({ listener: 'listener/default/*:80' });
  });

  it('have the settings of the fleet', () => {
    const { content, update } = world([
      { ...http, keepAlive: false, maxConnections: 5, proxyProtocolFrom: ['10.0.0.0/8'] },
      { ...https, tls: { minVersion: 'TLSv1.3' }, trustedPeers: ['10.0.0.1'], limits: { headerTimeout: '2s' } },
    ]);
    update();
    expect(content('listener/default/*:80')).toMatchObject({
      keepAlive: false,
      maxConnections: 5,
      proxyProtocolFrom: ['10.0.0.0/8'],
    });
    expect(content('listener/default/*:443')).toMatchObject({
      tls: { minVersion: 'TLSv1.3', clientAuth: 'none' },
      trustedPeers: ['10.0.0.1'],
      limits: { headerTimeout: 2000 },
    });
  });

  it('refuse a server with a different setting, however old, and accept one with the same setting or none', () => {
    const { update, findings, message, content } = world([{ ...http, maxConnections: 5 }, https]);
    update(
      pipeline,
      server('a', { port: 80, maxConnections: 6, keepAliveTimeout: '1s' }, '2001-01-01T00:00:00Z'),
      server('b', { port: 80, maxConnections: 5 }),
      server('c', { port: 80 }),
    );
    expect(findings('a')).toEqual([
      'PortSettingConflict spec.keepAliveTimeout',
      'PortSettingConflict spec.maxConnections',
    ]);
    expect(message('a')).toContain(
      'port 80 has keepAliveTimeout 1m15s from the fleet, but here it is 1s; remove the field',
    );
    expect([findings('b'), findings('c')]).toEqual([[], []]);
    expect(content('rule/HTTPServer/default/a/0')).toMatchObject({ paths: [{ pipeline: null }] });
    expect(content('rule/HTTPServer/default/b/0')).toMatchObject({ paths: [{ pipeline: 'pipeline/default/p' }] });
  });

  it('never suggest removing a protection from a server', () => {
    const { update, message } = world();
    update(pipeline, server('a', { port: 80, limits: { requestsInFlight: 5 } }));
    expect(message('a')).toContain('; set it for this port in `proxy.ports` of the chart, or choose another port');
  });

  it('accept a server that sets the idle timeout to its earlier default', () => {
    const { update, findings, content } = world();
    update(pipeline, server('a', { port: 80, keepAliveTimeout: '60s' }));
    expect(findings('a')).toEqual([]);
    expect(content('listener/default/*:80')).toMatchObject({ keepAliveTimeout: 75_000 });
    expect(content('rule/HTTPServer/default/a/0')).toMatchObject({ paths: [{ pipeline: 'pipeline/default/p' }] });
    const other = world([{ ...http, keepAliveTimeout: '5s' }, https]);
    other.update(pipeline, server('a', { port: 80, keepAliveTimeout: '60s' }));
    expect(other.findings('a')).toEqual(['PortSettingConflict spec.keepAliveTimeout']);
  });

  it('refuse a plaintext server on a TLS port, and a TLS server on a plaintext port', () => {
    const { update, findings } = world();
    update(server('a', { port: 443, https: false }));
    update(server('b', { port: 80, https: true, certBase64: encoded(pair.certificate), keyBase64: encoded(pair.key) }));
    expect(findings('a')).toContain('PortSettingConflict spec.https');
    expect(findings('b')).toContain('PortSettingConflict spec.https');
  });

  it('tell a server on another port what to add to the values', () => {
    const { update, findings, message, names } = world();
    update(
      pipeline,
      server('a', { port: 8443, https: true, certBase64: encoded(pair.certificate), keyBase64: encoded(pair.key) }),
    );
    expect(findings('a')).toEqual(['PortNotExposed spec.port', 'InlineKey spec.keyBase64']);
    expect(message('a')).toContain('`- {name: port-8443, port: 8443, https: true}` to `proxy.ports`');
    expect(names().filter((name) => name.includes('HTTPServer'))).toEqual([]);
  });

  it('do not let a server on an unavailable port own a host', () => {
    const { update, findings } = world();
    update(
      pipeline,
      server('a', { port: 81, rules: [{ host: 'x.test' }] }),
      server('b', { port: 80, rules: [{ host: 'x.test' }] }),
    );
    expect(findings('b')).toEqual([]);
  });
});

describe('the default certificate', () => {
  it('comes from the Secret as soon as that exists, and follows its updates', () => {
    const { update, content } = world([http, https], { defaultCertificate: 'ops/tls' });
    update();
    expect(content('listener/default/*:443')).toMatchObject({ tls: { defaultCertificate: 'certificate/ops/tls/tls' } });
    // If the certificate is empty, a proxy keeps its previous one or continues without one.
    expect(content('certificate/ops/tls/tls')).toMatchObject({ certificate: '', key: '' });
    const data = { 'tls.crt': encoded(pair.certificate), 'tls.key': encoded(pair.key) };
    const { upserts } = update(rawObject('Secret', 'tls', { type: 'kubernetes.io/tls', data }, { namespace: 'ops' }));
    expect(upserts.map(({ unit }) => unit.name)).toEqual(['certificate/ops/tls/tls']);
    expect(content('certificate/ops/tls/tls')).toMatchObject({ certificate: pair.certificate, names: [] });
    update(rawObject('Secret', 'tls', { type: 'kubernetes.io/tls', data: {} }, { namespace: 'ops' }));
    expect(content('certificate/ops/tls/tls')).toMatchObject({ certificate: '', key: '' });
  });

  it('is used for an HTTPS server that has no certificate', () => {
    const { update, content, findings } = world([http, https], { selfMade: true });
    update(pipeline, server('a', { port: 443, https: true }));
    expect(findings('a')).toEqual([]);
    expect(content('rule/HTTPServer/default/a/0')).toMatchObject({ paths: [{ pipeline: 'pipeline/default/p' }] });
  });

  it.each([
    ['that cannot be read', { certs: 5 }, 'InvalidField spec.certs'],
    ['of a client authority that is none', { caCertBase64: 'eA==' }, 'CertificateInvalid spec.caCertBase64'],
  ])('does not stand in for a certificate %s', (_title, fields, finding) => {
    const { update, content, findings } = world([http, https], { selfMade: true });
    update(pipeline, server('a', { port: 443, https: true, ...fields }));
    expect(findings('a')).toContain(finding);
    expect(content('rule/HTTPServer/default/a/0')).toMatchObject({ paths: [{ pipeline: null }] });
  });

  it("is the operator's own certificate if no Secret is named, and follows its renewal", () => {
    const { update, content, findings, message } = world([http, https], { selfMade: true });
    const kept = ({ certificate, key }: typeof pair): RawObject => {
      const stringData = { 'tls.crt': certificate, 'tls.key': key };
      return { ...rawObject('Secret', '', { type: 'kubernetes.io/tls', stringData }), ...selfMadeSecret };
    };
    update(kept(pair));
    const name = 'certificate/Fleet/default/self-made';
    expect(content('listener/default/*:443')).toMatchObject({ tls: { defaultCertificate: name } });
    expect(content(name)).toMatchObject({ certificate: pair.certificate, names: [] });
    const next = testAuthority('fleet').server('self.test');
    expect(update(kept(next)).upserts.map(({ unit }) => unit.name)).toEqual([name]);
    expect(content(name)).toMatchObject({ certificate: next.certificate });
    update(pipeline, server('a', { port: 443, https: true }), server('plain', { port: 80 }));
    expect([findings('a'), findings('plain')]).toEqual([['CertificateNameMismatch spec.rules'], []]);
    expect(message('a')).toContain('clients of a.test get the default certificate, which is self-signed');
  });
});
