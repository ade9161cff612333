import { once } from 'node:events';
import { connect } from 'node:net';
import { expect, it } from 'vitest';
import { clock } from '#proxy/protocols/http/clock.ts';
import { answerLimits } from '#proxy/protocols/http/limits.ts';
import { Http2Origin } from '#test/support/servers/http2-origin.ts';
import { Answer, makeRequest, PushBody } from '#test/support/harness/upstream-call.ts';
import { Http2ClientConnection } from './client.ts';
import { flag, frameType } from './frames.ts';

const minutes = 60_000;

async function connectTo(origin: Http2Origin): Promise<Http2ClientConnection> {
  const ready = Promise.withResolvers<void>();
  const connection = new Http2ClientConnection(
    { ready: () => ready.resolve(), free() {}, retired() {}, closed() {} },
    'http',
  );
  const socket = connect(origin.port, '127.0.0.1');
  await once(socket, 'connect');
  connection.attach(socket);
  await ready.promise;
  return connection;
}

function send(connection: Http2ClientConnection, body: PushBody | null): Answer {
  const answer = new Answer();
  const to = { pathPrefix: '', host: null, ownHost: 'a.test', maxBody: -1, headLimits: answerLimits };
  connection.send(makeRequest({ method: 'PUT', body }), body, to, {
    inform() {},
    head: (head, whole) => answer.head(head, whole),
    failed: (error) => answer.error(error),
    done() {},
  });
  return answer;
}

it('an origin may take its time with a body, as in HTTP/1.1', async () => {
  await using origin = await Http2Origin.start();
  const connection = await connectTo(origin);
  const body = new PushBody(100_000);
  const answer = send(connection, body);
  body.push(Buffer.alloc(100_000));
  const peer = await origin.request(0, 1);
  // The peer receives as much as its window allows.
  await peer.until(() => peer.text(1).length === 65_535);
  connection.sweep(clock.now + 10 * minutes);
  expect(answer.failure).toBeNull();
  body.end();
  await peer.window(0, 100_000).window(1, 100_000).untilDone(1);
  expect(peer.text(1)).toHaveLength(100_000);
  connection.destroy();
});

it.each([true, false])('a draining connection stays open while its origin is alive: %s', async (lives) => {
  await using origin = await Http2Origin.start();
  const connection = await connectTo(origin);
  const answer = send(connection, null);
  const peer = await origin.request(0, 1);
  peer.headers(1, [[':status', '200']], 0);
  await answer.until(({ status }) => status === 200);
  connection.drain();
  connection.drain();
  await peer.until(() => peer.of(frameType.ping, 0).length > 0);
  if (lives) {
    peer.frame(frameType.ping, flag.ack, 0, 'draining').data(1, 'ok');
    await answer.until(({ text }) => text === 'ok');
  }
  connection.sweep(clock.now + minutes + 1000);
  expect(answer.bodyError?.code).toBe(lives ? undefined : 'UpstreamTimeout');
  connection.sweep(clock.now + 100 * minutes);
  expect(peer.of(frameType.ping, 0)).toHaveLength(1);
  if (lives) peer.data(1, '', true);
  await answer.until(({ over }) => over);
  expect(answer.ended).toBe(lives);
  connection.destroy();
});
