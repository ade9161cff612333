import { expect, it } from 'vitest';
import { HeaderList } from '#proxy/protocols/exchange/headers.ts';
import {
  buildPipeline,
  pipelineText,
  testContext,
  TestDeps,
  testRequest,
} from '#test/support/harness/pipeline-deps.ts';
import { proxy } from './filter.ts';

it('serves a unit from an old state folder, which has no upstream for the mirror pool', () => {
  const deps = new TestDeps(proxy);
  deps.upstreams.set('main', {
    name: 'main',
    title: 'proxy#main',
    send(_, callbacks) {
      callbacks.head({ status: 204, reason: '', headers: new HeaderList() }, null);
      return { endpoint: '', cancel() {} };
    },
  });
  const mirrorPool = { servers: [{ url: 'http://a.test' }], filter: { policy: 'random', permil: 1000 } };
  const filter = { name: 'proxy', kind: 'Proxy', spec: { pools: [{}], mirrorPool }, upstreams: { 'pools[0]': 'main' } };
  const ctx = testContext(testRequest());
  buildPipeline(pipelineText({ filters: [filter] }), deps).run(ctx, () => {});
  expect(ctx.answer?.status).toBe(204);
});
