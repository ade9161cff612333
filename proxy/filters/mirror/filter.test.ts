import { expect, it } from 'vitest';
import { HeaderList } from '#proxy/protocols/exchange/headers.ts';
import {
  buildPipeline,
  pipelineText,
  testContext,
  TestDeps,
  testRequest,
} from '#test/support/harness/pipeline-deps.ts';
import { mirror } from './filter.ts';

it.each([
  [100, 0.999, ['/a?b']],
  [0.5, 0.004, ['/a?b']],
  [0.5, 0.005, []],
  [0, 0, []],
])(
  'with %d percent and the random number %d, copies %j and produces no response',
  async (percent, number, expected) => {
    const deps = Object.assign(new TestDeps(mirror), { random: () => number });
    const copies: string[] = [];
    deps.upstreams.set('shadow', {
      name: 'shadow',
      title: 'shadow#mirror',
      send({ target }, callbacks) {
        copies.push(target);
        callbacks.head({ status: 500, reason: '', headers: new HeaderList() }, null);
        return { endpoint: '', cancel() {} };
      },
    });
    const spec = { pools: [{}], percent };
    const filter = { name: 'shadow', kind: 'Mirror', spec, upstreams: { 'pools[0]': 'shadow' } };
    const ctx = testContext(testRequest('/a?b'));
    const end = await new Promise((resolve) =>
      buildPipeline(pipelineText({ filters: [filter] }), deps).run(ctx, resolve),
    );
    expect([end, ctx.answer, copies]).toEqual(['passed', null, expected]);
  },
);
