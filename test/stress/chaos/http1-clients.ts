// The clients of the mixed run that speak HTTP/1.1, in the clear and over TLS, through Node's own client.

import { Agent as PlainAgent, request as plainRequest, type IncomingMessage, type RequestOptions } from 'node:http';
import { Agent as SecureAgent, request as secureRequest } from 'node:https';
import { setTimeout as sleep } from 'node:timers/promises';
import type { MixedLoad } from './mixed-load.ts';
import { host } from './mixed-manifests.ts';
import { expectedBody } from './origin.ts';
import { isPattern, sendPattern } from './pattern.ts';
import { one, type Tally } from './tally.ts';

const never = (): boolean => false;
const timeoutMs = 60_000;

export interface Http1Target {
  readonly secure: boolean;
  readonly agent: PlainAgent | false;
}

export function keptAgent({ ca }: MixedLoad, secure: boolean): PlainAgent {
  return secure
    ? new SecureAgent({ keepAlive: true, maxSockets: 1, ca, servername: host })
    : new PlainAgent({ keepAlive: true, maxSockets: 1 });
}

/** Sends small requests in sequence. Without an agent, each request uses its own connection. */
export async function smallRequests(load: MixedLoad, tally: Tally, kept: boolean, secure: boolean): Promise<void> {
  const agent = kept ? keptAgent(load, secure) : false;
  for (let n = load.seed(); await load.pace.turn(); n += 7919) {
    const key = n % 100_000;
    const body = key % 5 === 0 ? expectedBody(key) : null;
    const began = performance.now();
    await one(tally, never, async () => {
      const response = await ask(load, { secure, agent }, body === null ? `/k/${key}` : '/echo', body);
      const text = await readText(response);
      return response.statusCode === 200 && text === expectedBody(key)
        ? null
        : `status ${response.statusCode}, ${text.length} bytes for ${key}`;
    });
    load.took(performance.now() - began);
  }
  if (agent !== false) agent.destroy();
}

/**
 * A pool with a silent and a healthy server must serve every request. A pool with only a silent one must answer 504.
 */
export async function silentServers(load: MixedLoad, tally: Tally, secure: boolean): Promise<void> {
  const agent = keptAgent(load, secure);
  for (let n = load.seed(); await load.pace.turn(); n++) {
    const path = n % 4 === 0 ? '/silent' : `/half-silent/k/${n}`;
    await one(tally, never, async () => {
      const response = await ask(load, { secure, agent }, path, null);
      const text = await readText(response);
      const isRight = path === '/silent' ? response.statusCode === 504 : text === expectedBody(n);
      return isRight ? null : `status ${response.statusCode} for ${path}`;
    });
  }
  agent.destroy();
}

/** Downloads and uploads of several megabytes. Every second one has a slow reader. */
export async function bigBodies(load: MixedLoad, tally: Tally, secure: boolean): Promise<void> {
  const agent = keptAgent(load, secure);
  for (let n = load.seed(); await load.pace.turn(); n++) {
    const bytes = 1_000_000 + (n % 7) * 500_000;
    const slowly = n % 2 === 0;
    await one(tally, never, async () =>
      n % 4 < 2
        ? download(await ask(load, { secure, agent }, `/big/${bytes}`, null), bytes, slowly)
        : upload(load, { secure, agent }, bytes, slowly),
    );
  }
  agent.destroy();
}

async function download(response: IncomingMessage, bytes: number, slowly: boolean): Promise<string | null> {
  let at = 0;
  for await (const chunk of response as AsyncIterable<Buffer>) {
    if (!isPattern(chunk, at)) return `a download differs about byte ${at}`;
    at += chunk.length;
    if (slowly) await sleep(10);
  }
  return at === bytes ? null : `a download of ${at} of ${bytes} bytes`;
}

async function upload(load: MixedLoad, target: Http1Target, bytes: number, slowly: boolean): Promise<string | null> {
  const sending = open(load, target, slowly ? '/sum/slow' : '/sum', 'POST');
  const answered = answerOf(sending);
  await sendPattern(sending, bytes, answered);
  const response = await answered;
  const text = await readText(response);
  return text === String(bytes) ? null : `status ${response.statusCode}: an upload of ${bytes} bytes became ${text}`;
}

export function open(
  load: MixedLoad,
  { secure, agent }: Http1Target,
  target: string,
  method: string,
): ReturnType<typeof plainRequest> {
  const options: RequestOptions = { host: '127.0.0.1', path: target, method, agent, headers: { host } };
  const sending = secure
    ? secureRequest({ ...options, port: load.secure, ca: load.ca, servername: host })
    : plainRequest({ ...options, port: load.plain });
  sending.setTimeout(timeoutMs, () => sending.destroy(new Error(`no byte for ${timeoutMs} ms`)));
  return sending;
}

/** Resolves with the response head; the caller reads the body. */
export function answerOf(sending: ReturnType<typeof plainRequest>): Promise<IncomingMessage> {
  return new Promise((resolve, reject) => {
    sending.on('response', resolve);
    sending.on('error', reject);
  });
}

export function ask(load: MixedLoad, target: Http1Target, path: string, body: string | null): Promise<IncomingMessage> {
  const sending = open(load, target, path, body === null ? 'GET' : 'POST');
  const answered = answerOf(sending);
  sending.end(body ?? undefined);
  return answered;
}

export async function readText(response: IncomingMessage): Promise<string> {
  const chunks: Buffer[] = [];
  for await (const chunk of response as AsyncIterable<Buffer>) chunks.push(chunk);
  return Buffer.concat(chunks).toString();
}
