// Makes the changes with which a server of Envoy's external authorization protocol admits a request.

import type { PipelineRequest, RequestContext } from '#proxy/pipeline/filter.ts';
import { dropOtherSpellings, keepParameter } from '#proxy/protocols/exchange/copies.ts';
import type { HeaderList } from '#proxy/protocols/exchange/headers.ts';
import { forParameter } from '#proxy/toolkit/variables/bytes.ts';
import type { Admission, HeaderEdit } from './check-response.ts';

/** Other spellings of a name, such as `X_User`, are removed too, because some backends read them as the same name. */
export function editRequest(ctx: RequestContext, request: PipelineRequest, admission: Admission): void {
  const { headers } = request;
  for (const edit of admission.requestHeaders) {
    dropOtherSpellings(headers, edit.name.toLowerCase());
    if (edit.action === 'append') addValue(headers, edit.name, edit.value);
    else editHeader(headers, edit);
  }
  for (const name of admission.removedHeaders) {
    dropOtherSpellings(headers, name.toLowerCase());
    headers.delete(name.toLowerCase());
  }
  for (const [name, value] of admission.parameters) {
    const rest = withoutParameter(request.target, name);
    request.target = `${rest}${rest.includes('?') ? '&' : '?'}${forParameter(name)}=${forParameter(value)}`;
  }
  for (const name of admission.removedParameters) {
    request.target = withoutParameter(request.target, name);
    // Servers usually remove a parameter because it is a credential.
    ctx.loggedTarget = withoutParameter(ctx.loggedTarget, name);
  }
}

export function editHeader(headers: HeaderList, { name, value, action }: HeaderEdit): void {
  if (action === 'append') headers.append(name, value);
  else if (action === 'set' || headers.has(name.toLowerCase()) === (action === 'setIfPresent'))
    headers.set(name, value);
}

/** Many servers read only the first of several fields with one name. */
export function addValue(headers: HeaderList, name: string, value: string): void {
  const lower = name.toLowerCase();
  const separator = lower === 'cookie' ? '; ' : ', ';
  headers.set(name, [...headers.getAll(lower), value].join(separator));
}

/** `name` has one character per byte. */
function withoutParameter(target: string, name: string): string {
  const kept = keepParameter(target, Buffer.from(name, 'latin1').toString(), () => false);
  return kept.indexOf('?') === kept.length - 1 ? kept.slice(0, -1) : kept;
}
