// Compiles the actions of a step.

import { forMarkup } from '#proxy/common/primitives/text/markup.ts';
import { ProxyError } from '#proxy/protocols/exchange/error.ts';
import { HeaderList } from '#proxy/protocols/exchange/headers.ts';
import { answerWith } from '#proxy/pipeline/answers.ts';
import { declaredOver, LimitedBody, needsCounting } from '#proxy/pipeline/bodies/limited-body.ts';
import { hasParentSegment, joinedPath, prefixEscapeMessage } from '#proxy/common/primitives/paths/path-rewrite.ts';
import { rawPathOf, rawQueryOf } from '#proxy/common/primitives/paths/request-path.ts';
import { forHeader, forJson, forPath, forUrl, toBytes } from '#proxy/toolkit/variables/bytes.ts';
import { compileText, compileUrl } from '#proxy/toolkit/variables/text.ts';
import type { Variables } from '#proxy/toolkit/variables/variables.ts';
import { isLoggedSlot } from '#proxy/pipeline/record-slots.ts';
import { replacement, requestEdit, responseEdit, type ResponseEdit } from './headers.ts';
import type { Run } from './run.ts';
import type { Action } from './schema.ts';

/** Returns the filter's result if the action ends the filter. */
export type Effect = (run: Run) => Action['result'] | 'responded' | 'rerouted' | void;

export function compileAction(action: Action): Effect {
  const { set, path, query, method, requestHeader, respond, result } = action;
  if (set !== undefined) return assignment(set.name.toLowerCase(), set.value);
  if (path !== undefined) return newPath(path);
  if (query !== undefined) return newQuery(query);
  if (action.target !== undefined) return newTarget(action.target);
  if (action.maxBodySize !== undefined) return bodyLimit(action.maxBodySize);
  if (method !== undefined) {
    return ({ variables }) => {
      variables.request.method = method;
    };
  }
  if (requestHeader !== undefined) {
    const header = requestEdit(requestHeader);
    return (run) => run.editRequest(header);
  }
  const edit = compileResponseEdit(action);
  if (edit !== null) return (run) => run.editResponse(edit);
  if (respond !== undefined) return response(respond);
  if (action.accessLog !== undefined) {
    return ({ variables }) => {
      variables.ctx.set(isLoggedSlot, action.accessLog === true);
    };
  }
  return action.dropBody === true ? dropBody : () => result;
}

export const reroute: Effect = ({ variables: { ctx } }) => {
  ctx.response = { status: 404, reason: '', headers: new HeaderList(), body: null, reroutes: true };
  return 'rerouted';
};

export function compileResponseEdit({ responseHeader, replaceInResponseHeader }: Action): ResponseEdit | null {
  if (responseHeader !== undefined) return responseEdit(responseHeader);
  return replaceInResponseHeader === undefined ? null : replacement(replaceInResponseHeader);
}

function assignment(name: string, text: string): Effect {
  if (name === 'args') return newQuery(text);
  const value = compileText(text);
  return ({ variables }) => variables.set(name, value(variables));
}

function newPath(text: string): Effect {
  const value = compileText(text);
  // A group, as in `^/api(.*)`, can extract `..` from a name, which would take the backend out of the folder that
  // `text` names.
  const mayAscend = hasParentSegment(text);
  const refuse = response({ status: 400, reason: 'the rewritten path has the segment `..`' });
  // Other variables, and groups that were not taken from the path, may hold secrets from the query or the headers.
  const usesOnlyPath = !/\$(?!\{?(?:\d|uri\b))/.test(text);
  const usesGroups = /\$\{?\d/.test(text);
  return (run) => {
    const { ctx, request, groups, hasDecodedGroups } = run.variables;
    const { target } = request;
    let path = forPath(value(run.variables));
    // A decoded `%3B` would begin a parameter, which Tomcat drops.
    if (path.includes(';') && /%3b/i.test(rawPathOf(request.target))) path = path.replaceAll(';', '%3B');
    if (!mayAscend && hasParentSegment(path)) return refuse(run);
    request.target = (path.startsWith('/') ? path : `/${path}`) + rawQueryOf(target);
    if (usesOnlyPath && (!usesGroups || hasDecodedGroups || groups.length === 0)) ctx.noteRewrite(target);
    return undefined;
  };
}

function newQuery(text: string): Effect {
  const value = compileUrl(text, 'query');
  return ({ variables }) => {
    const { request } = variables;
    const query = value(variables).replaceAll('#', '%23');
    request.target = rawPathOf(request.target) + (query === '' ? '' : `?${query}`);
  };
}

function newTarget(text: string): Effect {
  const value = compileUrl(text);
  const written = forUrl(toBytes(text.replace(/[$?#].*/s, ''))).length;
  const refuse = response({ status: 400, reason: prefixEscapeMessage });
  return (run) => {
    const target = value(run.variables).replaceAll('#', '%23');
    const raw = rawPathOf(target);
    const path = written === 0 ? raw : joinedPath([raw.slice(0, written), raw.slice(written)]);
    if (path === null) return refuse(run);
    run.variables.request.target = (path.startsWith('/') ? path : `/${path}`) + rawQueryOf(target);
    return undefined;
  };
}

function bodyLimit(bytes: number): Effect {
  const refuse = response({ status: 413, reason: `the body has more than ${bytes} bytes` });
  return (run) => {
    const { request } = run.variables;
    if (needsCounting(request.body, bytes)) request.body = new LimitedBody(request.body, { bytes });
    return declaredOver(request.body, bytes) ? refuse(run) : undefined;
  };
}

function dropBody({ variables: { request } }: Run): void {
  request.body = null;
  request.tunnel = null;
  for (const name of ['content-length', 'content-type', 'content-encoding', 'expect']) request.headers.delete(name);
}

function response(fields: NonNullable<Action['respond']>): Effect {
  const { status, relative = false, contentType = 'text/plain', reason = 'a step refuses the request' } = fields;
  const location = fields.location === undefined ? null : compileUrl(fields.location);
  const body = compileText(fields.body ?? '', escapeFor(contentType));
  const type = forHeader(toBytes(contentType));
  const error = status >= 400 ? new ProxyError('FilterRejected', reason, { status }) : null;
  return ({ variables }) => {
    const headers = new HeaderList();
    const text = body(variables);
    if (location !== null) headers.append('Location', completed(location(variables), relative, variables));
    if (text !== '') headers.append('Content-Type', type);
    answerWith(variables.ctx, status, Buffer.from(text, 'latin1'), headers);
    if (error !== null) variables.ctx.fail(error);
    return 'responded';
  };
}

function completed(location: string, relative: boolean, { request, authority }: Variables): string {
  if (!location.startsWith('/')) return location;
  // Browsers would take `//` or `/\` for the start of another host.
  return relative || authority === ''
    ? location.replace(/^[/\\]+/, '/')
    : `${request.scheme}://${authority}${location}`;
}

function escapeFor(contentType: string): (bytes: string) => string {
  if (/html|xml/i.test(contentType)) return forMarkup;
  return /json/i.test(contentType) ? forJson : (bytes) => bytes;
}
