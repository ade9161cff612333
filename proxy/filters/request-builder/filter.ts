// RequestBuilder: builds a request from a template, or copies one from another namespace.

import { BufferBody } from '#proxy/protocols/exchange/body.ts';
import {
  type FilterScope,
  type HandleResult,
  type PipelineRequest,
  type RequestContext,
  defineFilter,
} from '#proxy/pipeline/filter.ts';
import { wholeRequest } from '#proxy/pipeline/bodies/whole-body.ts';
import { rawPathOf } from '#proxy/common/primitives/paths/request-path.ts';
import { bytesOfText } from '#proxy/toolkit/template/bytes.ts';
import { Fault } from '#proxy/toolkit/template/errors.ts';
import type { Output } from '#proxy/toolkit/template/template.ts';
import { bodyField, fieldsOf, headersField, textField } from '#proxy/toolkit/template/http/built-message.ts';
import { keyedHeaders, type PrintedHeaders } from '#proxy/toolkit/template/http/keyed-headers.ts';
import { checkPrintedPath } from '#proxy/toolkit/fields/path-match.ts';
import { FilterTemplate, failBuild } from '#proxy/toolkit/template/http/template-run.ts';
import { type Dict, isDict } from '#proxy/toolkit/template/values.ts';
import { requestBuilderSchema } from './schema.ts';

export const requestBuilder = defineFilter({
  schema: requestBuilderSchema,
  create(spec, scope) {
    const { sourceNamespace = '' } = spec;
    if (sourceNamespace !== '') return { handle: (ctx) => copy(ctx, sourceNamespace, scope) };
    const template = new FilterTemplate(spec.template ?? '', { ...spec, keepsResponse: true, printsUrl: true }, scope);
    return {
      readsResponse: template.readsResponse,
      states: template.states,
      handle(ctx) {
        return template.run(ctx, (output) => {
          const request = build(output, scope);
          checkPrintedPath(ctx, spec.template ?? '', rawPathOf(request.target));
          ctx.setRequest(request);
          return '';
        });
      },
    };
  },
});

/** The gateway does not support CONNECT and TRACE. */
const methods: ReadonlySet<string> = new Set(['GET', 'HEAD', 'POST', 'PUT', 'PATCH', 'DELETE', 'OPTIONS']);

function build(output: Output, scope: FilterScope): PipelineRequest {
  const fields = fieldsOf(output);
  const method = (textField(fields, 'method') || 'GET').toUpperCase();
  if (!methods.has(method)) throw new Fault('`method` is not a supported HTTP method');
  const url = parseUrl(textField(fields, 'url') || '/');
  const headers = headersField(fields);
  let body = bodyField(fields);
  if (body.length === 0) {
    const form = formField(fields, () => scope.random());
    if (form !== null) headers.set('Content-Type', form.contentType);
    body = form?.body ?? body;
  }
  const host = headers.get('host') ?? '';
  headers.delete('host');
  return {
    method,
    target: url.target,
    authority: host || url.authority,
    scheme: url.scheme,
    headers,
    body: body.length === 0 ? null : new BufferBody(body),
    tunnel: null,
    cacheKeyHeaders: keyedHeaders(output, headersIn),
  };
}

function headersIn(output: Output): PrintedHeaders {
  const headers = headersField(fieldsOf(output));
  return new Map(headers.names.map((name) => [name.toLowerCase(), headers.getAll(name.toLowerCase())]));
}

/** Both requests may be sent, so each gets its own copy of the body. */
function copy(ctx: RequestContext, from: string, scope: FilterScope): HandleResult<'buildErr'> {
  const source = ctx.requests.get(from);
  if (source === undefined || source === ctx.request) return '';
  const twin: PipelineRequest = { ...source, headers: source.headers.clone(), tunnel: null };
  if (source.body === null) {
    ctx.setRequest(twin);
    return '';
  }
  const token = ctx.defer<'buildErr'>();
  wholeRequest(source, (error, data) => {
    if (ctx.aborted !== null) return;
    if (error === null) {
      twin.body = new BufferBody(data);
      ctx.setRequest(twin);
      token.complete('');
      return;
    }
    failBuild(ctx, scope, { error, keepsResponse: true });
    token.complete('buildErr');
  });
  return token;
}

interface BuiltUrl {
  readonly scheme: 'http' | 'https';
  /** `` stands for the host of the server. */
  readonly authority: string;
  /** Path and query. */
  readonly target: string;
}

// Parses the URL that a template prints. It may contain text from a request, so characters that are not allowed in URLs are
// escaped.
function parseUrl(url: string): BuiltUrl {
  // oxlint-disable-next-line no-control-regex -- they are what must not be there
  if (/[\0-\x1f\x7f]/.test(url)) throw new Fault('`url` contains control characters');
  const [, scheme = 'http', authority = '', path = '', query = ''] =
    /^(?:([a-z][a-z\d+.-]*):\/\/([^/?#]*))?([^?#]*)(\?[^#]*)?/i.exec(url) ?? [];
  const lower = scheme.toLowerCase();
  if (lower !== 'http' && lower !== 'https') throw new Fault('`url` must start with `http://`, `https://` or `/`');
  if (!/^(?:[\w.~!$&'()*+,;=-]*|\[[\da-f:.]+\])(?::\d*)?$/i.test(authority))
    throw new Fault('`url` does not have a valid host');
  if (/%(?![\da-f]{2})/i.test(path))
    throw new Fault('the path of `url` contains an invalid escape; write `%25` for a percent sign');
  return { scheme: lower, authority, target: (path.startsWith('/') ? '' : '/') + escape(path) + escape(query) };
}

/** Keeps existing escapes. */
function escape(text: string): string {
  if (/^[\w.~!$&'()*+,;=:@/?%-]*$/.test(text)) return text;
  let escaped = '';
  for (const byte of bytesOfText(text)) {
    const character = String.fromCharCode(byte);
    if (/[\w.~!$&'()*+,;=:@/?%[\]|-]/.test(character)) escaped += character;
    else escaped += `%${byte.toString(16).toUpperCase().padStart(2, '0')}`;
  }
  return escaped;
}

interface Form {
  readonly contentType: string;
  readonly body: Buffer;
}

/** A multipart/form-data body (RFC 7578), or null if there is no `formData`. */
function formField(fields: Dict, random: () => number): Form | null {
  const form = Object.hasOwn(fields, 'formData') ? (fields['formData'] ?? '') : '';
  if (form === '') return null;
  if (!isDict(form)) throw new Fault('`formData` must map names to `value` and `fileName`');
  const parts = Object.entries(form).map(([name, part]) => {
    if (!isDict(part)) throw new Fault('each entry of `formData` must have a `value`');
    return { head: headOf(name, textField(part, 'fileName')), value: bytesOfText(textField(part, 'value')) };
  });
  const boundary = boundaryFor(parts, random);
  const body = parts.flatMap(({ head, value }) => [Buffer.from(`--${boundary}\r\n${head}\r\n\r\n`), value, lineEnd]);
  return {
    contentType: `multipart/form-data; boundary=${boundary}`,
    body: Buffer.concat([...body, Buffer.from(`--${boundary}--\r\n`)]),
  };
}

const lineEnd = Buffer.from('\r\n');

function headOf(name: string, fileName: string): string {
  const disposition = `Content-Disposition: form-data; name="${quoted(name)}"`;
  if (fileName === '') return disposition;
  return `${disposition}; filename="${quoted(fileName)}"\r\nContent-Type: application/octet-stream`;
}

function quoted(text: string): string {
  return text.replace(/["\\]/g, '\\$&').replaceAll('\r', '%0D').replaceAll('\n', '%0A');
}

function boundaryFor(parts: readonly { readonly value: Buffer }[], random: () => number): string {
  for (let length = 30; ; length++) {
    const boundary = Array.from({ length }, () => Math.floor(random() * 36).toString(36)).join('');
    if (!parts.some(({ value }) => value.includes(boundary))) return boundary;
  }
}
