// The well-behaved client. It has its own thread, so that it does not measure the attacker's CPU use. It sends 20
// requests per second over one TLS connection, and reports latencies and wrong responses for each interval.

import { Agent, request } from 'node:https';
import { parentPort, workerData } from 'node:worker_threads';
import { expectedBody } from '#test/stress/chaos/origin.ts';

export interface SecondClientStart {
  readonly port: number;
  readonly host: string;
  readonly ca: string;
}

export interface Span {
  /** The latency of each response, in milliseconds. */
  readonly times: readonly number[];
  readonly faults: readonly string[];
}

const gapMs = 50;

function run(port: NonNullable<typeof parentPort>, { port: to, host, ca }: SecondClientStart): void {
  const agent = new Agent({ keepAlive: true, maxSockets: 8, ca, servername: host });
  let times: number[] = [];
  let faults: string[] = [];
  let key = 0;
  let awaited = 0;
  const ask = (): void => {
    const expected = expectedBody(++key % 1000);
    const began = performance.now();
    const done = (fault: string | null): void => {
      if (fault === null) times.push(performance.now() - began);
      else faults.push(fault);
      if (awaited > 0 && --awaited === 0) port.postMessage('answered');
    };
    const path = `/k/${key % 1000}`;
    const sending = request({ host: '127.0.0.1', port: to, agent, path, headers: { host } }, (response) => {
      const chunks: Buffer[] = [];
      response.on('data', (chunk: Buffer) => chunks.push(chunk));
      response.on('error', (error) => done(String(error)));
      response.on('end', () =>
        done(Buffer.concat(chunks).toString() === expected ? null : `status ${response.statusCode}`),
      );
    });
    sending.setTimeout(20_000, () => sending.destroy(new Error('no answer within 20 s')));
    sending.on('error', (error) => done(String(error)));
    sending.end();
  };
  setInterval(ask, gapMs);
  port.on('message', (message: { type: 'span' } | { type: 'answered'; count: number }) => {
    if (message.type === 'answered') {
      awaited = message.count;
      return;
    }
    const span: Span = { times, faults };
    [times, faults] = [[], []];
    port.postMessage(span);
  });
}

if (parentPort !== null) run(parentPort, workerData as SecondClientStart);
