import { describe, expect, it } from 'vitest';
import { createCompiler } from '#test/support/extensions.ts';
import {
  attaching,
  edge,
  edgeGateway,
  edgeRoute,
  globalFilter,
  keyCheck,
  ourClass,
} from '#test/support/fixtures/attached.ts';
import { hostRule, ingress, service } from '#test/support/fixtures/ingress-manifests.ts';
import { manifest, object } from '#test/support/fixtures/manifests.ts';
import { objectsFromYaml } from '#test/support/fixtures/objects.ts';
import { isFullRun } from '#test/support/full-run.ts';
import { fc } from '#test/support/property.ts';
import { ingressOfFiles } from '#operator/dialects/ingress/compile/options.ts';
import { keyOf } from '#operator/resources/object.ts';
import type { Compiler } from '../compile.ts';

type Objects = Record<string, unknown>[];

const upserts = (objects: Objects) =>
  objectsFromYaml(manifest(...objects)).map((raw) => ({ type: 'upsert' as const, object: raw }));
const web = (meta = {}, name = 'web') => ingress(name, { rules: [hostRule(name, { '/': 'app' })] }, meta);

function compiled(objects: Objects, options = {}): Compiler {
  const compiler = createCompiler({ portMode: 'files', ...options });
  compiler.update(upserts([...service('app', 1), edgeGateway(8080), ...objects]));
  return compiler;
}

const pathsOf = (compiler: Compiler) =>
  [...compiler.units().values()].flatMap(({ unit }) => (unit.kind === 'rule' ? unit.content.paths : []));
const codesOf = (compiler: Compiler, key: string) =>
  compiler
    .diagnostics()
    .get(key)
    ?.map(({ code }) => code) ?? [];
const check = object('Filter', 'check', keyCheck);
const otherKey = { ...keyCheck, headers: { 'X-Key': { values: ['other'] } } };

describe('an Ingress', () => {
  it.each([
    ...['', 'check', 'Secret/check', 'Filter/default/check', 'Filter/'].map((value) => attaching(value).annotations),
    ...[
      'easegress.ingress.kubernetes.io/Filters',
      'easegress.ingress.kubernetes.io/fliter',
      'easegress.ingress.kubernetes.io/pipeline',
      'easgress.ingress.k8s.io/filters',
      'nginx.ingress.kubernetes.io/filters',
    ].map((name) => ({ [name]: 'Filter/check' })),
  ])('is closed by %j', (annotations) => {
    const compiler = compiled([check, web({ annotations })]);
    expect(pathsOf(compiler)).toMatchObject([{ pipeline: null }]);
    expect(codesOf(compiler, 'Ingress/default/web')).toContain('InvalidAnnotation');
  });

  it('cannot attach a Filter of another namespace', () => {
    const compiler = compiled([
      { ...check, metadata: { name: 'check', namespace: 'other' } },
      web(attaching('Filter/check')),
    ]);
    expect(codesOf(compiler, 'Ingress/default/web')).toEqual(['AttachedFilterNotFound']);
  });

  it('passes TLS through only without filters', () => {
    const annotations = {
      'nginx.ingress.kubernetes.io/ssl-passthrough': 'true',
      'nginx.ingress.kubernetes.io/backend-protocol': 'HTTPS',
    };
    const passes = (...objects: Objects) =>
      [...compiled(objects).units().values()].some(
        ({ unit }) => unit.kind === 'owner' && unit.content.tls?.passthrough !== undefined,
      );
    expect(passes(web({ annotations }))).toBe(true);
    expect(passes(web(attaching('Filter/check', annotations)), check)).toBe(false);
    expect(passes(web({ annotations }), globalFilter('all', [ourClass]))).toBe(false);
  });

  it('calls a FunctionSpec as its backend once that exists', () => {
    const resource = { apiGroup: 'easegress.megaease.com', kind: 'FunctionSpec', name: 'hello' };
    const compiler = compiled([ingress('web', { defaultBackend: { resource } })]);
    expect(codesOf(compiler, 'Ingress/default/web')).toEqual(['FunctionNotFound']);
    compiler.update(
      upserts([
        object('FunctionSpec', 'hello', {
          runtime: 'inline',
          source: { inline: 'export default () => new Response()' },
        }),
      ]),
    );
    expect(pathsOf(compiler).map(({ pipeline }) => pipeline)).toContain(
      'pipeline/Ingress/default/web/FunctionSpec/hello',
    );
  });
});

describe('a GlobalFilter', () => {
  it.each([
    { targetRefs: undefined, targetRef: ourClass },
    { targetRefs: [{ ...ourClass, kind: 'ingressclass' }] },
    { targetRefs: [{ ...ourClass, group: 'gateway.networking.k8s.io' }] },
    { targetRefs: [{ ...ourClass, sectionName: 'http' }] },
    { beforePipeline: 'login' },
    { beforePipeline: { filters: [{ name: 'a', filterRef: { name: 'none' } }] } },
    { beforePipeline: { filters: Array.from({ length: 1001 }, () => ({ regexp: 'a' })) } },
    { fallthrough: { beforePipeline: true } },
  ])('closes its routes after mistake %#', (fields) => {
    const compiler = compiled([web(), globalFilter('all', [ourClass], keyCheck, fields)]);
    expect(pathsOf(compiler)).toMatchObject([{ pipeline: null }]);
    expect(codesOf(compiler, 'Ingress/default/web')).toEqual(['GlobalFilterNotFound']);
  });

  it.each([
    [ourClass, 'tenant', 'TargetNotAllowed'],
    [{ ...ourClass, name: 'none' }, 'default', 'TargetNotFound'],
    [edge, 'tenant', 'TargetNotFound'],
    [{ ...edge, sectionName: 'none' }, 'default', 'TargetNotFound'],
  ])('neither covers nor closes %j from namespace %s', (target, namespace, code) => {
    const routes = [web(), edgeRoute('route')];
    const filter = { ...globalFilter('all', [target], { kind: 'Nothing' }), metadata: { name: 'all', namespace } };
    const compiler = compiled([...routes, filter], { operatorNamespace: 'default' });
    expect(pathsOf(compiler)).toEqual(pathsOf(compiled(routes)));
    expect(codesOf(compiler, `GlobalFilter/${namespace}/all`)).toContain(code);
  });

  it.each([
    ['a class', { ...ourClass, name: 'public' }],
    ['a Gateway beside the operator', { ...edge, name: 'public' }],
  ])('does not call %s missing if the operator may not read it, and neither does a BackendPolicy', (_, target) => {
    const objects = [
      globalFilter('all', [target]),
      object('BackendPolicy', 'all', { targetRefs: [target], timeout: '5s' }),
    ];
    const codesWith = (options: object) => {
      const compiler = compiled(objects, { operatorNamespace: 'default', ...options });
      return ['GlobalFilter', 'BackendPolicy'].map((kind) =>
        codesOf(compiler, `${kind}/default/all`).includes('TargetNotFound'),
      );
    };
    expect(codesWith({ namespaces: ['team'], ingress: { ...ingressOfFiles, classless: false } })).toEqual([
      false,
      false,
    ]);
    expect(codesWith({ ingress: { ...ingressOfFiles, classless: false, classByName: false } })).toEqual([true, true]);
  });

  it('covers gRPC routes', () => {
    const [path] = pathsOf(compiled([edgeRoute('calls', {}, 'GRPCRoute'), globalFilter('all', [edge])]));
    expect(path?.through).toEqual(['pipeline/default/all/before']);
  });
});

it.each([globalFilter('all', [ourClass, edge], otherKey), object('Filter', 'check', otherKey)])(
  'pushes one unit and compiles no route for an edit of a $kind',
  (edited) => {
    const steps: string[] = [];
    const routes = Array.from({ length: isFullRun ? 5000 : 50 }, (_, n) => [
      web(attaching('Filter/check'), `web${n}`),
      edgeRoute(`route${n}`, { matches: [{ path: { value: `/${n}` } }] }),
    ]);
    const compiler = compiled([check, globalFilter('all', [ourClass, edge]), ...routes.flat()], {
      trace: (step: string) => steps.push(step),
    });
    steps.length = 0;
    expect(compiler.update(upserts([edited])).upserts).toHaveLength(1);
    expect(steps.length).toBeLessThan(7);
  },
  120_000,
);

it('gives the same result after any sequence of edits as at once', async () => {
  const versions = upserts([
    web(),
    web(attaching('Filter/check')),
    edgeRoute('route'),
    check,
    object('Filter', 'check', {}),
    globalFilter('a', [ourClass, ourClass, edge]),
    globalFilter('a', [edge], {}),
    globalFilter('b', [{ ...edge, sectionName: 'one' }, ourClass]),
  ]);
  const deletions = versions.map((one) => ({ type: 'delete' as const, key: keyOf(one.object) }));
  await fc.assert(
    fc.property(
      fc.array(fc.constantFrom(...versions, ...versions, ...deletions), { minLength: 6, maxLength: 12 }),
      (changes) => {
        const [stepwise, atOnce] = [compiled([]), compiled([])];
        for (const change of changes) stepwise.update([change]);
        atOnce.update(changes);
        expect([stepwise.units(), stepwise.diagnostics()]).toEqual([atOnce.units(), atOnce.diagnostics()]);
      },
    ),
    { numRuns: 40 },
  );
});
