import { once } from 'node:events';
import { connect } from 'node:net';
import { describe, expect, it } from 'vitest';
import { PushClient } from '#test/support/clients/push-client.ts';
import { startPushOperator, tokens } from '#test/support/gateway/push-operator.ts';
import { startTcpRelay } from '#test/support/servers/relay.ts';
import { pushTimes } from './server.ts';

const times = { ...pushTimes, goodbye: 20, authenticate: 600_000 };

describe('the shutdown of the push server', () => {
  it('ends a connection whose handshake is not complete', async () => {
    const operator = await startPushOperator({ server: { times } });
    const closed = once(connect(operator.port, '127.0.0.1').resume(), 'close');
    await expect.poll(() => operator.server.unverifiedSockets.held, { timeout: 10_000 }).toBe(1);
    await operator[Symbol.asyncDispose]();
    await expect(closed).resolves.toEqual([false]);
  });

  it('does not wait for a proxy that has gone silent', async () => {
    const operator = await startPushOperator({ server: { times } });
    await using link = await startTcpRelay(operator.port);
    await using client = new PushClient({ ...operator, port: link.port, token: tokens.default });
    client.hello();
    await client.next('commit');
    link.pull();
    await expect(operator[Symbol.asyncDispose]()).resolves.toBeUndefined();
    await expect.poll(() => operator.sessions.count).toBe(0);
  });
});
