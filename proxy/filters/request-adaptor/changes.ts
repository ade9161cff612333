// The changes that a spec or the output of a template describes, ready to be applied to a request.

import type { PipelineRequest, RequestContext } from '#proxy/pipeline/filter.ts';
import { replaceRequestBody } from '#proxy/pipeline/bodies/whole-body.ts';
import { decodedPathOf } from '#proxy/common/primitives/paths/decoded-path.ts';
import { PathError, unambiguousPath } from '#proxy/common/primitives/paths/path-readings.ts';
import {
  joinedPath,
  prefixEscapeMessage,
  replacedPath,
  withoutHost,
} from '#proxy/common/primitives/paths/path-rewrite.ts';
import { beginEffort, compile } from '#proxy/common/primitives/text/regexp.ts';
import { escapePath, rawPathOf, rawQueryOf, rawRest } from '#proxy/common/primitives/paths/request-path.ts';
import { bytesOfText } from '#proxy/toolkit/template/bytes.ts';
import { type HeaderEdit, compileRequestHeaderEdit } from '#proxy/toolkit/fields/header-edit.ts';
import { settlePath } from '#proxy/toolkit/fields/path-match.ts';
import type { RequestChangesSpec } from './schema.ts';

export interface RequestChanges {
  /** Empty means unchanged, as for `host`. */
  readonly method: string;
  readonly host: string;
  readonly path: PathEdit | null;
  readonly header: HeaderEdit | null;
  readonly body: Buffer | null;
}

interface PathEdit {
  /** Whether the edit applies to a decoded path; absent if it applies to all paths. */
  readonly matches?: (path: string) => boolean;
  /** Maps the raw path to a new one. Null if that would leave its prefix. */
  readonly apply: (path: string) => string | null;
}

export function compileChanges({
  method = '',
  host = '',
  path,
  header,
  body = '',
}: RequestChangesSpec): RequestChanges {
  return {
    method,
    // Setting the Host header has the same effect as `host`, which takes precedence.
    host: host || hostOf(header?.set ?? {}),
    path: path === undefined ? null : compilePathEdit(path),
    header: header === undefined ? null : compileRequestHeaderEdit(header),
    body: body === '' ? null : bytesOfText(body),
  };
}

/** Fields of `special` take precedence over those of `general`. */
export function mergeChanges(general: RequestChanges, special: RequestChanges): RequestChanges {
  return {
    method: special.method || general.method,
    host: special.host || general.host,
    path: special.path ?? general.path,
    header: special.header ?? general.header,
    body: special.body ?? general.body,
  };
}

/** Throws PathError. */
export function applyChanges(ctx: RequestContext, request: PipelineRequest, changes: RequestChanges): void {
  const { method, host, path, header, body } = changes;
  if (method !== '') request.method = method;
  if (path !== null) editPath(ctx, request, path);
  header?.(request.headers);
  if (body !== null) replaceRequestBody(request, body);
  if (host !== '') request.authority = host;
}

function editPath(ctx: RequestContext, request: PipelineRequest, { matches, apply }: PathEdit): void {
  if (matches !== undefined) settlePath(ctx, request, matches);
  const path = rawPathOf(request.target);
  let edited = apply(path);
  if (edited === null) {
    // `/old/../old/a` escapes the new prefix only as written, not once it is normalised.
    const normal = unambiguousPath(path, () => false);
    edited = normal === null || matches?.(decodedPathOf(normal)) === false ? null : apply(normal);
  }
  if (edited === null) throw new PathError(prefixEscapeMessage);
  request.target = (ctx.matchesAsSent ? edited : withoutHost(edited, path)) + rawQueryOf(request.target);
}

function hostOf(headers: Readonly<Record<string, string>>): string {
  const name = Object.keys(headers).find((key) => key.toLowerCase() === 'host');
  return name === undefined ? '' : (headers[name] ?? '');
}

/** Only the first field that is set applies. The rest of the path keeps the client's escapes where possible. */
function compilePathEdit(spec: NonNullable<RequestChangesSpec['path']>): PathEdit | null {
  const { replace = '', addPrefix = '', trimPrefix = '', replacePrefix, regexpReplace } = spec;
  if (replace !== '') {
    const whole = escapePath(replace);
    return { apply: () => whole };
  }
  if (addPrefix !== '') {
    const prefix = escapePath(addPrefix);
    return { apply: (path) => joinedPath([prefix, path]) };
  }
  if (trimPrefix !== '') return prefixEdit(trimPrefix, '', (text) => text.startsWith(trimPrefix));
  if (replacePrefix !== undefined) {
    const bare = replacePrefix.prefix.replace(/\/$/, '');
    const parent = `${bare}/`;
    const start = escapePath(replacePrefix.replace).replace(/\/$/, '');
    return prefixEdit(bare, start, (text) => text === bare || text.startsWith(parent));
  }
  if (regexpReplace === undefined) return null;
  const regexp = compile(regexpReplace.regexp);
  return {
    matches: (text) => regexp.test(text),
    apply(path) {
      beginEffort();
      return replacedPath(path, regexp, regexpReplace.replace);
    },
  };
}

function prefixEdit(prefix: string, start: string, matches: (text: string) => boolean): PathEdit {
  const bytes = Buffer.byteLength(prefix);
  return {
    matches,
    apply: (path) => (matches(decodedPathOf(path)) ? joinedPath([start, rawRest(path, bytes)]) : path),
  };
}
