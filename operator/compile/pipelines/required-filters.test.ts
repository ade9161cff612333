import { describe, expect, it } from 'vitest';
import { ingressOfFiles } from '#operator/dialects/ingress/compile/options.ts';
import { readRequirements, requiredFiltersAnnotation } from '#operator/resources/required-filters.ts';
import { createCompiler } from '#test/support/extensions.ts';
import { edge, edgeGateway, edgeRoute, globalFilter, ourClass } from '#test/support/fixtures/attached.ts';
import { hostRule, ingress, service } from '#test/support/fixtures/ingress-manifests.ts';
import { manifest } from '#test/support/fixtures/manifests.ts';
import { objectsFromYaml } from '#test/support/fixtures/objects.ts';
import { contentOf } from '#proxy/runtime/explain/dry-run.ts';

type Fields = Readonly<Record<string, unknown>>;

const web = ingress('web', { rules: [hostRule('web', { '/': 'app' })] });
const login = (...targets: Fields[]) => globalFilter('login', targets);
const requiring = (value: string, name = requiredFiltersAnnotation) => ({
  ...edgeGateway(8080),
  metadata: { name: 'edge', annotations: { [name]: value } },
});

/** Compiles the objects one by one, so that each of them arrives late for those before it. */
function outcome(flag: string, ...objects: Fields[]) {
  const options = { ...ingressOfFiles, requiredFilters: readRequirements(flag) };
  const compiler = createCompiler({ portMode: 'files', operatorNamespace: 'default', ingress: options });
  for (const one of [...service('app', 1), ...objects])
    compiler.update(objectsFromYaml(manifest(one)).map((object) => ({ type: 'upsert', object })));
  const paths = [...compiler.units().values()]
    .flatMap(({ unit }) => contentOf(unit, 'rule')?.paths ?? [])
    .map(({ pipeline, through }) => (pipeline === null ? 'closed' : through === undefined ? 'open' : 'protected'));
  const codes = [...compiler.diagnostics().values()]
    .flat()
    .map(({ code }) => code)
    .filter((code) => code.startsWith('Require'));
  return [...new Set([...paths.toSorted(), ...codes])].join(' ');
}

describe('a class', () => {
  it.each([
    ['requires nothing', '', [], 'open'],
    ['has its filter', 'login', [login(ourClass)], 'protected'],
    ['has the filter that only it requires', 'easegress=login', [login(ourClass)], 'protected'],
    ['lacks its filter', 'login', [], 'closed RequiredFilterMissing'],
    ['lacks one of two filters', 'login,firewall', [login(ourClass)], 'closed RequiredFilterMissing'],
    ['is no longer targeted', 'login', [login(ourClass), login(edge)], 'closed RequiredFilterMissing'],
    [
      'has its filter in the wrong namespace',
      'login',
      [{ ...login(ourClass), metadata: { name: 'login', namespace: 'shop' } }],
      'closed RequiredFilterMissing',
    ],
    ['lacks the filter of another class', 'nginx=login', [], 'open'],
    ['is misspelt in the requirement', 'easgress=login', [login(ourClass)], 'protected RequirementMisplaced'],
  ])('that %s', (_, flag, objects, expected) => {
    expect(outcome(flag, web, ...objects)).toBe(expected);
  });

  it('closes a default backend, but no route of a Gateway', () => {
    const fallback = ingress('fallback', { defaultBackend: { service: { name: 'app', port: { number: 80 } } } });
    expect(outcome('login', fallback)).toBe('closed RequiredFilterMissing');
    expect(outcome('login', edgeGateway(8080), edgeRoute('route'))).toBe('open');
  });
});

describe.each(['HTTPRoute', 'GRPCRoute'])('a Gateway with a %s', (kind) => {
  const ofOne = login({ ...edge, sectionName: 'one' });
  it.each([
    ['', [], 'open'],
    ['login', [], 'closed RequiredFilterMissing'],
    [' GlobalFilter/Login,\n', [login(edge)], 'protected'],
    ['[login]', [login(edge)], 'closed RequiredFilterMissing'],
    ['login', [ofOne], 'closed protected RequiredFilterMissing'],
    ['one = login', [ofOne], 'open protected'],
    ['one=login', [], 'closed open RequiredFilterMissing'],
    ['three=login', [login(edge)], 'protected RequirementMisplaced'],
  ])('that begins to require %j (%#)', (value, objects, expected) => {
    expect(outcome('', edgeGateway(8080), edgeRoute('route', {}, kind), requiring(value), ...objects)).toBe(expected);
  });
});

it('lets ACME challenges pass', () => {
  const path = '/.well-known/acme-challenge/token';
  const backend = { service: { name: 'app', port: { number: 80 } } };
  const solver = ingress('solver', {
    rules: [{ host: 'web', http: { paths: [{ path, pathType: 'Exact', backend }] } }],
  });
  const route = edgeRoute('solver', { matches: [{ path: { type: 'Exact', value: path } }] });
  expect(outcome('login', solver, requiring('login'), route)).toBe('open');
});
