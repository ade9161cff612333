import { describe, expect, it } from 'vitest';
import { z } from 'zod';
import { buildPipeline, pipelineText, scriptedFilter, TestDeps } from '#test/support/harness/pipeline-deps.ts';
import { type Background, BackgroundFetch } from './background.ts';
import type { FilterDefinition } from './filter.ts';
import { type PipelineInstance } from './pipeline.ts';

const settled = () => new Promise((resolve) => setImmediate(resolve));

/** A filter that fetches `key`; each fetch waits until the test answers it. */
class Fetching {
  readonly calls: { readonly signal: AbortSignal; readonly answer: (value: string | Error) => void }[] = [];
  readonly warnings: string[] = [];
  readonly deps: TestDeps;
  latest: Background<string> | null = null;
  private pipeline: PipelineInstance | null = null;

  constructor(refreshMs = 0) {
    const fetch = (signal: AbortSignal) => {
      const { promise, resolve, reject } = Promise.withResolvers<string>();
      this.calls.push({ signal, answer: (value) => (value instanceof Error ? reject(value) : resolve(value)) });
      return promise;
    };
    const script = scriptedFilter({});
    const definition: FilterDefinition = {
      ...script,
      schema: { ...script.schema, spec: z.looseObject({}) },
      create: (spec, scope) => {
        this.latest = scope.background(`https://keys.test/${String(spec['version'])}`, fetch, refreshMs);
        return { handle: () => '' };
      },
    };
    this.deps = new TestDeps(definition);
    this.deps.warn = (fields, message) => this.warnings.push(`${message}: ${String(fields['reason'])}`);
  }

  build(
    version: number,
    filters: { name: string; spec: Record<string, number> }[] = [{ name: 'a', spec: { version } }],
  ): void {
    this.deps.previous = this.pipeline;
    const former = this.pipeline;
    this.pipeline = buildPipeline(pipelineText({ filters }), this.deps);
    former?.release();
  }

  async answer(value: string | Error): Promise<void> {
    this.calls.at(-1)?.answer(value);
    await settled();
  }
}

describe('a value that a filter fetches in the background', () => {
  it.each(['keys', new Error('refused')])('counts as pending until it ends with %s', async (outcome) => {
    const before = BackgroundFetch.pending;
    const fetching = new Fetching();
    fetching.build(1);
    await settled();
    expect(BackgroundFetch.pending).toBe(before + 1);
    await fetching.answer(outcome);
    expect(BackgroundFetch.pending).toBe(before);
  });

  it('is retried with back-off until it arrives, with one warning a minute', async () => {
    const fetching = new Fetching();
    fetching.build(1);
    const waits: number[] = [];
    for (let failure = 0; failure < 9; failure++) {
      expect(fetching.latest?.value).toBe(null);
      await fetching.answer(new Error('refused'));
      const before = fetching.calls.length;
      let waited = 0;
      while (fetching.calls.length === before) {
        fetching.deps.clock.advance(250);
        waited += 250;
      }
      waits.push(waited);
    }
    // The fake clock's random number is 0.5, which gives three quarters of 1, 2, 4 … 60 s.
    expect(waits).toEqual([750, 1500, 3000, 6000, 12_000, 24_000, 45_000, 45_000, 45_000]);
    expect(fetching.warnings).toEqual(Array(2).fill('a background fetch of a filter failed; retrying: refused'));
    await fetching.answer('keys');
    expect(fetching.latest?.value).toBe('keys');
    expect(fetching.deps.clock.pending).toBe(0);
  });

  it('is kept when a fetch without a result is abandoned', async () => {
    const fetching = new Fetching(60_000);
    fetching.build(1);
    await fetching.answer('first');
    fetching.deps.clock.advance(60_000);
    fetching.deps.clock.advance(10_000);
    await settled();
    expect(fetching.calls.map(({ signal }) => signal.aborted)).toEqual([false, true]);
    expect(fetching.warnings).toEqual(['a background fetch of a filter failed; retrying: no result within 10 s']);
    expect(fetching.latest?.value).toBe('first');
    fetching.deps.clock.advance(1000);
    await fetching.answer('second');
    expect(fetching.latest?.value).toBe('second');
  });

  it('passes to the next build of the filter if that fetches the same thing, and ends with the last build', async () => {
    const fetching = new Fetching(60_000);
    fetching.build(1);
    await fetching.answer('keys of 1');
    fetching.build(1, [
      { name: 'a', spec: { version: 1 } },
      { name: 'b', spec: { version: 1 } },
    ]);
    expect(fetching.calls).toHaveLength(2);
    fetching.build(2);
    expect(fetching.latest?.value).toBe(null);
    expect(fetching.calls.map(({ signal }) => signal.aborted)).toEqual([false, true, false]);
    expect(fetching.deps.clock.pending).toBe(1);
  });

  it('is refreshed by its age, however often the filter is built', async () => {
    const fetching = new Fetching(60_000);
    fetching.build(1);
    await fetching.answer('first');
    const fetches = [1, 2, 3].map((edit) => {
      fetching.build(1, [{ name: 'a', spec: { version: 1, edit } }]);
      fetching.deps.clock.advance(25_000);
      return fetching.calls.length;
    });
    expect({ fetches, value: fetching.latest?.value }).toEqual({ fetches: [1, 1, 2], value: 'first' });
  });

  it('is refreshed when the filter needs it, but not repeatedly', async () => {
    const fetching = new Fetching(60_000);
    fetching.build(1);
    const renew = (): Promise<void> => fetching.latest?.renew() ?? Promise.reject(new Error('nothing is fetched'));
    const first = renew();
    expect(fetching.calls).toHaveLength(1);
    await fetching.answer('first');
    await first;
    await renew();
    expect(fetching.calls).toHaveLength(1);
    fetching.deps.clock.advance(10_000);
    const renewals = [renew(), renew()];
    expect(fetching.calls).toHaveLength(2);
    await fetching.answer('second');
    await Promise.all(renewals);
    expect([fetching.latest?.value, fetching.deps.clock.pending]).toEqual(['second', 1]);
  });
});
