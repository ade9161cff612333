import { expect, it } from 'vitest';
import type { ServedConnection } from '#proxy/protocols/http/server-context.ts';
import { startTls } from '#test/support/harness/tls-listener.ts';
import type { TransportOwner } from './transport.ts';

it('frees the slot of an address when its flow ends, although a flow has no memory account', async () => {
  const { promise, resolve } = Promise.withResolvers<TransportOwner>();
  const content = { limits: { connectionsPerAddress: 1 } };
  const transportOf = (_content: unknown, made: TransportOwner): undefined => {
    resolve(made);
  };
  await using _ = await startTls({}, {}, { content, transportOf });
  const owner = await promise;
  const flow: ServedConnection = {
    madeAt: Number.POSITIVE_INFINITY,
    buffered: 0,
    memory: null,
    sweep: () => false,
    dropHead: () => 0,
    countCut() {},
    close() {},
    destroy: () => owner.context.onClosed(flow),
  };
  const adopt = () => owner.adopt('127.0.0.1', () => flow);
  expect([adopt(), adopt()]).toEqual([flow, null]);
  flow.destroy();
  expect(adopt()).toBe(flow);
});
