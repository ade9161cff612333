// The clients of the mixed run that speak HTTP/2, over TLS and by prior knowledge, through Node's own client:
// concurrent small requests on one connection, big bodies, and gRPC-style calls.

import { connect, constants, type ClientHttp2Session, type ClientHttp2Stream } from 'node:http2';
import { setTimeout as sleep } from 'node:timers/promises';
import type { MixedLoad } from './mixed-load.ts';
import { host } from './mixed-manifests.ts';
import { expectedBody } from './origin.ts';
import { isPattern, sendPattern } from './pattern.ts';
import { one, type Tally } from './tally.ts';

const never = (): boolean => false;
const timeoutMs = 60_000;
export const { NGHTTP2_CANCEL: cancelCode, NGHTTP2_REFUSED_STREAM: refusedCode } = constants;

/** Uses one connection at a time, and opens a new one after a GOAWAY. */
export class Http2Link {
  private readonly load: MixedLoad;
  private readonly secure: boolean;
  private readonly port: number;
  private session: ClientHttp2Session | null = null;

  constructor(load: MixedLoad, secure: boolean, port = secure ? load.secure : load.plain) {
    this.load = load;
    this.secure = secure;
    this.port = port;
  }

  open(path: string, more: Record<string, string> = {}, endStream = false): ClientHttp2Stream {
    const stream = this.usable().request({ ':path': path, ':authority': host, ...more }, { endStream });
    stream.setTimeout(timeoutMs, () => stream.destroy(new Error(`no frame for ${timeoutMs} ms`)));
    return stream;
  }

  close(): void {
    this.session?.close();
    this.session = null;
  }

  private usable(): ClientHttp2Session {
    if (this.session !== null && !this.session.closed && !this.session.destroyed) return this.session;
    const { load } = this;
    const session = this.secure
      ? connect(`https://127.0.0.1:${this.port}`, { ca: load.ca, servername: host })
      : connect(`http://127.0.0.1:${this.port}`);
    session.on('goaway', () => {
      if (this.session === session) this.session = null;
    });
    // The streams report errors.
    session.on('error', () => {});
    this.session = session;
    return session;
  }
}

export interface Http2Answer {
  readonly status: number;
  readonly body: Buffer;
  readonly trailers: Readonly<Record<string, unknown>>;
}

/** Small requests; `prefix` leads to the back end that speaks HTTP/2. */
export async function smallStreams(load: MixedLoad, tally: Tally, link: Http2Link, prefix: string): Promise<void> {
  for (let n = load.seed(); await load.pace.turn(); n += 7919) {
    const key = n % 100_000;
    const body = key % 5 === 0 ? expectedBody(key) : null;
    const began = performance.now();
    await one(tally, never, async () => {
      const path = body === null ? `${prefix}/k/${key}` : `${prefix}/echo`;
      const stream = link.open(path, { ':method': body === null ? 'GET' : 'POST' }, body === null);
      if (body !== null) stream.end(body);
      const { status, body: got } = await answerOf(stream);
      return status === 200 && got.toString() === expectedBody(key)
        ? null
        : `status ${status}, ${got.length} bytes for ${prefix} ${key}`;
    });
    load.took(performance.now() - began);
  }
}

/** Opens a new connection every few requests. */
export async function shortLinks(load: MixedLoad, tally: Tally, secure: boolean): Promise<void> {
  for (let key = load.seed() % 1000; await load.pace.turn(); key++) {
    const link = new Http2Link(load, secure);
    await one(tally, never, async () => {
      const answers = await Promise.all([1, 2, 3].map((n) => answerOf(link.open(`/k/${key + n}`, {}, true))));
      const right = answers.every(({ body }, n) => body.toString() === expectedBody(key + n + 1));
      return right ? null : `answers ${answers.map(({ status }) => status).join(' ')} on a fresh connection`;
    });
    link.close();
  }
}

export async function bigStreams(load: MixedLoad, tally: Tally, link: Http2Link): Promise<void> {
  for (let n = load.seed(); await load.pace.turn(); n++) {
    const bytes = 1_000_000 + (n % 7) * 500_000;
    const slowly = n % 2 === 0;
    const prefix = n % 3 === 0 ? '/h2c' : '';
    await one(tally, never, async () =>
      n % 4 < 2
        ? download(link.open(`${prefix}/big/${bytes}`, {}, true), bytes, slowly)
        : upload(link, prefix, bytes, slowly),
    );
  }
}

async function download(stream: ClientHttp2Stream, bytes: number, slowly: boolean): Promise<string | null> {
  const ended = endOf(stream);
  let at = 0;
  for await (const chunk of stream as AsyncIterable<Buffer>) {
    if (!isPattern(chunk, at)) return `a download differs about byte ${at}`;
    at += chunk.length;
    if (slowly) await sleep(10);
  }
  await ended;
  return at === bytes ? null : `a download of ${at} of ${bytes} bytes`;
}

async function upload(link: Http2Link, prefix: string, bytes: number, slowly: boolean): Promise<string | null> {
  const stream = link.open(`${prefix}/sum${slowly ? '/slow' : ''}`, { ':method': 'POST' });
  const answered = answerOf(stream);
  await sendPattern(stream, bytes, answered);
  const { status, body } = await answered;
  return body.toString() === String(bytes)
    ? null
    : `status ${status}: an upload of ${bytes} bytes became ${body.toString()}`;
}

const grpcFields = { ':method': 'POST', 'content-type': 'application/grpc', te: 'trailers' };

/** Calls of one message each way. */
export async function unaryCalls(load: MixedLoad, tally: Tally, link: Http2Link): Promise<void> {
  for (let n = load.seed(); await load.pace.turn(); n += 31) {
    const message = grpcMessage(expectedBody(n % 1000));
    await one(tally, never, async () => {
      const stream = link.open('/grpc.chaos.Echo/Unary', grpcFields);
      stream.end(message);
      const { status, body, trailers } = await answerOf(stream);
      return body.equals(message) ? statusOf(trailers) : `status ${status}, ${body.length} bytes of ${message.length}`;
    });
  }
}

/** Bidirectional streams; each message received must be one that was sent. */
export async function bidiCalls(load: MixedLoad, tally: Tally, link: Http2Link): Promise<void> {
  while (await load.pace.turn()) {
    await one(tally, never, async () => {
      const stream = link.open('/grpc.chaos.Echo/Talk', grpcFields);
      const answered = answerOf(stream);
      answered.catch(() => {});
      const sent: Buffer[] = [];
      for (let n = 0; n < 40; n++) {
        const message = grpcMessage(expectedBody(n));
        sent.push(message);
        const expected = n + 1;
        stream.write(message);
        await Promise.race([answered, received(stream, Buffer.concat(sent).length)]);
        if (!(await load.pace.pause(100)) && expected > 4) break;
      }
      stream.end();
      const { body, trailers } = await answered;
      return body.equals(Buffer.concat(sent)) ? statusOf(trailers) : `a call got ${body.length} bytes back`;
    });
  }
}

export function grpcMessage(text: string): Buffer {
  const message = Buffer.alloc(5 + Buffer.byteLength(text));
  message.writeUInt32BE(message.length - 5, 1);
  message.write(text, 5);
  return message;
}

function statusOf(trailers: Readonly<Record<string, unknown>>): string | null {
  return trailers['grpc-status'] === '0' ? null : `trailers ${JSON.stringify(trailers)}`;
}

/** Waits for this many bytes of the response. */
function received(stream: ClientHttp2Stream, bytes: number): Promise<void> {
  return new Promise((resolve) => {
    const look = (): void => {
      if ((counts.get(stream) ?? 0) < bytes) return;
      stream.off('data', look);
      resolve();
    };
    stream.on('data', look);
    look();
  });
}

const counts = new WeakMap<ClientHttp2Stream, number>();

export function answerOf(stream: ClientHttp2Stream): Promise<Http2Answer> {
  return new Promise((resolve, reject) => {
    let status = 0;
    let trailers: Readonly<Record<string, unknown>> = {};
    const chunks: Buffer[] = [];
    stream.on('response', (fields) => (status = fields[':status'] ?? 0));
    stream.on('trailers', (fields) => (trailers = fields));
    stream.on('data', (chunk: Buffer) => {
      chunks.push(chunk);
      counts.set(stream, (counts.get(stream) ?? 0) + chunk.length);
    });
    endOf(stream).then(() => resolve({ status, body: Buffer.concat(chunks), trailers }), reject);
  });
}

function endOf(stream: ClientHttp2Stream): Promise<void> {
  return new Promise((resolve, reject) => {
    stream.on('error', reject);
    stream.on('close', () => {
      if (stream.rstCode === 0 && stream.readableEnded) resolve();
      else reject(new Error(`reset with ${stream.rstCode}${stream.readableEnded ? '' : ' before the end'}`));
    });
  });
}
