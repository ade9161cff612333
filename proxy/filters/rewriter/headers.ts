// Compiles the actions that change headers.

import { dropContradictingSpellings } from '#proxy/protocols/exchange/copies.ts';
import type { HeaderList } from '#proxy/protocols/exchange/headers.ts';
import { validValue } from '#proxy/protocols/http/chars.ts';
import type { PipelineRequest, PipelineResponse } from '#proxy/pipeline/filter.ts';
import { compile } from '#proxy/common/primitives/text/regexp.ts';
import type { Getter } from '#proxy/toolkit/variables/built-in.ts';
import { forHeader, forUrl, toBytes } from '#proxy/toolkit/variables/bytes.ts';
import { compileText, constantOf } from '#proxy/toolkit/variables/text.ts';
import type { Variables } from '#proxy/toolkit/variables/variables.ts';
import { addVary } from '#proxy/toolkit/fields/vary.ts';
import type { Action } from './schema.ts';

export interface RequestEdit {
  readonly value: Getter;
  apply(request: PipelineRequest, value: string): void;
}

export type ResponseEdit = (response: PipelineResponse, variables: Variables) => void;

type Fields<K extends keyof Action> = NonNullable<Action[K]>;

/** The gateway frames messages and manages connections itself. */
const ownHeaders = /^(connection|content-length|keep-alive|te|transfer-encoding|upgrade)$/;

export function requestEdit({ name, value: text }: Fields<'requestHeader'>): RequestEdit {
  const value = headerValue(text);
  const write = writerOf(name, false);
  const lower = name.toLowerCase();
  if (lower !== 'host') {
    const hasSpellings = lower.includes('-') && !lower.includes('*');
    return {
      value,
      apply({ headers }, found) {
        if (hasSpellings) dropContradictingSpellings(headers, lower, found);
        write(headers, found);
      },
    };
  }
  return {
    value,
    apply(request, found) {
      if (found === '') return;
      request.authority = forUrl(found);
      request.headers.set('Host', request.authority);
    },
  };
}

export function responseEdit(fields: Fields<'responseHeader'>): ResponseEdit {
  const { name, append = false, statuses } = fields;
  const value = headerValue(fields.value);
  const write = writerOf(name, append);
  const types = fields.contentTypes?.map((type) => type.toLowerCase());
  return ({ status, headers }, variables) => {
    if (statuses !== undefined && !statuses.includes(status)) return;
    if (types === undefined || types.includes(mediaType(headers))) write(headers, value(variables));
  };
}

export function replacement(fields: Fields<'replaceInResponseHeader'>): ResponseEdit {
  const lower = fields.name.toLowerCase();
  const text = compileText(fields.with);
  const prefix = compileText(fields.prefix ?? '');
  const regexp = fields.matches === undefined ? null : compile(toBytes(fields.matches));
  const named = Object.entries(regexp?.groupNames ?? {});
  const replace = (value: string, variables: Variables): string => {
    if (regexp === null) {
      const start = prefix(variables);
      return value.startsWith(start) ? text(variables) + value.slice(start.length) : value;
    }
    const groups = regexp.groups(value);
    if (groups === null) return value;
    variables.groups = groups;
    for (const [name, index] of named) variables.set(name.toLowerCase(), groups[index] ?? '');
    return text(variables);
  };
  return ({ headers }, variables) => {
    if (ownHeaders.test(lower)) return;
    for (let at = headers.indexOf(lower); at !== -1; at = headers.indexOf(lower, at + 1)) {
      headers.values[at] = fieldValue(replace(headers.values[at] ?? '', variables));
    }
  };
}

function headerValue(text: string): Getter {
  const constant = constantOf(text);
  if (constant !== null) {
    const valid = fieldValue(constant);
    return () => valid;
  }
  const value = compileText(text);
  return (variables) => fieldValue(value(variables));
}

/** Trims white space. trim() would also remove the byte 0xA0, which is part of UTF-8 characters. */
function fieldValue(bytes: string): string {
  let start = 0;
  let end = bytes.length;
  while (start < end && bytes.charCodeAt(start) <= 0x20) start++;
  while (end > start && bytes.charCodeAt(end - 1) <= 0x20) end--;
  const trimmed = bytes.slice(start, end);
  return validValue(trimmed) ? trimmed : forHeader(trimmed);
}

function writerOf(name: string, append: boolean): (headers: HeaderList, value: string) => void {
  const lower = name.toLowerCase();
  if (ownHeaders.test(lower)) return () => undefined;
  if (lower.includes('*')) return removerOf(lower.split('*'));
  const isVary = append && lower === 'vary';
  // Unlike appendValid(), append() lets `Forwarded` follow the change.
  const isForwarding = lower.includes('forwarded');
  return (headers, value) => {
    if (!append) headers.delete(lower);
    if (value === '') return;
    if (isVary) addVary(headers, value);
    else if (isForwarding) headers.append(name, value);
    else headers.appendValid(name, value);
  };
}

/** `parts`: the strings between the stars of a name. */
function removerOf(parts: readonly string[]): (headers: HeaderList) => void {
  const hasLetters = /[a-z]/.test(parts.join(''));
  const required = hasLetters ? '' : (parts.find((part) => part !== '') ?? '');
  return function remove(headers) {
    if (headers.withheld !== null) remove(headers.withheld);
    for (let at = headers.length - 1; at >= 0; at--) {
      const name = headers.names[at] ?? '';
      if (!name.includes(required) || !matchesParts(hasLetters ? name.toLowerCase() : name, parts)) continue;
      const lower = name.toLowerCase();
      if (!ownHeaders.test(lower)) headers.delete(lower);
    }
  };
}

function matchesParts(name: string, parts: readonly string[]): boolean {
  let from = 0;
  for (const part of parts) {
    const at = part === '' ? from : name.indexOf(part, from);
    if (at === -1) return false;
    from = at + part.length;
  }
  return name.startsWith(parts[0] ?? '') && name.endsWith(parts.at(-1) ?? '');
}

function mediaType(headers: HeaderList): string {
  const [type = ''] = (headers.get('content-type') ?? '').split(';');
  return type.trim().toLowerCase();
}
