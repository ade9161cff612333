// Adds members to a JSON object, or to each object of an array. The text is edited rather than reserialised, so
// everything else stays as the client wrote it, including numbers that do not fit a double, such as 64-bit IDs.

import { maxWholeBody } from '#proxy/pipeline/bodies/whole-body.ts';
import { endOfString, jsonSize } from '#proxy/common/primitives/schema/json-size.ts';
import { isMapping } from '#proxy/common/primitives/mapping.ts';

/** An array of many small objects grows by the added members once per object. */
const maxResult = 2 * maxWholeBody;

/** The message describes the problem, but never quotes the body. */
export class JsonBodyError extends Error {
  readonly status: number;

  constructor(status: number, message: string, options?: ErrorOptions) {
    super(message, options);
    this.status = status;
  }
}

/** `fields` replace members of the same name. Parsing may take `maxBytes` of memory. */
export function addToJson(data: Buffer, fields: Readonly<Record<string, unknown>>, maxBytes: number): string {
  const added = JSON.stringify(fields);
  if (data.length === 0) return added;
  const text = checkedText(data, maxBytes);
  const names = new Set(Object.keys(fields));
  let result = '';
  let at = 0;
  // Outside the objects to edit, there are only brackets, commas and white space.
  for (let open = text.indexOf('{'); open !== -1; open = text.indexOf('{', at)) {
    const object = membersOf(text, open + 1, names);
    result += `${text.slice(at, open)}{${object.kept}${object.kept === '' ? '' : ','}${added.slice(1)}`;
    if (result.length > maxResult) throw new JsonBodyError(413, 'the request body is too large with the added headers');
    at = object.end;
  }
  return result + text.slice(at);
}

const utf8 = new TextDecoder('utf-8', { fatal: true });

/** Accepts only a JSON object, or an array that contains only objects. */
function checkedText(data: Buffer, maxBytes: number): string {
  let text: string;
  let value: unknown;
  try {
    text = utf8.decode(data);
    if (jsonSize(text) > maxBytes) throw new JsonBodyError(413, 'the request body has too many JSON values');
    value = JSON.parse(text);
  } catch (error) {
    if (error instanceof JsonBodyError) throw error;
    throw new JsonBodyError(400, 'the request body is not JSON', { cause: error });
  }
  if (isMapping(value) || (Array.isArray(value) && value.every(isMapping))) return text;
  throw new JsonBodyError(400, 'the request body is neither a JSON object nor an array of objects');
}

/** Reads the members of an object from `start`; `end` is the position after its closing brace. */
function membersOf(text: string, start: number, dropped: ReadonlySet<string>): { kept: string; end: number } {
  let kept = '';
  let at = start;
  for (;;) {
    while (text.charCodeAt(at) <= space) at++;
    if (text.charCodeAt(at) === closeBrace) return { kept, end: at + 1 };
    const keyEnd = endOfString(text, at);
    const end = endOfValue(text, keyEnd);
    const key = text.slice(at, keyEnd);
    const name = key.includes('\\') ? (JSON.parse(key) as string) : key.slice(1, -1);
    if (!dropped.has(name)) kept += `${kept === '' ? '' : ','}${text.slice(at, end)}`;
    at = text.charCodeAt(end) === comma ? end + 1 : end;
  }
}

const space = 0x20;
const quote = 0x22;
const comma = 0x2c;
const openBracket = 0x5b;
const closeBracket = 0x5d;
const openBrace = 0x7b;
const closeBrace = 0x7d;

function endOfValue(text: string, start: number): number {
  let depth = 0;
  for (let at = start; ; at++) {
    const code = text.charCodeAt(at);
    if (code === quote) at = endOfString(text, at) - 1;
    else if (code === openBrace || code === openBracket) depth++;
    else if (depth === 0 && (code === comma || code === closeBrace)) return at;
    else if (code === closeBrace || code === closeBracket) depth--;
  }
}
