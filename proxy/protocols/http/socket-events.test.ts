import { connect, createServer, type AddressInfo, type Socket } from 'node:net';
import { expect, it } from 'vitest';
import { listen } from '#test/support/ports.ts';
import { ownSocket } from './socket-events.ts';

it('delivers data while the socket flows, and holds data and the end back in order during a pause', async () => {
  await using open = new AsyncDisposableStack();
  const server = createServer();
  await listen(server);
  open.defer(() => new Promise((resolve) => server.close(() => resolve())));
  const accepted = new Promise<Socket>((resolve) => server.once('connection', resolve));
  const far = connect((server.address() as AddressInfo).port, '127.0.0.1');
  const near = await accepted;
  open.defer(() => {
    near.destroy();
    far.destroy();
  });
  let reported = '';
  let received = Promise.withResolvers<void>();
  const closed = Promise.withResolvers<void>();
  ownSocket(near, {
    receive(data) {
      reported += data.toString('latin1');
      if (reported.length === 3) near.pause();
      received.resolve();
      received = Promise.withResolvers();
    },
    inputEnded: () => (reported += '.'),
    drained() {},
    closed: closed.resolve,
  });
  far.write('one');
  await received.promise;
  far.write('two');
  while (near.readableLength < 3) await new Promise((resolve) => setImmediate(resolve));
  far.end('three');
  while (near.readableLength < 8) await new Promise((resolve) => setImmediate(resolve));
  expect(reported).toBe('one');
  near.resume();
  near.end();
  await closed.promise;
  expect(reported).toBe('onetwothree.');
});
