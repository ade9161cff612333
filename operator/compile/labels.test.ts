// An edit of an object's labels only reruns the steps that have read the object through withMetadata(). Any other step
// that looks at the labels would keep a stale result, so this test watches every access to labels in all sample scenes.

import { describe, expect, it } from 'vitest';
import { optionsOf, type TestOptions } from '#test/support/extensions.ts';
import { rawObject } from '#test/support/fixtures/objects.ts';
import { readScenes } from '#test/support/fixtures/odd-edits.ts';
import { keyOf, type RawObject } from '#operator/resources/object.ts';
import { createCompiler } from './compile.ts';
import { sameOutput } from './engine/emit.ts';
import { type Graph, levels } from './engine/graph.ts';
import { metadataEdits, objects } from './engine/inputs.ts';
import type { CompileHooks } from './options.ts';

/** Returns the keys of the objects whose labels a step has used although no step depends on them. */
function staleReads(scene: readonly RawObject[], options: TestOptions, ...more: CompileHooks[]): string[] {
  let graph: Graph;
  let isInSteps = false;
  const found = new Set<string>();
  const product = optionsOf(options);
  const hooks = [...product.hooks, ...more, { start: (started: unknown) => void (graph = started as Graph) }];
  const compiler = createCompiler({ ...product, hooks });
  const watched = (object: RawObject): RawObject => {
    const key = keyOf(object);
    const noted = <T>(value: T): T => {
      if (isInSteps && graph.stepsReading(metadataEdits, key).next().done) found.add(key);
      return value;
    };
    const labels = new Proxy(object.labels, {
      get: (target, name) => noted(Reflect.get(target, name)),
      has: (target, name) => noted(Reflect.has(target, name)),
      ownKeys: (target) => noted(Reflect.ownKeys(target)),
      getOwnPropertyDescriptor: (target, name) => noted(Reflect.getOwnPropertyDescriptor(target, name)),
    });
    return compiler.isLive(object.kind) ? object : { ...object, labels };
  };
  // Parsing and claims may read labels, because they run again after every edit.
  compiler.prepare(scene.map((object) => ({ type: 'upsert', object: watched(object) })));
  isInSteps = true;
  compiler.advance(Infinity);
  return [...found];
}

describe('a step that uses the labels of an object depends on them', () => {
  it.each(readScenes())('in $file', (scene) => {
    for (const tenancy of ['trusted', 'strict'] as const)
      expect(staleReads(scene.objects, { portMode: 'files', tenancy })).toEqual([]);
  });

  it('and a step that does not is noticed', () => {
    const careless: CompileHooks = {
      outputs: {
        ConfigMap: {
          name: 'careless',
          level: levels.lookups,
          same: sameOutput,
          compute: (key, read) => ({
            units: [],
            diagnostics: [],
            idle: read.get(objects, key)?.object?.labels['idle'] === 'true',
          }),
        },
      },
    };
    const scene = [rawObject('ConfigMap', 'a', { data: {} })];
    expect(staleReads(scene, { portMode: 'files' }, careless)).toEqual(['ConfigMap/default/a']);
  });
});
