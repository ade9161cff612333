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
import { Fault } from '#proxy/toolkit/template/errors.ts';
import type { Output } from '#proxy/toolkit/template/template.ts';
import { bodyField, fieldsOf, headersField, textField } from '#proxy/toolkit/template/http/built-message.ts';
import { checkPrintedPath } from '#proxy/toolkit/fields/path-match.ts';
import { FilterTemplate, failBuild } from '#proxy/toolkit/template/http/template-run.ts';
import { formField } from './form.ts';
import { requestBuilderSchema } from './schema.ts';
import { parseUrl } from './url.ts';

export const requestBuilder = defineFilter({
  schema: requestBuilderSchema,
  create(spec, scope) {
    const { sourceNamespace = '' } = spec;
    if (sourceNamespace !== '') return { handle: (ctx) => copy(ctx, sourceNamespace, scope) };
    const template = new FilterTemplate(spec.template ?? '', { ...spec, keepsResponse: true }, scope);
    return {
      readsResponse: template.readsResponse,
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
  };
}

/** Both requests may be sent, so each gets its own copy of the body. */
function copy(ctx: RequestContext, from: string, scope: FilterScope): HandleResult {
  const source = ctx.requests.get(from);
  if (source === undefined || source === ctx.request) return '';
  const twin: PipelineRequest = { ...source, headers: source.headers.clone(), tunnel: null };
  if (source.body === null) {
    ctx.setRequest(twin);
    return '';
  }
  const token = ctx.defer();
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
