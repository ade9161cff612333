import { describe, expect, it } from 'vitest';
import type { Unit } from '#proxy/common/contract/units/units.ts';
import { createAuthority } from '#proxy/common/primitives/crypto/certificate.ts';
import { validityOf } from '#proxy/common/primitives/crypto/validity.ts';
import { revocationList } from '#test/support/fixtures/revoked.ts';
import type { CompiledUnit } from '#operator/compile/result.ts';
import type { RawObject } from '#operator/resources/object.ts';
import { type StatusTable } from './status.ts';
import { createCompiler, createStatusTable } from '#test/support/extensions.ts';

const day = 86_400_000;
const end = Date.parse('2027-01-31T12:00:00Z');

function certificate(label: string, notAfter: number, notBefore = 0): CompiledUnit {
  const unit: Unit<'certificate'> = {
    kind: 'certificate',
    name: `certificate/default/web/${label}`,
    hash: `${label} ${notAfter}`,
    origins: [{ kind: 'HTTPServer', namespace: 'default', name: 'web' }],
    content: { certificate: 'PEM', key: '', names: ['a.test'], notBefore, notAfter },
  };
  return { unit, inputs: '', bytes: 0 };
}

const web: RawObject = {
  kind: 'HTTPServer',
  namespace: 'default',
  name: 'web',
  createdAt: '',
  generation: 1,
  labels: {},
  annotations: {},
  spec: {},
  location: '',
  imported: false,
};

/** A status table whose clock the test controls. */
function startTable(now: number, ...units: CompiledUnit[]) {
  const clock = { now };
  const table = createStatusTable(() => clock.now);
  table.update({
    objects: [{ type: 'upsert', object: web }],
    delta: { upserts: units, removes: [], diagnostics: new Map() },
  });
  return { clock, table };
}

function found(table: StatusTable): string[] {
  const diagnostics = table.all.get('HTTPServer/default/web')?.diagnostics ?? [];
  return diagnostics.map(({ severity, code, path, message }) => `${severity} ${code} ${path} ${message}`);
}

const soon = 'warning CertificateExpiring spec.certBase64 the certificate of a.test expires on 2027-01-31; renew it';

describe('the expiry of a certificate', () => {
  it('is reported 21 days ahead and again on expiry, as time passes', () => {
    const { clock, table } = startTable(end - 21 * day, certificate('certBase64', end));
    expect(found(table)).toEqual([]);
    expect(table.update({ clock: true }).size).toBe(0);
    clock.now = end - 21 * day + 1;
    expect([...table.update({ clock: true }).keys()]).toEqual(['HTTPServer/default/web']);
    expect(found(table)).toEqual([soon]);
    clock.now = end - day;
    // There is nothing to write, because the finding states the date.
    expect(table.update({ clock: true }).size).toBe(0);
    clock.now = end;
    table.update({ clock: true });
    expect(found(table)).toEqual([
      'warning CertificateExpired spec.certBase64 the certificate of a.test expired on 2027-01-31; renew it',
    ]);
  });

  it.each([6, 45])('is only reported in the last quarter of a lifetime of %i days', (days) => {
    const { clock, table } = startTable(end - (days / 4) * day, certificate('certBase64', end, end - days * day));
    expect(found(table)).toEqual([]);
    clock.now++;
    table.update({ clock: true });
    expect(found(table)).toEqual([soon]);
  });

  it('is reported for each certificate at its field, and not after a renewal', () => {
    const { table } = startTable(end - day, certificate('certs/a b', end), certificate('certs/x/y', end + 365 * day));
    expect(found(table)).toEqual([soon.replace('spec.certBase64', 'spec.certs["a b"]')]);
    const renewed = [certificate('certs/a b', end + 90 * day)];
    table.update({ delta: { upserts: renewed, removes: [], diagnostics: new Map() } });
    expect(found(table)).toEqual([]);
  });

  it('is no longer reported once the certificate is removed', () => {
    const { table } = startTable(end - day, certificate('certBase64', end));
    expect(found(table)).toEqual([soon]);
    table.update({ delta: { upserts: [], removes: ['certificate/default/web/certBase64'], diagnostics: new Map() } });
    expect(found(table)).toEqual([]);
  });

  it('is reported alongside the findings of compile, without hiding them', () => {
    const { clock, table } = startTable(end - 30 * day, certificate('certBase64', end));
    const object = { kind: 'HTTPServer', namespace: 'default', name: 'web' };
    const other = { severity: 'error', code: 'InvalidField', object, path: 'spec.port', message: 'x' } as const;
    table.update({ delta: { upserts: [], removes: [], diagnostics: new Map([['HTTPServer/default/web', [other]]]) } });
    clock.now = end - day;
    table.update({ clock: true });
    expect(found(table)).toEqual(['error InvalidField spec.port x', soon]);
  });

  it('is checked along with its start, so a certificate that is not yet valid is reported', () => {
    const { clock, table } = startTable(end - 60 * day, certificate('certBase64', end, end - 50 * day));
    expect(found(table)[0]).toContain('is not valid before 2026-12-12');
    clock.now = end - 49 * day;
    table.update({ clock: true });
    expect(found(table)).toEqual([]);
  });
});

describe('the expiry of other key material', () => {
  const caUntil = (to: number, days = 365): string =>
    createAuthority('a', { from: new Date(to - days * day), to: new Date(to) }).certificate;
  const unitWith = (kind: string, content: object): CompiledUnit => {
    const made = certificate('', 0);
    return { ...made, unit: { ...made.unit, kind, name: `${kind}/a`, content } as Unit<'listener'> };
  };
  const port = (tls: object): CompiledUnit => unitWith('listener', { tls });
  const ca = caUntil(end);

  it('is reported for the last CA of a bundle only', () => {
    expect(found(startTable(end - day, port({ ca: caUntil(end + 99 * day) + ca })).table)).toEqual([]);
    expect(found(startTable(end - day, port({ ca: caUntil(end - 99 * day) + ca })).table)).toEqual([
      'warning CertificateExpiring spec the last CA for client certificates expires on 2027-01-31; renew it',
    ]);
  });

  it('is not reported before the last quarter of a short life', () => {
    expect(found(startTable(end - 2 * day, port({ ca: caUntil(end, 7) })).table)).toEqual([]);
  });

  it('is reported for a revocation list, as time passes', () => {
    const due = validityOf(revocationList, 'crl')?.notAfter ?? 0;
    const { clock, table } = startTable(0, port({ crl: revocationList }));
    const seen = [22, 2, 0].map((days) => {
      clock.now = due - days * day;
      table.update({ clock: true });
      return found(table)
        .join()
        .replace(/ on .*/, '');
    });
    expect(seen).toEqual([
      '',
      'warning CertificateExpiring spec the revocation list expires',
      'warning CertificateExpired spec the revocation list expired',
    ]);
  });
});

describe('the warning about a compiled certificate', () => {
  const pairUntil = (to: number) => createAuthority('a', { from: new Date(end - 365 * day), to: new Date(to) });
  const secret = (to: number): RawObject => {
    const pair = pairUntil(to);
    const stringData = { 'tls.crt': pair.certificate, 'tls.key': pair.key };
    return { ...web, kind: 'Secret', name: 'shared', spec: { type: 'kubernetes.io/tls', stringData } };
  };
  const ingress = (name: string, host: string, tls = [{ secretName: 'shared' }]): RawObject => {
    const paths = [{ path: `/${name}`, pathType: 'Prefix', backend: { service: { name, port: { number: 80 } } } }];
    const spec = { ingressClassName: 'easegress', tls, rules: [{ host, http: { paths } }] };
    return { ...web, kind: 'Ingress', name, spec };
  };

  /** Returns a function that applies objects, and then lists the objects and fields with the warning. */
  function start(): (...all: RawObject[]) => string[] {
    const compiler = createCompiler();
    const table = createStatusTable(() => end - day);
    return (...all) => {
      const objects = all.map((object) => ({ type: 'upsert', object }) as const);
      table.update({ objects, delta: compiler.update(objects) });
      return [...table.all.values()]
        .flatMap(({ diagnostics }) => diagnostics.filter(({ code }) => code === 'CertificateExpiring'))
        .map(({ object, path }) => `${object.name} ${path}`);
    };
  }

  it('is on every Ingress that names the Secret and on no other, until the renewal', () => {
    const apply = start();
    apply(ingress('a', 'a.test'), ingress('b', 'b.test'), ingress('plain', 'a.test', []));
    expect(apply(secret(end))).toEqual(['a spec.tls', 'b spec.tls']);
    expect(apply(ingress('a', 'a.test', []), ingress('c', 'c.test'))).toEqual(['b spec.tls', 'c spec.tls']);
    expect(apply(secret(end + 365 * day))).toEqual([]);
  });

  it('names the field of an MQTTProxy', () => {
    const { certificate: cert, key } = pairUntil(end);
    const spec = { port: 8883, useTLS: true, certificate: [{ name: 'a', cert, key }] };
    expect(start()({ ...web, kind: 'MQTTProxy', spec })).toEqual(['web spec.certificate[0]']);
  });
});
