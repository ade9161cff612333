import { describe, expect, it } from 'vitest';
import { filterSchemas } from '#proxy/filters/schemas.ts';
import { shapeOf } from '#proxy/common/primitives/schema/shape.ts';
import { kinds } from '#operator/startup/extensions.ts';
import { parseObject } from '#test/support/extensions.ts';
import { rawObject } from '#test/support/harness/object-findings.ts';
import { fc } from '#test/support/property.ts';
import type { HttpServerSpec } from '../http-server/http-server.ts';

const anything = fc.jsonValue({ maxDepth: 3 }) as fc.Arbitrary<unknown>;
const names = kinds.all.map((kind) => kind.kind);

/** Specs with valid field names and invalid values, which get further than random data does. */
function namedFields(schema: (typeof kinds.all)[number]['schema']): fc.Arbitrary<Record<string, unknown>> {
  const shape = shapeOf(schema);
  const names = shape.type === 'object' ? Object.keys(shape.fields) : [];
  return fc.dictionary(names.length === 0 ? fc.string() : fc.constantFrom(...names), anything);
}

describe('parseObject', () => {
  it('never throws, and reports a finding whenever it returns no value', async () => {
    const spec = fc.oneof(fc.dictionary(fc.string(), anything), ...kinds.all.map((kind) => namedFields(kind.schema)));
    await fc.assert(
      fc.property(fc.constantFrom(...names), spec, (kind, fields) => {
        const { value, diagnostics } = parseObject(rawObject(kind, fields));
        if (value === null) expect(diagnostics.some(({ severity }) => severity === 'error')).toBe(true);
        for (const { message, path } of diagnostics) {
          expect(message.length).toBeGreaterThan(10);
          expect(message.length).toBeLessThan(2000);
          expect(path).not.toContain('undefined');
        }
      }),
      { numRuns: 300 },
    );
  });

  it('never throws for any kind of filter with any fields', async () => {
    await fc.assert(
      fc.property(fc.constantFrom(...filterSchemas.keys()), fc.dictionary(fc.string(), anything), (kind, fields) => {
        parseObject(rawObject('Pipeline', { filters: [{ ...fields, name: 'f', kind }] }));
      }),
      { numRuns: 200 },
    );
  });

  it('leaves the paths of other rules unchanged if a rule has an error outside its host', async () => {
    const good = { host: 'good.io', paths: [{ path: '/a', backend: 'a' }] };
    await fc.assert(
      fc.property(fc.dictionary(fc.constantFrom('paths', 'ipFilter', 'colour'), anything), (bad) => {
        const rules = [{ ...bad, host: 'bad.io' }, good];
        const { value } = parseObject(rawObject('HTTPServer', { port: 1, rules }));
        const spec = value?.spec as HttpServerSpec;
        expect(spec.rules.at(-1)).toMatchObject({ index: 1, host: 'good.io', paths: [{ path: '/a', refused: false }] });
      }),
      { numRuns: 300 },
    );
  });

  it('returns the same result for the same input, whatever it parsed in between', async () => {
    await fc.assert(
      fc.property(fc.constantFrom(...names), namedFields(kinds.all[0]?.schema as never), (kind, fields) => {
        const first = parseObject(rawObject(kind, fields));
        parseObject(rawObject('HTTPServer', { port: 5, ipFliter: 1 }));
        expect(parseObject(rawObject(kind, fields))).toEqual(first);
      }),
      { numRuns: 100 },
    );
  });
});
