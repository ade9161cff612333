// Reads the output of a builder's template: a map with strings, headers and a body. Values that could break out of a header
// are rejected.

import { HeaderList } from '#proxy/protocols/exchange/headers.ts';
import { bytesOfText } from '../bytes.ts';
import { Fault } from '../errors.ts';
import type { Output } from '../template.ts';
import { isDict, type Dict } from '../values.ts';
import { parseYaml } from '../formats/yaml.ts';
import { controlCharacter, headerToken } from '#proxy/toolkit/fields/header-schema.ts';

/** Parses the output. All values are strings, exactly as written. */
export function fieldsOf({ text, inserted }: Output): Dict {
  const fields = parseYaml(text, { asTexts: true, inserted });
  if (fields === null || fields === '') return {};
  if (!isDict(fields)) throw new Fault('the output must be a map with fields such as `body`');
  return fields;
}

/** `` if the field is missing or null. */
export function textField(fields: Dict, name: string): string {
  const value = Object.hasOwn(fields, name) ? (fields[name] ?? '') : '';
  if (typeof value !== 'string') throw new Fault(`\`${name}\` must be a string; quote it or use a block with \`|\``);
  return value;
}

/** The proxy sets these itself. */
const framing: ReadonlySet<string> = new Set(['content-length', 'transfer-encoding', 'trailer', 'connection']);

export function headersField(fields: Dict): HeaderList {
  const list = new HeaderList();
  const headers = Object.hasOwn(fields, 'headers') ? (fields['headers'] ?? '') : '';
  if (headers === '') return list;
  if (!isDict(headers)) throw new Fault('`headers` must map names to lists of values');
  for (const [name, values] of Object.entries(headers)) {
    if (!headerToken.test(name)) throw new Fault('`headers` contains an invalid header name');
    if (framing.has(name.toLowerCase())) continue;
    for (const value of Array.isArray(values) ? (values as unknown[]) : [values]) {
      if (value !== null) list.append(name, headerValue(name, value));
    }
  }
  return list;
}

function headerValue(name: string, value: unknown): string {
  if (typeof value !== 'string') throw new Fault(`the values of header ${name} must be strings`);
  if (controlCharacter.test(value)) throw new Fault(`the value of header ${name} contains control characters`);
  return bytesOfText(value).toString('latin1').trim();
}

export function bodyField(fields: Dict): Buffer {
  return bytesOfText(textField(fields, 'body'));
}
