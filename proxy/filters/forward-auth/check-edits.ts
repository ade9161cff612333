// Applies the header and query changes that a server of Envoy's external authorization protocol asks for when it admits
// a request.

import { rawPathOf, rawQueryOf } from '#proxy/common/primitives/paths/request-path.ts';
import type { PipelineRequest, RequestContext } from '#proxy/pipeline/filter.ts';
import { normalName } from '#proxy/protocols/exchange/copies.ts';
import type { HeaderList } from '#proxy/protocols/exchange/headers.ts';
import { forParameter, unescapeBytes } from '#proxy/toolkit/variables/bytes.ts';
import type { Admission, HeaderEdit } from './check-response.ts';

/**
 * Other spellings of an edited header, such as `X_User` for `X-User`, are removed, because some backends read them as
 * the same name.
 */
export function editRequest(ctx: RequestContext, request: PipelineRequest, admission: Admission): void {
  const { requestHeaders, removedHeaders, parameters, removedParameters } = admission;
  const { headers } = request;
  const edited = new Set(requestHeaders.map(({ name }) => name.toLowerCase()));
  const spellings = new Set([...edited].map(normalName));
  deleteHeaders(headers, (lower) => !edited.has(lower) && spellings.has(normalName(lower)));
  for (const edit of requestHeaders) {
    if (edit.action === 'append') addValue(headers, edit.name, edit.value);
    else editHeader(headers, edit);
  }
  const removed = new Set(removedHeaders.map(normalName));
  deleteHeaders(headers, (lower) => removed.has(normalName(lower)));

  if (parameters.length > 0) {
    const values = new Map(parameters);
    const rest = withoutParameters(request.target, [...values.keys()]);
    const pairs = [...values].map(([name, value]) => `${forParameter(name)}=${forParameter(value)}`);
    request.target = `${rest}${rest.includes('?') ? '&' : '?'}${pairs.join('&')}`;
  }
  if (removedParameters.length > 0) {
    request.target = withoutParameters(request.target, removedParameters);
    // Servers usually remove a parameter because it is a credential.
    ctx.loggedTarget = withoutParameters(ctx.loggedTarget, removedParameters);
  }
}

export function editHeader(headers: HeaderList, { name, value, action }: HeaderEdit): void {
  if (action === 'append') headers.append(name, value);
  else if (action === 'set' || headers.has(name.toLowerCase()) === (action === 'setIfPresent'))
    headers.set(name, value);
}

/**
 * Adds a value to a header and joins all its values in one field, because many servers read only the first field of a
 * name.
 */
export function addValue(headers: HeaderList, name: string, value: string): void {
  const lower = name.toLowerCase();
  const separator = lower === 'cookie' ? '; ' : ', ';
  headers.set(name, [...headers.getAll(lower), value].join(separator));
}

function deleteHeaders(headers: HeaderList, matches: (lower: string) => boolean): void {
  for (const lower of new Set(headers.names.map((name) => name.toLowerCase())))
    if (matches(lower)) headers.delete(lower);
}

/** `names` are not escaped, and have one character per byte. */
function withoutParameters(target: string, names: readonly string[]): string {
  const unwanted = new Set(names.map(spellingOf));
  const pairs = rawQueryOf(target).slice(1).split('&');
  const kept = pairs.filter((pair) => !unwanted.has(spellingOf(unescapeBytes(pair.split('=', 1)[0] ?? ''))));
  if (kept.length === pairs.length) return target;
  return kept.length === 0 ? rawPathOf(target) : `${rawPathOf(target)}?${kept.join('&')}`;
}

/** Like normalName(), but keeps non-ASCII bytes, so that parameter names in other alphabets stay distinct. */
function spellingOf(name: string): string {
  return name.trim().replaceAll(/[^\x80-\xff]+/g, normalName);
}
