import { describe, expect, it } from 'vitest';
import type { RawObject } from '#operator/resources/object.ts';
import { rawObject } from '#test/support/fixtures/objects.ts';
import { ingressOfFiles, type IngressOptions } from './options.ts';
import { createCompiler } from '#test/support/extensions.ts';

const ofCluster: Partial<IngressOptions> = { alwaysOpen: true, classByName: false, classless: false };
const backend = { service: { name: 's', port: { number: 80 } } };
const services = [rawObject('Service', 's', { ports: [{ port: 80 }] })];

function ingress(name: string, change: Readonly<Record<string, unknown>> = {}): RawObject {
  const rules = [{ host: `${name}.io`, http: { paths: [{ path: '/', pathType: 'Prefix', backend }] } }];
  return rawObject('Ingress', name, { rules, ...change });
}

function ingressClass(name: string, spec: Readonly<Record<string, unknown>> = {}): RawObject {
  const controller = 'megaease.com/ingress-controller';
  return rawObject('IngressClass', name, { controller, ...spec }, { namespace: '' });
}

function world(objects: readonly RawObject[], options: Partial<IngressOptions> = {}) {
  const steps: string[] = [];
  const compiler = createCompiler({
    portMode: 'files',
    ingress: { ...ingressOfFiles, ...options },
    trace: (step) => steps.push(step),
  });
  const update = (...changed: RawObject[]) => {
    steps.length = 0;
    return compiler.update(changed.map((object) => ({ type: 'upsert', object })));
  };
  update(...objects);
  return {
    compiler,
    steps,
    update,
    owners: () => [...compiler.units().keys()].filter((name) => name.startsWith('owner/')).toSorted(),
    codes: (name: string) => (compiler.diagnostics().get(`Ingress/default/${name}`) ?? []).map(({ code }) => code),
  };
}

describe('in a cluster', () => {
  it('an Ingress is ours if its IngressClass exists, and not if it has no class', () => {
    const { owners, codes, update } = world(
      [ingress('a', { ingressClassName: 'easegress' }), ingress('b'), ...services],
      ofCluster,
    );
    expect(owners()).toEqual([]);
    expect(codes('a')).toEqual(['IngressClassNotFound']);
    update(ingressClass('easegress'));
    expect(owners()).toEqual(['owner/Ingress/http/a.io', 'owner/Ingress/https/a.io']);
    expect(codes('a')).toEqual([]);
    update(ingressClass('easegress', { controller: 'another' }));
    expect(owners()).toEqual([]);
    expect(codes('a')).toEqual([]);
  });

  it('both ports listen before there is an Ingress', () => {
    expect([...world([], ofCluster).compiler.units().keys()]).toEqual([
      'listener/default/*:8080',
      'listener/default/*:8443',
    ]);
  });
});

describe('in a folder', () => {
  it('ports listen once they are needed', () => {
    const { compiler, update } = world([ingress('a', { ingressClassName: 'another' })]);
    expect(compiler.units().size).toBe(0);
    update(ingress('b', { tls: [{ hosts: ['b.io'] }] }));
    expect([...compiler.units().keys()].filter((name) => name.startsWith('listener/')).toSorted()).toEqual([
      'listener/default/*:8080',
      'listener/default/*:8443',
    ]);
  });

  it('an HTTPServer controls its ports, and takes precedence over Ingresses with the same host', () => {
    const paths = [{ backend: 'p' }];
    const { compiler, codes, update } = world([
      ingress('a'),
      rawObject('HTTPServer', 'web', { port: 8080, address: '127.0.0.1', rules: [{ host: 'A.io', paths }] }),
      ...services,
    ]);
    expect(compiler.units().get('owner/Ingress/http/a.io')?.unit.content).toMatchObject({
      listener: 'listener/default/127.0.0.1:8080',
    });
    expect(codes('a')).toEqual(['HostConflict']);
    update(rawObject('HTTPServer', 'web', { port: 8080, rules: [{ host: 'b.io', paths }] }));
    expect(codes('a')).toEqual([]);
    update(rawObject('HTTPServer', 'web', { port: 8080, https: true, rules: [{ host: 'b.io', paths }] }));
    expect(codes('a')).toEqual(['PortSettingConflict']);
    expect(compiler.units().has('owner/Ingress/http/a.io')).toBe(false);
  });
});

describe('incremental compilation', () => {
  const many = Array.from({ length: 20 }, (_, i) => ingress(`i${i}`, { tls: [{ hosts: [`i${i}.io`] }] }));

  it('runs no step for other Ingresses when one changes', () => {
    const { steps, update } = world([...many, ...services], { alwaysOpen: true });
    update(ingress('i7', { tls: [{ hosts: ['i7.io'] }], defaultBackend: backend }));
    expect(steps.filter((step) => /\bi(?!7\b)\d+\b/.test(step))).toEqual([]);
    expect(steps.length).toBeGreaterThan(0);
  });

  it('runs no step when an unused annotation changes', () => {
    const { steps, update } = world([...many, ...services]);
    update({ ...(many[3] as RawObject), annotations: { 'cert-manager.io/issue-temporary-certificate': 'x' } });
    expect(steps).toEqual([]);
  });

  it('moves a path when precedence changes, and changes no other rule of the host', () => {
    const rules = (path: string): unknown => [
      { host: 'a.io', http: { paths: [{ path, pathType: 'Exact', backend }] } },
    ];
    const { compiler, codes, update } = world([
      ingress('x', { rules: rules('/x') }),
      ingress('y', { rules: rules('/y') }),
      ...services,
    ]);
    const before = compiler.units().get('rule/Ingress/default/x/a.io')?.unit.hash;
    update(ingress('a', { rules: rules('/y') }));
    expect(codes('y')).toEqual(['PathConflict', 'AllPathsTaken']);
    expect(compiler.units().get('rule/Ingress/default/x/a.io')?.unit.hash).toBe(before);
    expect(compiler.units().get('rule/Ingress/default/y/a.io')?.unit.content).toMatchObject({ paths: [] });
  });
});

describe('the response of a backend has to begin', () => {
  it.each<[string, Readonly<Record<string, unknown>>, string | null, number]>([
    ['within 60 s', {}, null, 60_000],
    ['within the time that its annotation states', {}, '5m', 300_000],
    ['at any time when that is none', {}, '0s', 0],
    ['at any time for gRPC, whose calls have deadlines of their own', { appProtocol: 'grpc' }, null, 0],
    ['within the time stated for gRPC', { appProtocol: 'grpc' }, '5s', 5000],
  ])('%s', (_, port, configured, timeout) => {
    const annotations = configured === null ? {} : { 'easegress.ingress.kubernetes.io/proxy-timeout': configured };
    const spec = { defaultBackend: backend };
    const objects = [
      rawObject('Ingress', 'a', spec, { annotations }),
      rawObject('Service', 's', { ports: [{ port: 80, ...port }] }),
    ];
    const units = [...world(objects).compiler.units().values()].map(({ unit }) => unit);
    expect(units.find(({ kind }) => kind === 'upstream')?.content).toMatchObject({ timeout });
  });
});
