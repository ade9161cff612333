import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { describe, expect, expectTypeOf, it } from 'vitest';
import {
  buildPipeline,
  type Life,
  type PipelineText,
  pipelineText,
  scriptedFilter,
  testContext,
  TestDeps,
} from '#test/support/harness/pipeline-deps.ts';
import type { Upstream } from '#proxy/upstream/upstream.ts';
import type { FilterDefinition, FilterScope } from './filter.ts';
import { PipelineBuildError, type PipelineInstance } from './pipeline.ts';

setFlagsFromString('--expose-gc');
const collect = runInNewContext('gc') as () => void;

const two: PipelineText['filters'] = [{ name: 'a' }, { name: 'b' }];

function errorOf(build: () => unknown): PipelineBuildError {
  try {
    build();
  } catch (error) {
    if (error instanceof PipelineBuildError) return error;
    throw error;
  }
  throw new Error('nothing was thrown');
}

describe('building a pipeline', () => {
  it.each<[string, PipelineText, string, RegExp]>([
    ['a filter called END', { filters: [{ name: 'END' }] }, 'filters[0].name', /END/],
    ['a filter name used twice', { filters: [{ name: 'a' }, { name: 'a' }] }, 'filters[1].name', /twice/],
    ['an unknown kind', { filters: [{ name: 'a', kind: 'Nope' }] }, 'filters[0].kind', /Nope/],
    ['a field of the spec that is not known', { filters: [{ name: 'a', spec: { x: 1 } }] }, 'filters[0].spec', /x/],
    ['a field of the wrong type', { filters: [{ name: 'a', spec: { version: '1' } }] }, 'filters[0].spec.version', /./],
    ['a flow node without a filter', { filters: two, flow: [{ filter: 'c' }] }, 'flow[0].filter', /c/],
    [
      'a result that the kind does not declare',
      { filters: two, flow: [{ filter: 'a', jumpIf: { nope: 'END' } }] },
      'flow[0].jumpIf.nope',
      /no result nope/,
    ],
    [
      'a jump backwards',
      { filters: two, flow: [{ filter: 'a' }, { filter: 'b', jumpIf: { failed: 'a' } }] },
      'flow[1].jumpIf.failed',
      /no later node/,
    ],
    [
      'a jump to itself',
      { filters: two, flow: [{ filter: 'a', jumpIf: { failed: 'a' } }] },
      'flow[0].jumpIf.failed',
      /no later node/,
    ],
    [
      'a jump to the filter name of an aliased node',
      {
        filters: two,
        flow: [
          { filter: 'a', jumpIf: { failed: 'b' } },
          { filter: 'b', alias: 'x' },
        ],
      },
      'flow[0].jumpIf.failed',
      /no later node/,
    ],
    [
      'a jump that two later nodes could mean',
      { filters: two, flow: [{ filter: 'a', jumpIf: { failed: 'b' } }, { filter: 'b' }, { filter: 'b' }] },
      'flow[0].jumpIf.failed',
      /two later nodes/,
    ],
    [
      'an upstream that does not exist',
      { filters: [{ name: 'a', upstreams: { 'pools[0]': 'upstream/x' } }] },
      'filters[0].upstreams.pools[0]',
      /upstream\/x/,
    ],
  ])('refuses %s', (_, text, path, message) => {
    const error = errorOf(() => buildPipeline(pipelineText(text), new TestDeps(scriptedFilter({}))));
    expect(error.path).toBe(path);
    expect(error.message).toMatch(message);
  });

  it('refuses a filter that cannot be created, and releases the filters built so far', () => {
    const life: Life = [];
    const broken = {
      ...scriptedFilter({}),
      create() {
        throw new Error('no such file');
      },
    };
    const deps = new TestDeps(scriptedFilter({}, life), { ...broken, schema: { ...broken.schema, kind: 'Broken' } });
    const text = { filters: [{ name: 'a' }, { name: 'b', kind: 'Broken' }] };
    const error = errorOf(() => buildPipeline(pipelineText(text), deps));
    expect(error).toMatchObject({ path: 'filters[1].spec', message: 'no such file' });
    expect(life).toEqual(['create a', 'dispose a']);
  });

  it.each<[string, PipelineText, boolean]>([
    ['kind', { filters: [{ name: 'a', kind: 'Nope' }] }, true],
    ['field', { filters: [{ name: 'a', spec: { x: 1 } }] }, true],
    ['jump', { filters: two, flow: [{ filter: 'a', jumpIf: { failed: 'a' } }] }, false],
  ])('refuses an unknown %s as unsupported only where a newer operator may know it', (_, text, unsupported) => {
    expect(errorOf(() => buildPipeline(pipelineText(text), new TestDeps(scriptedFilter({})))).unsupported).toBe(
      unsupported,
    );
  });
});

describe('an update', () => {
  function versions(...texts: PipelineText[]): { life: Life; built: PipelineInstance[] } {
    const life: Life = [];
    const deps = new TestDeps(scriptedFilter({}, life));
    const built: PipelineInstance[] = [];
    for (const text of texts) {
      deps.previous = built.at(-1) ?? null;
      built.push(buildPipeline(pipelineText(text), deps));
    }
    return { life, built };
  }

  it('carries a filter over when its spec is the same, and disposes it with the last pipeline that has it', () => {
    const { life, built } = versions(
      { filters: [{ name: 'a', spec: { version: 1 } }] },
      { filters: [{ name: 'a', spec: { version: 1 } }], data: { changed: true } },
    );
    expect(life).toEqual(['create a@1']);
    built[0]?.release();
    expect(life).toEqual(['create a@1']);
    built[1]?.release();
    expect(life).toEqual(['create a@1', 'dispose a@1']);
  });

  it('lets a changed filter inherit from the previous filter with its name and kind', () => {
    const { life, built } = versions(
      { filters: [{ name: 'a', spec: { version: 1 } }, { name: 'b' }] },
      { filters: [{ name: 'a', spec: { version: 2 } }, { name: 'c' }] },
    );
    expect(life).toEqual(['create a@1', 'create b', 'create a@2', 'inherit a@2', 'create c']);
    built[0]?.release();
    expect(life.slice(5)).toEqual(['dispose a@1', 'dispose b']);
  });

  it('retains nothing of the pipelines that preceded the running one', async () => {
    const kinds = scriptedFilter({});
    // Keeps its scope, as real filters do.
    const keeping = { ...kinds, create: (_: unknown, scope: FilterScope) => ({ handle: () => scope.name }) };
    const { now, timer, random, shared, filters, outbound } = new TestDeps(keeping as FilterDefinition);
    const upstream = (): Upstream => ({ name: 'u' }) as Upstream;
    const seen: WeakRef<PipelineInstance>[] = [];
    let previous: PipelineInstance | null = null;
    for (let version = 0; version < 3; version++) {
      const unit = pipelineText({ filters: [{ name: 'a', spec: { version } }] });
      const built = buildPipeline(unit, { now, timer, random, shared, filters, outbound, upstream, previous });
      previous?.release();
      seen.push(new WeakRef(built));
      previous = built;
    }
    // A WeakRef keeps its target alive until the end of the turn.
    await new Promise((resolve) => setImmediate(resolve));
    collect();
    expect(seen.map((each) => each.deref() !== undefined)).toEqual([false, false, true]);
    expect(previous?.uses).toBe(1);
  });

  it('starts afresh when the kind under a name has changed', () => {
    const life: Life = [];
    const other = scriptedFilter({}, life);
    const deps = new TestDeps(scriptedFilter({}, life), { ...other, schema: { ...other.schema, kind: 'Other' } });
    deps.previous = buildPipeline(pipelineText({ filters: [{ name: 'a' }] }), deps);
    buildPipeline(pipelineText({ filters: [{ name: 'a', kind: 'Other' }] }), deps);
    expect(life).toEqual(['create a', 'create a']);
  });

  it('rebuilds a filter when its upstream is replaced by another with the same name', () => {
    const life: Life = [];
    const deps = new TestDeps(scriptedFilter({}, life));
    const text = { filters: [{ name: 'a', upstreams: { 'pools[0]': 'u' } }] };
    deps.upstreams.set('u', { name: 'u' } as Upstream);
    deps.previous = buildPipeline(pipelineText(text), deps);
    buildPipeline(pipelineText(text), deps);
    expect(life).toEqual(['create a']);
    deps.upstreams.set('u', { name: 'u' } as Upstream);
    buildPipeline(pipelineText(text), deps);
    expect(life).toEqual(['create a', 'create a', 'inherit a']);
  });

  it('leaves the running pipeline intact if it is abandoned', () => {
    const { life, built } = versions(
      { filters: [{ name: 'a' }, { name: 'b', spec: { version: 1 } }] },
      { filters: [{ name: 'a' }, { name: 'b', spec: { version: 2 } }] },
    );
    built[1]?.release();
    expect(life.slice(2)).toEqual(['create b@2', 'inherit b@2', 'dispose b@2']);
  });
});

describe('a replaced pipeline', () => {
  it('disposes its filters only when the last request is done', () => {
    const life: Life = [];
    const pipeline = buildPipeline(
      pipelineText({ filters: [{ name: 'a' }] }),
      new TestDeps(scriptedFilter({ a: (context) => context.defer() }, life)),
    );
    const ctx = testContext();
    pipeline.retain();
    pipeline.run(ctx, () => pipeline.release());
    pipeline.release();
    expect(life).toEqual(['create a']);
    ctx.defer().complete('');
    expect(life).toEqual(['create a', 'dispose a']);
    expect(pipeline.uses).toBe(0);
  });

  it('throws if it is released too often', () => {
    const pipeline = buildPipeline(pipelineText({ filters: two }), new TestDeps(scriptedFilter({})));
    pipeline.release();
    expect(() => pipeline.release()).toThrow(/released more often/);
  });
});

describe('the scope of a filter', () => {
  it('gives a pool that can only be called through a request, or while the filter is live', () => {
    const scopes: FilterScope[] = [];
    const deps = new TestDeps({
      ...scriptedFilter({}),
      create: (_, scope) => (scopes.push(scope), { handle: () => '' }),
    });
    const upstream = { name: 'pool' } as Upstream;
    deps.upstreams.set('pool', upstream);
    const [filter] = buildPipeline(
      pipelineText({ filters: [{ name: 'a', upstreams: { url: 'pool' } }] }),
      deps,
    ).filters;
    const [scope] = scopes as [FilterScope];
    const pool = scope.upstream('url');
    expectTypeOf(pool).not.toHaveProperty('send');
    const prepared = scope.liveUpstream(pool);
    filter?.activate();
    const live = scope.liveUpstream(pool);
    filter?.retire();
    expect({ prepared, live, retired: scope.liveUpstream(pool) }).toEqual({
      prepared: null,
      live: upstream,
      retired: null,
    });
  });

  it('keys shared counters by pipeline, filter and key', () => {
    const deps = new TestDeps({
      ...scriptedFilter({}),
      create(_, scope) {
        scope.shared('k', 2);
        return { handle: () => '' };
      },
    });
    buildPipeline(pipelineText({ filters: two }), deps);
    expect([...deps.blocks.keys()]).toEqual(['pipeline/default/line/a/k', 'pipeline/default/line/b/k']);
  });
});
