import { describe, expect, it } from 'vitest';
import { BodyProbe } from '#test/support/harness/body-probe.ts';
import {
  buildPipeline,
  nodesOf,
  type PipelineText,
  pipelineText,
  type Script,
  scriptedFilter,
  testContext,
  TestDeps,
  testRequest,
} from '#test/support/harness/pipeline-deps.ts';
import { BufferBody, readWhole } from '#proxy/protocols/exchange/body.ts';
import { ProxyError } from '#proxy/protocols/exchange/error.ts';
import type { Body } from '#proxy/protocols/exchange/exchange.ts';
import { HeaderList } from '#proxy/protocols/exchange/headers.ts';
import type { FlowEnd } from './context.ts';
import type { Deferred, PipelineRequest, RequestContext } from './filter.ts';
import { branchSlot, requestSlot } from './slot.ts';

type Nodes = NonNullable<PipelineText['flow']>;
type Branches = readonly (readonly (string | readonly [filter: string, jumpIf: Record<string, string>])[])[];

/** Each branch is given as its filters. The first branch works in namespace `n0`, and so on. */
function parallel(branches: Branches, timeout?: number): Nodes[number] {
  return {
    parallel: {
      branches: branches.map((nodes, index) =>
        nodes.map((node) => {
          const [filter, jumpIf] = typeof node === 'string' ? [node, {}] : node;
          return { filter, alias: '', namespace: `n${index}`, jumpIf };
        }),
      ),
      ...(timeout === undefined ? {} : { timeout }),
    },
  };
}

/** Filters that wait until the test releases them. */
class Held {
  readonly tokens = new Map<string, Deferred>();
  readonly aborted: string[] = [];

  readonly script: Script = (ctx) => {
    const { namespace } = ctx;
    const token = ctx.defer({
      aborted: () => {
        this.aborted.push(namespace);
        return 'gone';
      },
    });
    this.tokens.set(namespace, token);
    return token;
  };
}

function run(flow: Nodes, scripts: Readonly<Record<string, Script>>, request: PipelineRequest = testRequest()) {
  const deps = new TestDeps(scriptedFilter(scripts));
  const filters = Object.keys(scripts).map((name) => ({ name }));
  const ctx = testContext(request);
  const ends: FlowEnd[] = [];
  buildPipeline(pipelineText({ flow, filters, data: { region: 'eu' } }), deps).run(ctx, (end) => ends.push(end));
  return { ctx, ends, clock: deps.clock };
}

const respond =
  (status: number, body: Body | null = null): Script =>
  (ctx) => {
    ctx.response = { status, reason: '', headers: new HeaderList(), body };
    return '';
  };

describe('branches', () => {
  it('all start before the first has ended, and the node ends with the last', () => {
    const held = new Held();
    const { ctx, ends } = run([parallel([['wait'], ['wait'], ['wait']]), { filter: 'next' }], {
      wait: held.script,
      next: () => '',
    });
    expect([...held.tokens.keys()]).toEqual(['n0', 'n1', 'n2']);
    for (const namespace of ['n2', 'n0']) held.tokens.get(namespace)?.complete('');
    expect(ends).toEqual([]);
    held.tokens.get('n1')?.complete('');
    expect(ends).toEqual(['passed']);
    expect(nodesOf(ctx)).toEqual(['parallel()', 'next()', 'wait()', 'wait()', 'wait()']);
    expect(ctx.traces.map(({ pipeline }) => pipeline)).toEqual([
      'line',
      'line/parallel[0]',
      'line/parallel[1]',
      'line/parallel[2]',
    ]);
  });

  it('start with the client’s request, each with its own copy, and leave messages for later nodes', () => {
    const seen: string[] = [];
    const { ctx } = run(
      [
        { filter: 'mark' },
        parallel([
          ['change', 'send'],
          ['change', 'send'],
        ]),
        { filter: 'look' },
      ],
      {
        mark: (context) => {
          context.request?.headers.set('X-Mark', '1');
          return '';
        },
        change: ({ request, namespace }) => {
          request?.headers.append('X-In', namespace);
          return '';
        },
        send: (context) => {
          context.addTag(`tag ${context.namespace}`);
          context.onResponse(({ headers }) => headers.append('X-Seen', context.namespace));
          return respond(200)(context);
        },
        look: ({ requests, responses, request }) => {
          for (const [name, { headers }] of requests) seen.push(`${name} ${headers.getAll('x-in').join()}`);
          seen.push([...responses.keys()].join(), String(request?.headers.get('x-mark')));
          return '';
        },
      },
    );
    expect(seen).toEqual(['DEFAULT ', 'n0 n0', 'n1 n1', 'n0,n1', '1']);
    expect(ctx.shared.tags).toEqual(['tag n0', 'tag n1']);
    const answer = { status: 200, reason: '', headers: new HeaderList(), body: null };
    ctx.runResponseHooks(answer);
    expect(answer.headers.getAll('x-seen')).toEqual(['n1', 'n0']);
  });

  it('share data, and see what earlier nodes have produced', () => {
    const seen: unknown[] = [];
    run([{ filter: 'before', namespace: 'old' }, parallel([['look'], ['look']])], {
      before: respond(201),
      look: ({ data, responses, namespace }) => {
        seen.push([data['PIPELINE'], data['n0'], responses.get('old')?.status]);
        data[namespace] = true;
        return '';
      },
    });
    expect(seen).toEqual([
      [{ region: 'eu' }, undefined, 201],
      [{ region: 'eu' }, true, 201],
    ]);
  });

  it('may work in the namespace of the response to the client', () => {
    const node = { filter: 'send', alias: '', namespace: '', jumpIf: {} };
    const { ctx } = run([{ parallel: { branches: [[node], [{ ...node, namespace: 'a' }]] } }], { send: respond(202) });
    expect([ctx.answer?.status, ctx.responses.size]).toEqual([202, 2]);
  });

  it('all get the whole body of the request, and so does a node after them', async () => {
    const body = new BodyProbe();
    const texts: string[] = [];
    const read: Script = ({ request }) =>
      new Promise((resolve) => {
        readWhole(request?.body as Body, 100, (_, data) => {
          texts.push(data.toString());
          resolve('');
        });
      });
    const { ends } = run([parallel([['read'], ['read']]), { filter: 'read' }], { read }, testRequest('/', { body }));
    body.push('ab');
    body.push('cd');
    body.sink?.end(null);
    await new Promise(setImmediate);
    expect([texts, ends]).toEqual([['abcd', 'abcd', 'abcd'], ['passed']]);
  });
});

describe('a branch that fails', () => {
  const flow = (branch: Branches[number]): Nodes => [
    { ...parallel([branch, ['good']]), jumpIf: { branchFailed: 'sorry' } },
    { filter: 'good' },
    { filter: 'END' },
    { filter: 'sorry' },
  ];
  const scripts = (bad: Script): Record<string, Script> => ({ bad, good: respond(200), sorry: () => '' });

  it.each<[string, Script, Branches[number], string]>([
    ['has a result that is not mapped', () => 'failed', ['bad', 'good'], 'sorry()'],
    ['has a filter that throws', () => Promise.reject(new Error('no')), ['bad'], 'sorry()'],
    ['maps the result to a later node', () => 'failed', [['bad', { failed: 'good' }], 'good'], 'good()'],
    ['maps the result to END', () => 'failed', [['bad', { failed: 'END' }], 'good'], 'good()'],
  ])('results in branchFailed unless its flow handles the result: it %s', async (_, bad, branch, next) => {
    const { ctx } = run(flow(branch), scripts(bad));
    await new Promise(setImmediate);
    expect(ctx.traces[0]?.steps[1]).toMatchObject({ node: next.slice(0, -2) });
    expect(ctx.responses.get('n1')?.status).toBe(200);
  });

  it('ends the flow when branchFailed is not mapped', () => {
    const { ends, ctx } = run(
      [parallel([['bad'], ['good']]), { filter: 'good' }],
      scripts(() => 'failed'),
    );
    expect([ends, ctx.traces[0]?.steps.length]).toEqual([['ended'], 1]);
  });
});

describe('a branch that is late', () => {
  it('is abandoned, and the other branches are used', () => {
    const held = new Held();
    const { ctx, ends, clock } = run([parallel([['wait'], ['send']], 100)], { wait: held.script, send: respond(200) });
    clock.advance(99);
    expect(held.aborted).toEqual([]);
    clock.advance(1);
    expect([held.aborted, ends]).toEqual([['n0'], ['ended']]);
    expect(nodesOf(ctx)).toEqual(['parallel(branchFailed)', 'wait(gone)', 'send()']);
    expect(ctx.responses.get('n1')?.status).toBe(200);
    // A late completion is ignored.
    held.tokens.get('n0')?.complete('');
    expect(ends).toHaveLength(1);
  });

  it('leaves no timer behind when all branches finish in time', () => {
    const held = new Held();
    const { clock } = run([parallel([['wait']], 100)], { wait: held.script });
    expect(clock.pending).toBe(1);
    held.tokens.get('n0')?.complete('');
    expect(clock.pending).toBe(0);
  });
});

describe('a client that leaves', () => {
  it('aborts all branches, and their results are discarded', () => {
    const held = new Held();
    const body = new BodyProbe();
    const { ctx, ends, clock } = run([parallel([['send', 'wait'], ['wait']], 100)], {
      wait: held.script,
      send: respond(200, body),
    });
    const cause = new ProxyError('ClientAbort', 'gone');
    ctx.abort(cause);
    expect([held.aborted, ends, clock.pending]).toEqual([['n0', 'n1'], ['aborted'], 0]);
    ctx.close(cause);
    expect(body.cancels).toBe(1);
  });
});

describe('the memory of branches', () => {
  it('holds no body that nobody reads', () => {
    const [first, second] = [new BodyProbe(), new BodyProbe()];
    const { ctx } = run([{ filter: 'before', namespace: 'old' }, parallel([['send'], ['pass']])], {
      before: respond(200, first),
      send: respond(200, second),
      pass: () => '',
    });
    expect([first.cancels, second.cancels]).toEqual([0, 0]);
    ctx.close(null);
    expect([first.cancels, second.cancels]).toEqual([1, 1]);
  });

  it('does not copy a body that is already in memory', () => {
    const data = Buffer.from('abc');
    const got: Buffer[] = [];
    const read: Script = (ctx: RequestContext) => {
      ctx.request?.body?.start({ chunk: (chunk) => got.push(chunk), end() {}, error() {} });
      return '';
    };
    run([parallel([['read'], ['read']])], { read }, testRequest('/', { body: new BufferBody(data) }));
    expect(got.map((chunk) => chunk === data)).toEqual([true, true]);
  });
});

it.each([
  [200, '', true, 'passed'],
  [404, '', true, 'passed'],
  [302, '/moved', false, 'passed'],
  [302, '/login', true, 'ended'],
  [403, '', false, 'ended'],
  [null, '', true, 'ended'],
] as const)(
  'a filter responds %s %s in a branch; if identifies is %s, the flow has %s',
  (status, location, identifies, end) => {
    const answer: Script = (ctx) => {
      const headers = location === '' ? new HeaderList() : HeaderList.of(['Location', location]);
      if (status !== null) ctx.response = { status, reason: '', headers, body: null };
      return 'other';
    };
    const filter = scriptedFilter({ answer });
    const schema = { ...filter.schema, answers: ['other'], ...(identifies && { identifies }) };
    const text = pipelineText({ flow: [parallel([['answer']])], filters: [{ name: 'answer' }] });
    const ends: FlowEnd[] = [];
    buildPipeline(text, new TestDeps({ ...filter, schema })).run(testContext(), (one) => ends.push(one));
    expect(ends).toEqual([end]);
  },
);

describe('the state of a request', () => {
  it('is the same object in a branch, so limits reach the branch and its findings reach the request', () => {
    const ctx = testContext();
    ctx.shared.maxBodySize = 100;
    const branch = ctx.fork(['a']);
    branch.loggedTarget = '/redacted';
    expect(branch.shared).toBe(ctx.shared);
    expect([branch.maxBodySize, ctx.loggedTarget]).toEqual([100, '/redacted']);
  });

  it.each([
    ['shares a slot of the request with its branches', requestSlot<string | null>('initial'), 'parent', null],
    ['keeps a slot of a branch apart', branchSlot<string | null>('initial'), 'initial', 'parent'],
  ])('%s', (_, slot, inBranch, afterJoin) => {
    const ctx = testContext();
    ctx.set(slot, 'parent');
    const branch = ctx.fork(['a']);
    expect(branch.get(slot)).toBe(inBranch);
    branch.set(slot, null);
    ctx.join(branch, ['a']);
    expect([ctx.get(slot), testContext().get(slot)]).toEqual([afterJoin, 'initial']);
  });

  it('tells the hooks of a branch that has ended why the request was aborted later', () => {
    const seen: unknown[] = [];
    const { ctx } = run([parallel([['count']]), { filter: 'wait' }], {
      count: (branch) => (branch.onResponse(() => seen.push(branch.aborted?.code)), ''),
      wait: new Held().script,
    });
    ctx.abort(new ProxyError('DeadlineExceeded', 'too late'));
    ctx.runResponseHooks({ status: 504, reason: '', headers: new HeaderList(), body: null });
    expect(seen).toEqual(['DeadlineExceeded']);
  });

  it('has no field in Context for which nobody has decided what a branch does with it', () => {
    const setByFork = 'shared isBranch caller laterReaders';
    const mergedByJoin = `defaultRequest defaultResponse namedRequests namedResponses upstreamNotes hooks keptBodies
      traces failure`;
    const endsWithTheBranch = `slots namespace aborted hold closed flow node unmapped steps handling
      deferred earlyResult earlyFailure nodeStartedAt flowDone serverError`;
    const decided = new Set(`${setByFork} ${mergedByJoin} ${endsWithTheBranch}`.split(/\s+/));
    const undecided = Object.keys(testContext()).filter((field) => !decided.has(field));
    expect(undecided, 'move the field to SharedState, or list it here if each branch needs its own').toEqual([]);
  });
});
