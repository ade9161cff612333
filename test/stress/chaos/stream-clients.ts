// The long-lived clients of the mixed run: WebSockets and event streams that stay open across swaps.

import { WebSocket } from 'ws';
import { answerOf, keptAgent, open } from './http1-clients.ts';
import type { Http2Link } from './http2-clients.ts';
import type { MixedLoad } from './mixed-load.ts';
import { host } from './mixed-manifests.ts';
import { expectedBody } from './origin.ts';
import { patternAt } from './pattern.ts';
import { event } from './socket-event.ts';
import { note, one, type Tally } from './tally.ts';

const never = (): boolean => false;

/** Sends `messages` messages on each connection, then opens a new one. Every fiftieth message is large. */
export async function webSockets(load: MixedLoad, tally: Tally, secure: boolean, messages: number): Promise<void> {
  while (!load.pace.over) {
    const url = secure ? `wss://127.0.0.1:${load.secure}/ws` : `ws://127.0.0.1:${load.plain}/ws`;
    const options = { headers: { host }, ca: load.ca, servername: host, perMessageDeflate: false };
    const socket = new WebSocket(url, options);
    try {
      await event(socket, 'open');
      for (let n = 0; n < messages && (await load.pace.turn()); n++) {
        await one(tally, never, async () => {
          const message = n % 50 === 49 ? patternAt(n, 200_000) : Buffer.from(expectedBody(n % 1000));
          const answered = event(socket, 'message');
          socket.send(message);
          return message.equals((await answered) as Buffer) ? null : 'the echo differs';
        });
        await load.pace.pause(200);
        if (socket.readyState !== WebSocket.OPEN) throw new Error('closed between two messages');
      }
      const closed = event(socket, 'close');
      socket.close();
      await closed;
    } catch (error) {
      tally.sent++;
      note(tally, 'reset', `WebSocket: ${String(error)}`);
      await load.pace.pause(1000);
    } finally {
      socket.removeAllListeners();
      socket.on('error', () => {});
      socket.terminate();
    }
  }
}

/** Reads `events` events and disconnects. Each event is counted. */
export async function eventStreams(load: MixedLoad, tally: Tally, secure: boolean, events: number): Promise<void> {
  while (await load.pace.turn()) {
    await one(tally, never, async () => {
      const agent = keptAgent(load, secure);
      const sending = open(load, { secure, agent }, '/events', 'GET');
      const answered = answerOf(sending);
      sending.end();
      const response = await answered;
      sending.on('error', () => {}); // we leave in the middle
      const fault = await readEvents(response, load, tally, events);
      sending.destroy();
      agent.destroy();
      return fault;
    });
  }
}

export async function eventStreamsOfHttp2(
  load: MixedLoad,
  tally: Tally,
  link: Http2Link,
  events: number,
): Promise<void> {
  while (await load.pace.turn()) {
    await one(tally, never, async () => {
      const stream = link.open('/events', {}, true);
      stream.on('error', () => {});
      const fault = await readEvents(stream, load, tally, events);
      stream.close(8);
      return fault;
    });
  }
}

async function readEvents(
  stream: AsyncIterable<Buffer>,
  load: MixedLoad,
  tally: Tally,
  events: number,
): Promise<string | null> {
  let text = '';
  let n = 0;
  for await (const chunk of stream) {
    text += chunk.toString();
    for (let end = text.indexOf('\n\n'); end !== -1; end = text.indexOf('\n\n')) {
      const got = text.slice(0, end + 2);
      text = text.slice(end + 2);
      if (got !== `id: ${n}\ndata: ${expectedBody(n % 50)}\n`) return `event ${n} is ${JSON.stringify(got)}`;
      n++;
      tally.sent++;
      tally.ok++;
    }
    if (n >= events || load.pace.over) return null;
  }
  return `the events ended after ${n}`;
}
