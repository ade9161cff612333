// An attacker without a token opens hundreds of concurrent connections to the push port, from another loopback address.
// The resources that the attacker holds must stay bounded. Connected proxies, and a proxy that connects during the
// flood, must still get changes.

import { once } from 'node:events';
import { connect, type Socket } from 'node:net';
import { describe, expect, it } from 'vitest';
import { clientHello } from '#test/support/clients/client-hello.ts';
import { FakeSink } from '#test/support/harness/fake-sink.ts';
import { sourceFor, startPushOperator, type PushOperator } from '#test/support/gateway/push-operator.ts';
import { delta, listenerUnit, ownerUnit, ruleUnit } from '#test/support/fixtures/units.ts';

const port1 = 'listener/default/*:1';
const web = [listenerUnit(port1), ownerUnit('owner/a', port1, { rules: ['rule/a'] }), ruleUnit('rule/a', [null])];
const batch = 300;
const batches = 4;

const hello = Buffer.from(clientHello('easegress-operator'), 'latin1');

const attacks: readonly [string, (socket: Socket) => void][] = [
  ['say nothing', () => undefined],
  ['send garbage', (socket) => void socket.write('GET / HTTP/1.1\r\n\r\n')],
  ['begin a handshake and never end it', (socket) => void socket.write(hello.subarray(0, 40))],
  ['say hello and no more', (socket) => void socket.write(hello)],
];

async function attack({ port }: PushOperator, act: (socket: Socket) => void): Promise<Socket> {
  const socket = connect({ port, host: '127.0.0.1', localAddress: '127.0.0.66' });
  socket.on('error', () => undefined);
  socket.resume();
  await Promise.race([once(socket, 'connect'), once(socket, 'close')]);
  if (!socket.destroyed) act(socket);
  return socket;
}

describe('a flood of connections without a token', () => {
  it.each(attacks)(
    'blocks neither a new proxy nor changes to a connected proxy, with peers that %s',
    async (_, act) => {
      await using operator = await startPushOperator();
      operator.sessions.publish(delta(web));
      const there = new FakeSink();
      await using source = sourceFor(operator);
      await source.start(there);
      await there.until(() => there.applied.length === 1);
      for (let n = 0; n < batches; n++) {
        const sockets = await Promise.all(Array.from({ length: batch }, () => attack(operator, act)));
        expect(operator.server.unverifiedSockets.held).toBeLessThanOrEqual(256);
        if (n % 2 === 0) {
          const late = new FakeSink();
          await using other = sourceFor(operator);
          await other.start(late);
          await late.until(() => late.applied.length === 1);
          const before = there.applied.length;
          operator.sessions.publish(delta([ruleUnit('rule/a', [`pipeline/${n}`])]));
          await there.until(() => there.applied.length > before);
          await late.until(() => late.applied.length > 1);
        }
        for (const socket of sockets) socket.destroy();
      }
      expect(operator.server.unverifiedSockets.turnedOut + operator.server.counts.handshake).toBeGreaterThan(100);
    },
  );
});
