import { expect, it } from 'vitest';
import { z } from 'zod';
import { serviceMeshAccess } from '#operator/features/mesh/resources/access.ts';
import { serviceMeshSchema } from '#operator/features/mesh/resources/service-mesh.ts';
import { type Access, harmless } from '#proxy/common/contract/access.ts';
import { upstreamContent } from '#proxy/common/contract/units/units.ts';
import { mappingsIn } from '#proxy/common/primitives/mapping.ts';
import { readScenes } from '#test/support/fixtures/odd-edits.ts';
import { shapeOf } from '#proxy/common/primitives/schema/shape.ts';
import { filterSchemas, upstreamAccess, wafSchema } from '#proxy/filters/schemas.ts';
import { fieldChanges } from '#operator/compile/pipelines/field-changes.ts';

function undeclared(schema: z.ZodType, access: Access | undefined, path: string): string[] {
  if (typeof access !== 'object') return access === undefined ? [path] : [];
  const shape = shapeOf(schema);
  if (shape.type === 'list') return undeclared(shape.item, access, path);
  if (shape.type === 'map') return undeclared(shape.value, access, path);
  if (shape.type !== 'object') return [path];
  const fields = Array.isArray(access) ? access[1] : access;
  return Object.entries(shape.fields).flatMap(([name, field]) => undeclared(field, fields[name], `${path}.${name}`));
}

it('has a declaration for each field of each filter and pool', () => {
  const missing = [...filterSchemas.values()]
    .flatMap((schema) => [schema, schema.expandsTo ?? []].flat())
    .flatMap(({ kind, spec, access }) => undeclared(spec, access, kind))
    .concat(undeclared(upstreamContent, upstreamAccess, 'upstream'));
  expect(missing, 'add them to `access` of the filter, or to proxy/toolkit/pools/pool-access.ts').toEqual([]);
});

it('has a declaration for each field of a ServiceMesh', () => {
  const missing = undeclared(serviceMeshSchema, serviceMeshAccess, 'ServiceMesh');
  expect(missing, 'add them to operator/features/mesh/resources/access.ts').toEqual([]);
});

it('does not take a field without a declaration for harmless', () => {
  const field = { schema: z.object({ known: z.int(), added: z.int() }), access: harmless('known'), path: '' };
  expect(undeclared(field.schema, field.access, 'Kind')).toEqual(['Kind.added']);
  expect(fieldChanges(field, [{}, { known: 1, added: 1 }])).toEqual([{ path: 'added', direction: 'unknown' }]);
});

it('judges each filter of the samples against an absent filter, as when an edit adds or removes the filter', () => {
  const filters = readScenes().flatMap(({ objects }) => objects.flatMap(({ spec }) => mappingsIn(spec['filters'])));
  const judged = filters.flatMap((filter) => {
    const { name: _, kind, ...fields } = filter;
    const { spec: schema, access } = filterSchemas.get(String(kind)) ?? {};
    const spec = schema?.safeParse(fields).data;
    if (schema === undefined || spec === undefined) return [];
    fieldChanges({ schema, access, path: '' }, [undefined, spec]);
    fieldChanges({ schema, access, path: '' }, [spec, undefined]);
    return [kind];
  });
  expect(new Set(judged).size).toBeGreaterThan(35);
});

it('takes a new Rewriter that refuses nothing for harmless', () => {
  const { spec: schema, access } = filterSchemas.get('Rewriter') ?? wafSchema;
  const added = schema.parse({ steps: [{ do: [{ path: '/new' }] }] });
  expect(fieldChanges({ schema, access, path: '' }, [undefined, added])).toEqual([]);
});

const denial = 'SecRule ARGS "@streq a" "id:1,deny"';

it.each([
  [{}, { mode: 'detect' }],
  [{}, { loadOwaspCrs: false }],
  [{}, { owaspRules: ['REQUEST-913-SCANNER-DETECTION.conf'] }],
  [{}, { anomalyThreshold: 10 }],
  [{}, { uninspected: 'pass' }],
  [{}, { exclusions: [{ rule: 942_100 }] }],
  [{}, { customRules: 'SecRuleRemoveById 942100' }],
  [{ paranoiaLevel: 2 }, {}],
  [{ customRules: denial }, {}],
  [{ customRules: denial }, { customRules: `${denial}\nSecRuleEngine DetectionOnly` }],
  [{ ipBlocker: { whitelist: ['10.0.0.1'] } }, {}],
  [{ ipBlocker: { blacklist: ['10.0.0.0/8'] } }, { ipBlocker: { blacklist: ['10.0.0.0/9'] } }],
])('calls a WAF weaker from %j to %j, and not the other way', (strict, loose) => {
  const { spec: schema, access } = wafSchema;
  const isWeaker = (before: object, after: object) =>
    fieldChanges({ schema, access, path: '' }, [schema.parse(before), schema.parse(after)]).some(
      ({ direction }) => direction !== 'unknown',
    );
  expect([isWeaker(strict, loose), isWeaker(loose, strict)]).toEqual([true, false]);
});
