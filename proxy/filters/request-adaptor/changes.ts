// The changes that a spec or the output of a template describes, ready to be applied to a request.

import type { PipelineRequest } from '#proxy/pipeline/filter.ts';
import { replaceRequestBody } from '#proxy/pipeline/whole-body.ts';
import { decodedPathOf } from '#proxy/primitives/decoded-path.ts';
import { normalPath } from '#proxy/primitives/normal-path.ts';
import { beginEffort, compile } from '#proxy/primitives/regexp.ts';
import { escapePath, rawPathOf, rawQueryOf, rawRest } from '#proxy/primitives/request-path.ts';
import { bytesOfText } from '#proxy/template/bytes.ts';
import { type HeaderEdit, compileHeaderEdit } from '../header-edit.ts';
import type { RequestChangesSpec } from './schema.ts';

export interface RequestChanges {
  /** Empty = unchanged; the same for `host`. */
  readonly method: string;
  readonly host: string;
  readonly path: PathEdit | null;
  readonly header: HeaderEdit | null;
  readonly body: Buffer | null;
}

/** Maps the raw path to a new one. */
type PathEdit = (target: string) => string;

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
    header: header === undefined ? null : compileHeaderEdit(header),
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

export function applyChanges(request: PipelineRequest, { method, host, path, header, body }: RequestChanges): void {
  if (method !== '') request.method = method;
  if (path !== null) request.target = path(rawPathOf(request.target)) + rawQueryOf(request.target);
  header?.(request.headers);
  if (body !== null) replaceRequestBody(request, body);
  if (host !== '') request.authority = host;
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
    return () => whole;
  }
  if (addPrefix !== '') {
    const prefix = escapePath(addPrefix);
    return (path) => prefix + path;
  }
  if (trimPrefix !== '') {
    const bytes = Buffer.byteLength(trimPrefix);
    return (path) => (decodedPathOf(path).startsWith(trimPrefix) ? rooted(rawRest(path, bytes)) : path);
  }
  if (replacePrefix !== undefined) return prefixEdit(replacePrefix.prefix, replacePrefix.replace);
  if (regexpReplace === undefined) return null;
  const regexp = compile(regexpReplace.regexp);
  return (path) => {
    const text = decodedPathOf(path);
    beginEffort();
    const replaced = regexp.replaceAll(text, regexpReplace.replace);
    return replaced === text ? path : escapePath(replaced);
  };
}

const dotDot = /\/\.\.(?:\/|$)/;

function prefixEdit(prefix: string, replacement: string): PathEdit {
  const bare = prefix.replace(/\/$/, '');
  const parent = `${bare}/`;
  const bytes = Buffer.byteLength(bare);
  const start = escapePath(replacement).replace(/\/$/, '');
  const matches = (text: string): boolean => text === bare || text.startsWith(parent);
  return (path) => {
    const text = decodedPathOf(path);
    if (matches(text) && !dotDot.test(text)) return rooted(start + rawRest(path, bytes));
    // A router may have matched the normalized path, and `..` must not lead out of the new prefix.
    const normal = normalPath(text);
    return normal !== null && matches(normal) ? rooted(start + rawRest(escapePath(normal), bytes)) : path;
  };
}

function rooted(path: string): string {
  return path.startsWith('/') ? path : `/${path}`;
}
