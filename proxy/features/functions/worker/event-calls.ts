// `invoke: cloudevent`: calls the function for each event in a request that matches its triggers, and builds a response
// from the result. A batch is validated as a whole before its first event is handled.

import {
  batchType,
  EventError,
  isWanted,
  modeOf,
  readEvents,
  writeBinary,
  writeStructured,
  type CloudEvent,
} from './cloud-events.ts';
import type { WorkerData } from './messages.ts';
import { LocatedError, type Output } from './output.ts';

/** The event type of a cron trigger. The filters of other triggers do not apply to it. */
const cronType = 'com.megaease.easegress.cron';
const maxBytes = 4 * 1024 * 1024;

export async function callWithEvents(
  request: Request,
  handle: (event: CloudEvent) => unknown,
  { data: { namespace, name, triggers }, output }: { readonly data: WorkerData; readonly output: Output },
): Promise<Response> {
  const { headers } = request;
  const mode = modeOf(headers);
  if (mode === 'binary' && headers.has('ce-datacontenttype')) {
    output.line('the header ce-datacontenttype is ignored; the sender must use Content-Type', 'warn');
  }
  const { pathname } = new URL(request.url);
  const replies: CloudEvent[] = [];
  for (const event of readEvents(mode, headers, await readBody(request))) {
    const isOwnCron = event['type'] === cronType && event['source'] === `/namespaces/${namespace}/functions/${name}`;
    if (!isOwnCron && !isWanted(event, pathname, triggers)) continue;
    const result = await handle(event);
    if (result instanceof Response) {
      // A failure ends the batch, so that the sender retries.
      if (mode !== 'batch' || !result.ok) return result;
    } else if (result !== undefined && result !== null) {
      replies.push(replyOf(result, `/functions/${namespace}/${name}`));
    }
  }
  const [first] = replies;
  if (first === undefined) return new Response(null, { status: 202 });
  if (mode !== 'batch') return writeBinary(first);
  return Response.json(replies.map(writeStructured), { headers: { 'content-type': batchType } });
}

function replyOf(result: unknown, source: string): CloudEvent {
  const event = result as CloudEvent;
  if (typeof result !== 'object' || typeof event['type'] !== 'string' || event['type'] === '') {
    throw new LocatedError('the function must return nothing, a Response, or an event such as `{ type, data }`', 0);
  }
  return { specversion: '1.0', id: crypto.randomUUID(), source, ...event };
}

async function readBody({ body }: Request): Promise<Uint8Array> {
  const chunks: Uint8Array[] = [];
  let length = 0;
  for await (const chunk of (body ?? []) as AsyncIterable<Uint8Array>) {
    length += chunk.length;
    if (length > maxBytes) throw new EventError(`the body has more than ${maxBytes} bytes`, 'EventTooLarge');
    chunks.push(chunk);
  }
  return new Uint8Array(Buffer.concat(chunks));
}
