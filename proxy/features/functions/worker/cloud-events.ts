// CloudEvents 1.0 in HTTP: binary, structured and batched mode (HTTP protocol binding 3.1 to 3.3, JSON event format).
// An event looks the same to a function in all three: its attributes, and `data` as JSON value, text or bytes.

import type { EventTrigger, RunnerFailure } from '#proxy/common/contract/units/function-unit.ts';

export interface CloudEvent {
  readonly [attribute: string]: unknown;
  readonly data?: unknown;
}

export type EventMode = 'binary' | 'structured' | 'batch';

/** The request is refused. Its sender gets the message. */
export class EventError extends Error {
  readonly failure: RunnerFailure;

  constructor(message: string, failure: RunnerFailure = 'InvalidEvent') {
    super(message);
    this.failure = failure;
  }
}

const structuredType = 'application/cloudevents+json';
export const batchType = 'application/cloudevents-batch+json';
const required = ['specversion', 'id', 'source', 'type'];
const utf8 = new TextDecoder('utf-8', { fatal: true });

export function modeOf(headers: Headers): EventMode {
  const type = essenceOf(headers.get('content-type') ?? '');
  if (type === structuredType) return 'structured';
  if (type === batchType) return 'batch';
  if (!type.startsWith('application/cloudevents') && headers.has('ce-specversion')) return 'binary';
  const forms = `the header ce-specversion, or the content type ${structuredType} or ${batchType}`;
  throw new EventError(`the request is not a CloudEvent: it needs ${forms}`, 'NotAnEvent');
}

export function readEvents(mode: EventMode, headers: Headers, body: Uint8Array): CloudEvent[] {
  if (mode === 'binary') return [readBinary(headers, body)];
  const parsed = parseJson(body, 'the body');
  if (mode === 'structured') return [readStructured(parsed, 'the event')];
  if (!Array.isArray(parsed)) throw new EventError('a batch must be a JSON array of events');
  return parsed.map((event, index) => readStructured(event, `event ${index} of the batch`));
}

export function isWanted(event: CloudEvent, path: string, triggers: readonly EventTrigger[]): boolean {
  const matches = (filter: Readonly<Record<string, string>>): boolean =>
    Object.entries(filter).every(([name, wanted]) => {
      const value = Object.hasOwn(event, name.toLowerCase()) ? formatAttribute(event[name.toLowerCase()]) : undefined;
      return wanted.endsWith('*') ? value?.startsWith(wanted.slice(0, -1)) === true : value === wanted;
    });
  const passes = ({ path: only, filters }: EventTrigger): boolean =>
    (only === '' || only === path) && (filters.length === 0 || filters.some(matches));
  return triggers.length === 0 || triggers.some(passes);
}

export function writeBinary({ data, datacontenttype, ...attributes }: CloudEvent): Response {
  const headers: Record<string, string> = {};
  for (const [name, value] of Object.entries(attributes)) {
    const text = formatAttribute(value);
    if (text !== undefined) headers[`ce-${name}`] = text.toWellFormed().replace(/[^!#$&-~]+/g, encodeURIComponent);
  }
  if (data === undefined) return new Response(null, { headers });
  const type =
    formatAttribute(datacontenttype) ?? (data instanceof Uint8Array ? 'application/octet-stream' : 'application/json');
  const raw = data instanceof Uint8Array || (typeof data === 'string' && !isJson(type));
  return new Response(raw ? data : JSON.stringify(data), { headers: { ...headers, 'content-type': type } });
}

export function writeStructured({ data, ...attributes }: CloudEvent): CloudEvent {
  return {
    ...attributes,
    ...(data instanceof Uint8Array ? { data_base64: Buffer.from(data).toString('base64') } : { data }),
  };
}

function readBinary(headers: Headers, body: Uint8Array): CloudEvent {
  const attributes: [string, unknown][] = [];
  for (const [header, value] of headers) {
    if (!header.startsWith('ce-') || header === 'ce-datacontenttype' || header === 'ce-data') continue;
    attributes.push([header.slice(3), decodeValue(header, value)]);
  }
  const type = headers.get('content-type');
  if (type !== null) attributes.push(['datacontenttype', type]);
  if (body.length > 0) attributes.push(['data', dataOf(body, type ?? '')]);
  return checked(Object.fromEntries(attributes), 'the event', 'the header ce-');
}

function readStructured(value: unknown, subject: string): CloudEvent {
  if (typeof value !== 'object' || value === null || Array.isArray(value)) {
    throw new EventError(`${subject} must be a JSON object`);
  }
  // An attribute that is null counts as absent.
  const present = Object.entries(value).filter(([name, member]) => member !== null || name === 'data');
  const { data_base64: encoded, ...event } = Object.fromEntries(present) as CloudEvent;
  checked(event, subject, 'the attribute ');
  if (encoded === undefined) return event;
  if (typeof encoded !== 'string' || !/^[\w+/\s-]*={0,2}\s*$/.test(encoded) || (event.data ?? null) !== null) {
    throw new EventError(`${subject} must have either data, or data_base64 in base64`);
  }
  const bytes = new Uint8Array(Buffer.from(encoded, 'base64'));
  return { ...event, data: dataOf(bytes, formatAttribute(event['datacontenttype']) ?? '') };
}

function checked(event: CloudEvent, subject: string, place: string): CloudEvent {
  const missing = required.find((name) => typeof event[name] !== 'string' || event[name] === '');
  if (missing !== undefined) throw new EventError(`${subject} needs ${place}${missing}`);
  if (event['specversion'] !== '1.0') throw new EventError(`${subject} must have the specversion 1.0`);
  return event;
}

/** Binding 3.1.3.2: unquotes the value, then percent-decodes it once. Unencoded bytes are treated as UTF-8. */
function decodeValue(header: string, value: string): string {
  const unquoted = /^".*"$/s.test(value) ? value.slice(1, -1).replace(/\\(.)/gs, '$1') : value;
  const bytes = unquoted.replace(/%([\da-f]{2})/gi, (_, hex: string) => String.fromCharCode(Number.parseInt(hex, 16)));
  try {
    return utf8.decode(Buffer.from(bytes, 'latin1'));
  } catch {
    throw new EventError(`the header ${header} is not UTF-8 after percent-decoding`);
  }
}

function dataOf(bytes: Uint8Array, type: string): unknown {
  if (isJson(type)) return parseJson(bytes, 'the data');
  if (!/^text\/|[/+]xml$/.test(essenceOf(type))) return bytes;
  try {
    return new TextDecoder(/;\s*charset="?([^\s";]+)/i.exec(type)?.[1] ?? 'utf-8').decode(bytes);
  } catch {
    // The charset is unknown.
    return bytes;
  }
}

function parseJson(bytes: Uint8Array, subject: string): unknown {
  try {
    return JSON.parse(utf8.decode(bytes));
  } catch {
    throw new EventError(`${subject} is not JSON in UTF-8, although the content type says so`);
  }
}

function isJson(type: string): boolean {
  return /[/+]json$/.test(essenceOf(type));
}

function essenceOf(type: string): string {
  return (type.split(';')[0] ?? '').trim().toLowerCase();
}

function formatAttribute(value: unknown): string | undefined {
  if (value instanceof Date) return value.toISOString();
  if (value instanceof URL) return value.href;
  return typeof value === 'string' || typeof value === 'number' || typeof value === 'boolean'
    ? String(value)
    : undefined;
}
