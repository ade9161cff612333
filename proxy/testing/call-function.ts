// Runs a worker's code for one call, and takes the part of the runner's main thread. A worker's restrictions and limits
// do not apply.

import { randomUUID } from 'node:crypto';
import type { runnerFailures } from '#proxy/common/contract/units/function-unit.ts';
import { Bodies } from '#proxy/features/functions/worker/bodies.ts';
import { Calls, type Handler, handlerOf } from '#proxy/features/functions/worker/calls.ts';
import { writeStructured } from '#proxy/features/functions/worker/cloud-events.ts';
import type { BodyMessage, Post, WorkerData } from '#proxy/features/functions/worker/messages.ts';
import { Output } from '#proxy/features/functions/worker/output.ts';
import { pairsOf } from '#proxy/features/functions/worker/web-classes.ts';
import type { Context } from './function-types.ts';
import { requestOf } from './request.ts';
import type * as Public from './testing-types.ts';

const id = 1;
const defaultTimeoutMs = 30_000;
/** Repeated, because importing them would add zod to every project. The type keeps the numbers equal. */
const refusals: Partial<typeof runnerFailures> = { InvalidEvent: 400, EventTooLarge: 413, NotAnEvent: 415 };
const identity = { namespace: 'default', name: 'test', revision: 'test' };

export const callFunction: typeof Public.callFunction = async (exported, input = '/', options = {}) => {
  const { env = {}, event, invoke = event === undefined ? 'http' : 'cloudevent', ...init } = options;
  const handler = handlerOf({ default: exported });
  const request = requestOf(
    input,
    event === undefined ? init : { ...init, method: 'POST', body: serializeEvent(event) },
  );
  if (event !== undefined) request.headers.set('content-type', 'application/cloudevents+json');
  const bytes = new Uint8Array(await request.arrayBuffer());
  request.signal.throwIfAborted();
  setEnv(env);
  const data = { ...identity, invoke, env, triggers: [], code: '', granted: [], cells: new Int32Array(2) };
  // The compiler checks here that a worker's context has the published type.
  return call((first, context) => handler(first, context satisfies Context), data, { request, bytes });
};

function call(
  handler: Handler,
  data: WorkerData,
  { request, bytes }: { readonly request: Request; readonly bytes: Uint8Array<ArrayBuffer> },
): Promise<Public.FunctionResponse> {
  return new Promise((resolve, reject) => {
    const errors: unknown[] = [];
    let finish: () => void;
    const finished = new Promise<void>((done) => (finish = done)).then(() => {
      if (errors.length > 0) throw errors[0];
    });
    // A test need not wait for it.
    finished.catch(() => {});
    const respond = (response: Response): void => resolve(Object.assign(response, { finished }));
    const post: Post = (message) => {
      if (message.type === 'chunk' && message.data.length === 0) bodies.receive({ type: 'pull', id });
      else if (message.type === 'chunk' || message.type === 'end') received.receive(message);
      else if (message.type === 'log') process.emitWarning(message.text);
      else if (message.type === 'done') finish();
      else if (message.type === 'answer') {
        const { body, headers, ...head } = message.answer;
        respond(new Response(body === true ? received.read(id) : body, { ...head, headers: pairsOf(headers) }));
        if (message.done) finish();
      } else if (message.type === 'failed') {
        const status = refusals[message.failure];
        if (status !== undefined) respond(new Response(`${message.detail}\n`, { status }));
        // The worker reports the error right after this message.
        else output.error = reject;
      }
    };
    const bodies = new Bodies(post);
    const received = new Bodies((message) => bodies.receive(message as BodyMessage));
    const output = new Output(post);
    output.error = (error) => void errors.push(error);
    const calls = new Calls(handler, data, { post, bodies, output });
    const { method, url, signal } = request;
    signal.addEventListener('abort', () => {
      // Naming the request keeps it alive, and with it the link from the test's signal to its own.
      reject(request.signal.reason);
      received.close(id, () => signal.reason);
      calls.abort(id, false);
    });
    const headers = [...request.headers].flat().join('\n');
    const { length } = bytes;
    const deadline = Date.now() + defaultTimeoutMs;
    calls.start({ type: 'call', id, method, url, headers, body: length === 0 ? null : bytes, length, deadline });
  });
}

function serializeEvent(event: NonNullable<Public.FunctionOptions['event']>): string {
  return JSON.stringify(writeStructured({ specversion: '1.0', id: randomUUID(), source: '/test', ...event }));
}

let replaced: readonly { readonly name: string; readonly value: string; readonly former: string | undefined }[] = [];

/** Variables outlast their call, because a stream that the test never reads would keep the call from ending. */
function setEnv(env: Readonly<Record<string, string>>): void {
  for (const { name, value, former } of replaced) {
    if (process.env[name] !== value) continue;
    if (former === undefined) delete process.env[name];
    else process.env[name] = former;
  }
  replaced = Object.entries(env).map(([name, value]) => ({ name, value, former: process.env[name] }));
  Object.assign(process.env, env);
}
