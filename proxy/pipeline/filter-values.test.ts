import { describe, expect, it } from 'vitest';
import { z } from 'zod';
import { defineFilterSchema } from '#proxy/common/contract/filter-schema.ts';
import { text } from '#proxy/common/primitives/schema/fields.ts';
import { sourced } from '#proxy/common/primitives/schema/sourced-text.ts';
import { buildPipeline, pipelineText, TestDeps } from '#test/support/harness/pipeline-deps.ts';
import { defineFilter, type FilterDefinition, type FilterScope } from './filter.ts';

const spec = z.strictObject({ word: sourced(text('A word.').meta({ secret: true })) });
const schema = defineFilterSchema({
  kind: 'Script',
  description: 'Takes a word.',
  spec,
  results: [],
  status: 'stable',
  untrusted: 'yes',
});

const word = { valueFrom: { secretKeyRef: { name: 'keys', key: 'word' } } };
const valued = (value: string) => ({ 'Secret//keys/word': Buffer.from(value).toString('base64') });

function taking(take: (field: z.infer<typeof spec>['word'], scope: FilterScope) => void): FilterDefinition {
  return defineFilter({
    schema,
    create(fields, scope) {
      take(fields.word, scope);
      return { handle: () => '' };
    },
  });
}

describe('a value from an external source', () => {
  it('is passed to the filter like an inline value', () => {
    const taken: unknown[] = [];
    const deps = new TestDeps(
      taking((field, scope) => taken.push(scope.value(field), scope.bytes(field).toString('hex'))),
    );
    buildPipeline(pipelineText({ filters: [{ name: 'a', spec: { word: 'é' } }] }), deps);
    buildPipeline(pipelineText({ filters: [{ name: 'a', spec: { word }, values: valued('é') }] }), deps);
    expect(taken).toEqual(['é', 'c3a9', 'é', 'c3a9']);
  });

  it('rebuilds its filter when it changes, and leaves other filters alone', () => {
    const built: string[] = [];
    const deps = new TestDeps(taking((field, scope) => built.push(`${scope.name} ${scope.value(field)}`)));
    const unit = (value: string) =>
      pipelineText({
        filters: [
          { name: 'a', spec: { word }, values: valued(value) },
          { name: 'b', spec: { word }, values: valued('same') },
        ],
      });
    for (const value of ['one', 'one', 'two']) deps.previous = buildPipeline(unit(value), deps);
    expect(built).toEqual(['a one', 'b same', 'a two']);
  });

  it('is released once the filter is built', () => {
    let late = (): unknown => null;
    const deps = new TestDeps(taking((field, scope) => (late = () => scope.value(field))));
    buildPipeline(pipelineText({ filters: [{ name: 'a', spec: { word }, values: valued('one') }] }), deps);
    expect(late).toThrow('no value for Secret//keys/word');
  });

  it('appears in no message about a filter that could not be built', () => {
    const deps = new TestDeps(taking((field, scope) => void JSON.parse(scope.value(field))));
    const unit = pipelineText({ filters: [{ name: 'a', spec: { word }, values: valued('top-secret') }] });
    expect(() => buildPipeline(unit, deps)).toThrow(/JSON/);
    expect(() => buildPipeline(unit, deps)).not.toThrow(/top-|secret/);
  });
});
