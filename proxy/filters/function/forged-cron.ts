// Functions recognise a cron call by its headers, or by the type of its CloudEvent. A client's request must have neither.

import { unescape } from 'node:querystring';
import { cronEventType, cronUserAgent } from '#proxy/common/contract/cron.ts';
import { memberOf, tryJson } from '#proxy/common/primitives/mapping.ts';
import { tryFileText } from '#proxy/common/primitives/text/file-text.ts';
import { normalName } from '#proxy/protocols/exchange/copies.ts';
import type { HeaderList } from '#proxy/protocols/exchange/headers.ts';

/** Whether a value marks a cron call, by the name of its header. */
const marks: ReadonlyMap<string, (value: string) => boolean> = new Map([
  ['x-trigger', (value: string) => /cron/i.test(value)],
  ['x-scheduled-time', () => true],
  ['user-agent', (value: string) => value.includes(cronUserAgent)],
  // The HTTP binding of CloudEvents allows quotes and percent-encoding (3.1.3.2).
  ['ce-type', (value: string) => value.split(',').some((one) => isCronType(unescape(one.replaceAll(/["\\]/g, ''))))],
]);
const lengths: ReadonlySet<number> = new Set(Array.from(marks.keys(), (name) => name.length));
const none: readonly string[] = [];

/** The names of the headers that mark a cron call, in lower case. They include spellings such as `x_trigger`. */
export function cronHeadersIn({ names, values }: HeaderList): readonly string[] {
  let found = none;
  for (let at = 0; at < names.length; at++) {
    const name = names[at] ?? '';
    if (lengths.has(name.length) && marks.get(normalName(name))?.(values[at] ?? '') === true)
      found = [...found, name.toLowerCase()];
  }
  return found;
}

export function isEventHeader(lower: string): boolean {
  return normalName(lower) === 'ce-type';
}

/** Whether the attributes of the request's events are in a JSON body, as in the structured and the batched mode. */
export function hasEventsInBody(headers: HeaderList): boolean {
  return /application\/cloudevents(?:-batch)?\+json/i.test(headers.joined('content-type'));
}

/** Undefined if the body is not JSON, so that its events are unknown. */
export function hasCronEvent(body: Buffer): boolean | undefined {
  const text = tryFileText(body);
  const parsed = typeof text === 'string' ? tryJson(text) : undefined;
  return parsed === undefined ? undefined : [parsed].flat().some((event) => isCronType(memberOf(event, 'type')));
}

function isCronType(type: unknown): boolean {
  return typeof type === 'string' && type.trim().toLowerCase() === cronEventType;
}
