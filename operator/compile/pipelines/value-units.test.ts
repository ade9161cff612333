import { describe, expect, it } from 'vitest';
import type { Unit } from '#proxy/common/contract/units/units.ts';
import { objectsFromYaml } from '#test/support/fixtures/objects.ts';
import { manifest, pipeline } from '#test/support/fixtures/manifests.ts';
import { createCompiler } from '#test/support/extensions.ts';

const naming = (name: string) => {
  const body = { valueFrom: { configMapKeyRef: { name: 'texts', key: 'long' } } };
  return pipeline(name, [{ name: 'mock', kind: 'Mock', rules: [{ match: {}, code: 200, body }] }]);
};
const texts = (long: string) => ({ apiVersion: 'v1', kind: 'ConfigMap', metadata: { name: 'texts' }, data: { long } });
const changes = (...objects: readonly Readonly<Record<string, unknown>>[]) =>
  objectsFromYaml(manifest(...objects)).map((object) => ({ type: 'upsert', object }) as const);

describe('a value over 64 KiB', () => {
  it('is one unit shared by all references, and becomes a new unit when it changes', () => {
    const compiler = createCompiler();
    const named = () => {
      const units = [...compiler.units().values()].map(({ unit }) => unit);
      const pipelines = units.filter((unit): unit is Unit<'pipeline'> => unit.kind === 'pipeline');
      const values = units.filter((unit): unit is Unit<'value'> => unit.kind === 'value');
      const names = pipelines.flatMap(({ content }) =>
        content.filters.flatMap((one) => Object.values(one.sharedValues ?? {})),
      );
      expect(new Set(names)).toEqual(new Set(values.map(({ name }) => name)));
      return {
        names: names.length,
        texts: values.map(({ content }) => Buffer.from(content.base64, 'base64').toString()),
      };
    };
    const [long, longer] = ['a'.repeat(65_537), 'b'.repeat(100_000)];
    compiler.update(changes(naming('one'), naming('two'), texts(long)));
    expect(named()).toEqual({ names: 2, texts: [long] });
    compiler.update(changes(texts(longer)));
    expect(named()).toEqual({ names: 2, texts: [longer] });
    compiler.update(changes(texts('short')));
    expect(named()).toEqual({ names: 0, texts: [] });
  });
});
