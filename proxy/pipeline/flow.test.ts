import { describe, expect, it } from 'vitest';
import {
  type PipelineText,
  type Script,
  nodesOf,
  startFlow,
  testContext,
} from '#test/support/harness/pipeline-deps.ts';
import { ProxyError } from '#proxy/protocols/exchange/error.ts';
import type { Deferred, RequestContext } from './filter.ts';
import { logBugsTo } from '#proxy/common/process/contain.ts';
import type { FlowEnd } from './context.ts';

const three: PipelineText['filters'] = [{ name: 'a' }, { name: 'b' }, { name: 'c' }];
const gone = new ProxyError('ClientAbort', 'client left');

interface Case {
  name: string;
  flow?: PipelineText['flow'];
  results?: Record<string, string>;
  ran: string[];
  end: FlowEnd;
}

const table: Case[] = [
  { name: 'a missing flow runs all filters once, as defined', ran: ['a()', 'b()', 'c()'], end: 'passed' },
  {
    name: 'the flow decides the order',
    flow: [{ filter: 'c' }, { filter: 'a' }],
    ran: ['c()', 'a()'],
    end: 'passed',
  },
  { name: 'END stops', flow: [{ filter: 'a' }, { filter: 'END' }, { filter: 'b' }], ran: ['a()'], end: 'ended' },
  { name: 'END alone runs nothing', flow: [{ filter: 'END' }], ran: [], end: 'ended' },
  {
    name: 'a result that is not mapped ends the flow',
    results: { a: 'failed' },
    ran: ['a(failed)'],
    end: 'ended',
  },
  {
    name: 'a result with another mapping ends the flow too',
    flow: [{ filter: 'a', jumpIf: { other: 'c' } }, { filter: 'b' }, { filter: 'c' }],
    results: { a: 'failed' },
    ran: ['a(failed)'],
    end: 'ended',
  },
  {
    name: 'a mapped result jumps over nodes',
    flow: [{ filter: 'a', jumpIf: { failed: 'c' } }, { filter: 'b' }, { filter: 'c' }],
    results: { a: 'failed' },
    ran: ['a(failed)', 'c()'],
    end: 'passed',
  },
  {
    name: 'a mapping for the empty result lets a success jump',
    flow: [{ filter: 'a', jumpIf: { '': 'c' } }, { filter: 'b' }, { filter: 'c' }],
    ran: ['a()', 'c()'],
    end: 'passed',
  },
  {
    name: 'a jump to END ends',
    flow: [{ filter: 'a', jumpIf: { failed: 'END' } }, { filter: 'b' }],
    results: { a: 'failed' },
    ran: ['a(failed)'],
    end: 'ended',
  },
  {
    name: 'the empty result may jump to END',
    flow: [{ filter: 'a', jumpIf: { '': 'END' } }, { filter: 'b' }],
    ran: ['a()'],
    end: 'ended',
  },
  {
    name: 'a jump passes over END nodes in between',
    flow: [{ filter: 'a', jumpIf: { failed: 'c' } }, { filter: 'b' }, { filter: 'END' }, { filter: 'c' }],
    results: { a: 'failed' },
    ran: ['a(failed)', 'c()'],
    end: 'passed',
  },
  {
    name: 'an alias names the node, and the trace shows it',
    flow: [{ filter: 'a', jumpIf: { failed: 'again' } }, { filter: 'b' }, { filter: 'b', alias: 'again' }],
    results: { a: 'failed' },
    ran: ['a(failed)', 'again()'],
    end: 'passed',
  },
  {
    name: 'an aliased END is a jump target',
    flow: [{ filter: 'a', jumpIf: { failed: 'stop' } }, { filter: 'b' }, { filter: 'END', alias: 'stop' }],
    results: { a: 'failed' },
    ran: ['a(failed)'],
    end: 'ended',
  },
  {
    name: 'a filter may stand in the flow twice',
    flow: [{ filter: 'a' }, { filter: 'a', alias: 'second' }],
    ran: ['a()', 'second()'],
    end: 'passed',
  },
];

/** The three ways of returning a result are equivalent. */
const ways: Record<string, (result: string) => Script> = {
  'at once': (result) => () => result,
  'by a token that is used before handle returns': (result) => (ctx) => {
    const token = ctx.defer();
    token.complete(result);
    return token;
  },
  'by a token that is used later': (result) => (ctx) => {
    const token = ctx.defer();
    queueMicrotask(() => token.complete(result));
    return token;
  },
  'by a promise': (result) => () => Promise.resolve(result),
};

describe.each(Object.keys(ways))('a flow whose filters answer %s', (way) => {
  it.each(table)('$name', async ({ flow, results = {}, ran, end }) => {
    const script = ways[way] as (result: string) => Script;
    const scripts = Object.fromEntries(['a', 'b', 'c'].map((name) => [name, script(results[name] ?? '')]));
    const { ctx, ends } = startFlow({ filters: three, ...(flow === undefined ? {} : { flow }) }, scripts);
    await new Promise(setImmediate);
    expect(nodesOf(ctx)).toEqual(ran);
    expect(ends).toEqual([end]);
  });
});

describe('a flow', () => {
  it('responds before run() returns if its filters do', () => {
    expect(startFlow({ filters: three }, {}).ends).toEqual(['passed']);
  });

  it('measures each node separately', () => {
    const { ctx } = startFlow({ filters: three }, {});
    expect(ctx.traces).toEqual([
      {
        pipeline: 'line',
        unit: 'pipeline/default/line',
        steps: ['a', 'b', 'c'].map((node) => ({ node, result: '', durationMs: 0 })),
      },
    ]);
  });

  it('gives its filters data.PIPELINE, which they cannot change for others', () => {
    let seen: unknown;
    const { ends } = startFlow(
      { filters: [{ name: 'a' }, { name: 'b' }], data: { list: [1] } },
      {
        a: (ctx) => {
          ctx.data['own'] = 1;
          seen = ctx.data;
          return '';
        },
        b: (ctx) => {
          (ctx.data['PIPELINE'] as { list: number[] }).list.push(2);
          return '';
        },
      },
    );
    expect(seen).toEqual({ own: 1, PIPELINE: { list: [1] } });
    expect(ends).toEqual(['failed']);
  });

  it('survives thousands of synchronous nodes without deepening the stack', () => {
    const flow = Array.from({ length: 20_000 }, (_, index) => ({ filter: 'a', alias: `n${index}` }));
    const early: Script = (ctx) => {
      const token = ctx.defer();
      token.complete('');
      return token;
    };
    expect(startFlow({ filters: three, flow }, { a: early }).ends).toEqual(['passed']);
  });
});

describe('a filter that fails', () => {
  it.each<[string, Script]>([
    [
      'throws',
      () => {
        throw new Error('broken');
      },
    ],
    ['throws what is no Error', () => Promise.reject('text' as unknown as Error)],
    ['rejects', () => Promise.reject(new Error('broken'))],
    [
      'fails its token at once',
      (ctx) => {
        const token = ctx.defer();
        token.fail(new Error('broken'));
        return token;
      },
    ],
    [
      'fails its token later',
      (ctx) => {
        const token = ctx.defer();
        queueMicrotask(() => token.fail('text'));
        return token;
      },
    ],
  ])('%s: the client gets 500 and the flow ends', async (_, script) => {
    const log = { lines: [] as unknown[], error: (fields: unknown) => void log.lines.push(fields) };
    using _bugs = logBugsTo(log);
    const { ctx, ends } = startFlow({ filters: three }, { b: script });
    await new Promise(setImmediate);
    expect(ends).toEqual(['failed']);
    expect(nodesOf(ctx)).toEqual(['a()', 'b(failed)']);
    expect(ctx.answer).toMatchObject({ status: 500, body: null });
    expect(ctx.answer?.headers.length).toBe(0);
    expect(ctx.failure).toMatchObject({ code: 'FilterFailed', layer: 'pipeline', source: 'internal' });
    expect(ctx.failure?.message).toContain('filter b: ');
    expect(log.lines).toMatchObject([{ filter: 'b' }]);
  });

  it('discards the earlier response', () => {
    const { ctx } = startFlow(
      { filters: three },
      {
        a: (context) => {
          context.response = { status: 200, reason: '', headers: testHeaders(context), body: null };
          return '';
        },
        b: () => {
          throw new Error('broken');
        },
      },
    );
    expect(ctx.answer?.status).toBe(500);
  });
});

describe('a token', () => {
  /** Runs a → b; returns the tokens of both. */
  function twoNodes(first: (token: Deferred) => void): { tokens: Deferred[]; ends: FlowEnd[]; ran: () => string[] } {
    const tokens: Deferred[] = [];
    const keep =
      (use: (token: Deferred) => void): Script =>
      (ctx) => {
        const token = ctx.defer();
        tokens.push(token);
        use(token);
        return token;
      };
    const { ctx, ends } = startFlow({ filters: [{ name: 'a' }, { name: 'b' }] }, { a: keep(first), b: keep(() => {}) });
    return { tokens, ends, ran: () => nodesOf(ctx) };
  }

  it.each<[string, (token: Deferred) => void]>([
    ['ends its node only once', (token) => token.complete('failed')],
    ['does not fail a node that has ended', (token) => token.fail(new Error('late'))],
  ])('%s, and never affects a later node', (_, again) => {
    const { tokens, ends, ran } = twoNodes((token) => {
      token.complete('');
      again(token);
    });
    again(tokens[0] as Deferred);
    expect([ran(), ends]).toEqual([['a()'], []]);
    tokens[1]?.complete('');
    again(tokens[1] as Deferred);
    expect([ran(), ends]).toEqual([['a()', 'b()'], ['passed']]);
  });

  it('is the same within a node, however often it is requested', () => {
    let same = false;
    startFlow(
      { filters: three },
      {
        a: (ctx) => {
          same = ctx.defer() === ctx.defer();
          return '';
        },
      },
    );
    expect(same).toBe(true);
  });

  it.each<[string, Script, string[]]>([
    ['a result', () => '', ['a()', 'b()']],
    ['a promise', () => new Promise((resolve) => void setImmediate(() => resolve(''))), ['a(failed)']],
  ])('races with %s, and the first to finish counts', async (_, script, ran) => {
    const { ctx, ends } = startFlow(
      { filters: [{ name: 'a' }, { name: 'b' }] },
      {
        a: (context) => {
          const token = context.defer();
          const result = script(context);
          queueMicrotask(() => token.complete('failed'));
          return result;
        },
      },
    );
    await new Promise(setImmediate);
    await new Promise(setImmediate);
    expect(ends).toHaveLength(1);
    expect(nodesOf(ctx)).toEqual(ran);
  });

  it('causes a failure instead of an endless wait if another node returns it by mistake', () => {
    let former: Deferred | null = null;
    const { ctx, ends } = startFlow(
      { filters: three },
      {
        a: (context) => {
          former = context.defer();
          former.complete('');
          return former;
        },
        b: () => former as unknown as Deferred,
      },
    );
    expect([ends, ctx.failure?.code]).toEqual([['failed'], 'FilterFailed']);
  });
});

describe('an abort', () => {
  it('notifies the waiting filter once and ends the flow with the result that the filter returns', () => {
    const causes: ProxyError[] = [];
    const { ctx, ends } = startFlow(
      { filters: three },
      {
        a: (context) =>
          context.defer({
            aborted(cause) {
              causes.push(cause);
              context.defer().complete('other');
              return '';
            },
          }),
      },
    );
    ctx.abort(gone);
    ctx.abort(new ProxyError('Internal', 'second'));
    expect(causes).toEqual([gone]);
    expect(ends).toEqual(['aborted']);
    expect(ctx.aborted).toBe(gone);
    expect(nodesOf(ctx)).toEqual(['a()']);
  });

  it('is not signalled to a filter that has finished', () => {
    let reported = 0;
    const { ctx, ends } = startFlow(
      { filters: three },
      {
        a: (context) => {
          context.defer({ aborted: () => String(reported++) });
          return '';
        },
        b: (context) => context.defer(),
      },
    );
    ctx.abort(gone);
    expect(reported).toBe(0);
    expect(ends).toEqual(['aborted']);
    expect(nodesOf(ctx)).toEqual(['a()', 'b(aborted)']);
  });

  it('is signalled only after handle() has returned, so that the filter knows what it has started', () => {
    const ctx = testContext();
    let started = false;
    const { ends } = startFlow(
      { filters: three },
      {
        a: (context) => {
          const token = context.defer({ aborted: () => (started ? 'other' : 'failed') });
          ctx.abort(gone);
          started = true;
          return token;
        },
      },
      ctx,
    );
    expect([ends, nodesOf(ctx)]).toEqual([['aborted'], ['a(other)']]);
  });

  it.each<[string, Script]>([
    ['answers at once', () => ''],
    ['would wait', (context) => context.defer()],
    ['promises', () => new Promise(() => {})],
  ])('ends the flow if it occurs inside handle() of a filter that %s', (_, script) => {
    const ctx = testContext();
    const { ends } = startFlow(
      { filters: three },
      {
        a: (context) => {
          ctx.abort(gone);
          return script(context);
        },
      },
      ctx,
    );
    expect(ends).toEqual(['aborted']);
    expect(nodesOf(ctx)).toHaveLength(1);
  });

  it('runs nothing if it occurs before the flow starts', () => {
    const ctx = testContext();
    ctx.abort(gone);
    expect(startFlow({ filters: three }, {}, ctx).ends).toEqual(['aborted']);
    expect(nodesOf(ctx)).toEqual([]);
  });

  it('invalidates both a token and a promise', async () => {
    let settle: (result: string) => void = () => {};
    let reject: (error: Error) => void = () => {};
    let token: Deferred | null = null;
    const waiting = startFlow({ filters: three }, { a: (context) => (token = context.defer()) });
    const promised = startFlow({ filters: three }, { a: () => new Promise((resolve) => (settle = resolve)) });
    const failing = startFlow({ filters: three }, { a: () => new Promise((_, fail) => (reject = fail)) });
    for (const { ctx } of [waiting, promised, failing]) ctx.abort(gone);
    (token as Deferred | null)?.complete('');
    settle('');
    reject(new Error('too late'));
    await new Promise(setImmediate);
    for (const { ends, ctx } of [waiting, promised, failing]) {
      expect(ends).toEqual(['aborted']);
      expect(nodesOf(ctx)).toEqual(['a(aborted)']);
      expect(ctx.failure).toBeNull();
    }
  });

  it('survives a listener that throws', () => {
    const { ctx, ends } = startFlow(
      { filters: three },
      {
        a: (context) =>
          context.defer({
            aborted() {
              throw new Error('broken');
            },
          }),
      },
    );
    ctx.abort(gone);
    expect(ends).toEqual(['aborted']);
  });
});

function testHeaders(ctx: RequestContext) {
  return (ctx.request as NonNullable<RequestContext['request']>).headers.clone();
}
