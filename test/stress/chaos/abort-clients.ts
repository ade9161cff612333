// Clients of the mixed run that abort their requests. They check that the backend notices, and how soon.

import { once } from 'node:events';
import { request, type ClientRequest } from 'node:http';
import { connect, type Socket } from 'node:net';
import { connect as connectTls } from 'node:tls';
import { answerOf } from './http1-clients.ts';
import { cancelCode, type Http2Link } from './http2-clients.ts';
import type { MixedLoad } from './mixed-load.ts';
import { host } from './mixed-manifests.ts';
import { one, type Tally } from './tally.ts';

const never = (): boolean => false;
/** The target is one second; a busy machine gets more. */
const latestMs = 10_000;

/**
 * Resets during a response, or closes during a request body. A half-close after a complete request is not an abort: the
 * client may still wait for its response.
 */
export async function aborts(load: MixedLoad, tally: Tally, secure: boolean): Promise<void> {
  for (let n = load.seed(); await load.pace.turn(); n++) {
    const id = load.id();
    const whole = n % 2 === 0;
    await one(tally, never, async () => {
      const raw = connect({ host: '127.0.0.1', port: secure ? load.secure : load.plain });
      const sending = openOver(secure ? secured(raw, load.ca) : raw, `/hold/${id}`, whole ? 'GET' : 'POST');
      const answered = answerOf(sending);
      if (whole) sending.end();
      else sending.write(Buffer.alloc(1000));
      const response = await answered;
      for (const each of [response, sending, raw]) each.on('error', () => {});
      if (response.statusCode !== 200) return `status ${response.statusCode} before the abort`;
      await once(response, 'data');
      const left = performance.now();
      if (whole) raw.resetAndDestroy();
      sending.destroy();
      return outcomeOf(load, id, { what: `HTTP/1.1, ${whole ? 'reset' : 'body under way'}`, left });
    });
    await load.pace.pause(300);
  }
}

function openOver(socket: Socket, path: string, method: string): ClientRequest {
  return request({ createConnection: () => socket, path, method, headers: { host } });
}

function secured(raw: Socket, ca: string): Socket {
  return connectTls({ socket: raw, ca, servername: host });
}

/** Resets a stream, while the other streams of its connection continue. */
export async function resets(load: MixedLoad, tally: Tally, link: Http2Link): Promise<void> {
  const kinds = [
    ['/hold', {}, true],
    ['/hold', { ':method': 'POST' }, false],
    ['/h2c/hold', {}, true],
    ['/grpc/hold', { ':method': 'POST', 'content-type': 'application/grpc', te: 'trailers' }, false],
  ] as const;
  for (let n = load.seed(); await load.pace.turn(); n++) {
    const [path, fields, ended] = kinds[n % kinds.length] ?? kinds[0];
    const id = load.id();
    await one(tally, never, async () => {
      const stream = link.open(`${path}/${id}`, fields, ended);
      stream.on('error', () => {});
      const begun = Promise.race([once(stream, 'data'), once(stream, 'close').then(() => 'closed' as const)]);
      if (!ended) stream.write(Buffer.alloc(1000));
      if ((await begun) === 'closed') throw new Error(`reset with ${stream.rstCode}`);
      const left = performance.now();
      stream.close(cancelCode);
      return outcomeOf(load, id, { what: `${path}${ended ? '' : ', body under way'}`, left });
    });
    await load.pace.pause(300);
  }
}

async function outcomeOf(
  load: MixedLoad,
  id: string,
  { what, left }: { what: string; left: number },
): Promise<string | null> {
  const late = new Promise<null>((resolve) => setTimeout(resolve, latestMs, null).unref());
  const at = await Promise.race([load.leavers.seen(id), late]);
  if (at === null) return `${what}: the back end has not heard within ${latestMs} ms that the client left`;
  load.leftAfter(at - left);
  return null;
}
