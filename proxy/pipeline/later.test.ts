import { describe, expect, it } from 'vitest';
import { BodyProbe, SinkProbe } from '#test/support/harness/body-probe.ts';
import { FakeClock } from '#test/support/harness/fake-clock.ts';
import { nodesOf, startFlow, testContext, testRequest } from '#test/support/harness/pipeline-deps.ts';
import { BufferBody } from '#proxy/protocols/exchange/body.ts';
import { ProxyError } from '#proxy/protocols/exchange/error.ts';
import { HeaderList } from '#proxy/protocols/exchange/headers.ts';
import { answerWith } from './answers.ts';
import { afterDelay, withRequestBody, withResponseBody } from './later.ts';

const gone = new ProxyError('ClientAbort', 'client left');
const line = { filters: [{ name: 'a' }, { name: 'b' }] };

describe('a filter that waits', () => {
  it('continues when the time has elapsed', () => {
    const clock = new FakeClock();
    const { ctx } = startFlow(line, { a: (context) => afterDelay(context, clock, { ms: 5, resume: () => 'failed' }) });
    clock.advance(4);
    expect(nodesOf(ctx)).toEqual([]);
    clock.advance(1);
    expect(nodesOf(ctx)).toEqual(['a(failed)']);
  });

  it('cancels its timer when the client leaves', () => {
    const clock = new FakeClock();
    const { ctx, ends } = startFlow(line, {
      a: (context) => afterDelay(context, clock, { ms: 5, resume: () => 'failed' }),
    });
    ctx.abort(gone);
    expect([ends, nodesOf(ctx), clock.pending]).toEqual([['aborted'], ['a()'], 0]);
  });

  it('fails its own request when the callback throws', () => {
    const clock = new FakeClock();
    const resume = (): string => {
      throw new Error('broken');
    };
    const { ctx, ends } = startFlow(line, { a: (context) => afterDelay(context, clock, { ms: 5, resume }) });
    clock.advance(5);
    expect([ends, ctx.failure?.message]).toEqual([['failed'], 'filter a: broken']);
  });
});

describe('a filter that needs the whole body', () => {
  it('gets the body once it has arrived, and later nodes find it unchanged', () => {
    const body = new BodyProbe();
    const seen: string[] = [];
    const { ctx, ends } = startFlow(
      line,
      {
        a: (context) => withRequestBody(context, (_, data) => (seen.push(data.toString()), '')),
        b: (context) => withRequestBody(context, (_, data) => (seen.push(data.toString()), '')),
      },
      testContext(testRequest('/', { body })),
    );
    body.push('ab');
    expect(nodesOf(ctx)).toEqual([]);
    body.push('cd');
    body.sink?.end(null);
    expect([seen, ends]).toEqual([['abcd', 'abcd'], ['passed']]);
  });

  it('gets the response in the same way', () => {
    let text = '';
    const { ends } = startFlow(line, {
      a: (context) => {
        answerWith(context, 200, 'héllo', HeaderList.of(['x-a', '1']));
        return '';
      },
      b: (context) => withResponseBody(context, (_, data) => ((text = data.toString()), '')),
    });
    expect([text, ends]).toEqual(['héllo', ['passed']]);
  });

  it('gets nothing if there is no message', () => {
    const sizes: number[] = [];
    const use = (_: unknown, data: Buffer): string => (sizes.push(data.length), '');
    startFlow(
      line,
      { a: (context) => withRequestBody(context, use), b: (context) => withResponseBody(context, use) },
      testContext(null),
    );
    expect(sizes).toEqual([0, 0]);
  });

  it('gets the error of an aborted body, and no later node mistakes that body for an empty one', () => {
    const body = new BodyProbe();
    const later = new SinkProbe();
    const request = testRequest('/', { body });
    startFlow(
      { ...line, flow: [{ filter: 'a', jumpIf: { failed: 'b' } }, { filter: 'b' }] },
      {
        a: (context) => withRequestBody(context, (error) => (error === null ? '' : 'failed')),
        b: (context) => {
          context.request?.body?.start(later);
          return '';
        },
      },
      testContext(request),
    );
    body.push('a');
    body.sink?.error(new ProxyError('BadRequest', 'bad chunk'));
    expect(later.got).toEqual(['error BadRequest']);
  });

  it('is not called when the client has left, and causes 500 when it throws', () => {
    const [left, broken] = [new BodyProbe(), new BodyProbe()];
    const use = (): string => {
      throw new Error('broken');
    };
    const flows = [left, broken].map((body) =>
      startFlow(line, { a: (context) => withRequestBody(context, use) }, testContext(testRequest('/', { body }))),
    );
    flows[0]?.ctx.abort(gone);
    left.sink?.error(gone);
    broken.sink?.end(null);
    expect(flows.map(({ ends, ctx }) => [ends[0], ctx.failure?.code])).toEqual([
      ['aborted', undefined],
      ['failed', 'FilterFailed'],
    ]);
  });

  it('works with a body that is delivered during start()', () => {
    const request = testRequest('/', { body: new BufferBody(Buffer.from('x')) });
    const { ends } = startFlow(line, { a: (context) => withRequestBody(context, () => '') }, testContext(request));
    expect(ends).toEqual(['passed']);
  });
});
