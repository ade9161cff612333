// ResponseAdaptor: changes headers and body of the current response, then compresses or decompresses it.

import { keepBuilt, refusalToKeep } from '#proxy/pipeline/assembly/built-memory.ts';
import { rejection, rejectUnlessTolerated } from '#proxy/pipeline/answers.ts';
import type { ProxyError } from '#proxy/protocols/exchange/error.ts';
import { defineFilter, type FilterScope, type PipelineResponse, type RequestContext } from '#proxy/pipeline/filter.ts';
import { type ResultOrToken, withResponseBody } from '#proxy/pipeline/later.ts';
import { maxWholeBody, replaceResponseBody } from '#proxy/pipeline/bodies/whole-body.ts';
import { BufferBody } from '#proxy/protocols/exchange/body.ts';
import { bytesOfText } from '#proxy/toolkit/template/bytes.ts';
import { compressResponse, decompressResponse, isGzip } from '#proxy/toolkit/compression/gzip.ts';
import { type HeaderEdit, compileHeaderEdit } from '#proxy/toolkit/fields/header-edit.ts';
import { changesOf } from '#proxy/toolkit/template/http/template-changes.ts';
import { FilterTemplate } from '#proxy/toolkit/template/http/template-run.ts';
import { type ResponseChangesSpec, responseAdaptorSchema, responseChangesSchema } from './schema.ts';
import type { ResultOf } from '#proxy/common/contract/filter-schema.ts';

type Result = ResultOf<typeof responseAdaptorSchema>;

export const responseAdaptor = defineFilter({
  schema: responseAdaptorSchema,
  create(spec, scope) {
    const changes = compileChanges(spec);
    const source = spec.template ?? '';
    const template = source === '' ? null : new FilterTemplate(source, { ...spec, keepsResponse: false }, scope);
    const finalEdit = spec.finalHeader && compileHeaderEdit(spec.finalHeader);
    const onResponse = finalEdit && (({ headers }: PipelineResponse) => finalEdit(headers));
    const changesNow =
      Boolean(changes.header ?? changes.body ?? template) || Boolean(spec.compress) || Boolean(spec.decompress);
    return {
      ...(template === null ? {} : { readsResponse: template.readsResponse, states: template.states }),
      preflights: 'edits',
      decorate(ctx) {
        if (onResponse !== undefined) ctx.onResponse(onResponse);
        if (ctx.response !== null && template === null) changes.header?.(ctx.response.headers);
        return '';
      },
      handle(ctx) {
        const { response, request } = ctx;
        if (onResponse !== undefined) {
          ctx.onResponse(onResponse);
          if (!changesNow) return '';
        }
        if (response === null) return 'responseNotFound';
        const finish = ({ header, body }: Changes): ResultOrToken<Result> => {
          header?.(response.headers);
          if (body !== null) replaceResponseBody(response, body);
          if (spec.compress === 'gzip') compressResponse(response, request);
          return spec.decompress === 'gzip' && isGzip(response.headers) ? decompress(ctx, response, scope) : '';
        };
        return template === null
          ? finish(changes)
          : template.run(ctx, (output) =>
              finish(merge(changes, compileChanges(changesOf(responseChangesSchema, output)))),
            );
      },
    };
  },
});

interface Changes {
  readonly header: HeaderEdit | null;
  readonly body: Buffer | null;
}

function compileChanges({ header, body = '' }: ResponseChangesSpec): Changes {
  return {
    header: header === undefined ? null : compileHeaderEdit(header),
    body: body === '' ? null : bytesOfText(body),
  };
}

/** Fields of `special` take precedence over those of `general`. */
function merge(general: Changes, special: Changes): Changes {
  return { header: special.header ?? general.header, body: special.body ?? general.body };
}

// Decompresses a response. Bodies with a known length of up to 4 MiB are decompressed before the flow continues, so
// that errors can be handled. Larger bodies, and those of unknown length, are decompressed while they stream.
function decompress(ctx: RequestContext, response: PipelineResponse, scope: FilterScope): ResultOrToken<Result> {
  const { body } = response;
  if (body === null || body.length < 0 || body.length > maxWholeBody) {
    decompressResponse(response);
    return '';
  }
  const headers = response.headers.clone();
  const fail = ({ detail }: ProxyError): Result =>
    rejectUnlessTolerated(ctx, 'decompressFailed', rejection(scope, 503, detail));
  return withResponseBody(ctx, (error, data) => {
    if (error !== null) return fail(error);
    if (!decompressResponse(response, data)) return '';
    return withResponseBody(ctx, (fault, { length }) => {
      if (fault === null && refusalToKeep(ctx, length) === null) {
        keepBuilt(ctx, length);
        return '';
      }
      response.headers = headers;
      response.body = new BufferBody(data);
      if (fault !== null && fault.code !== 'UpstreamTooLarge') return fail(fault);
      // Too large to buffer, or memory is short, so it streams.
      decompressResponse(response);
      return '';
    });
  });
}
