// HeaderToJSON: adds request headers as properties to the JSON body. Requests that have none of the headers are left
// unchanged, and their body streams.

import { headerText } from '#proxy/common/primitives/paths/request-path.ts';
import type { ProxyError } from '#proxy/protocols/exchange/error.ts';
import type { HeaderList } from '#proxy/protocols/exchange/headers.ts';
import { reject, rejection } from '#proxy/pipeline/answers.ts';
import { keepBuilt, maxBuiltBytes, refusalToKeep } from '#proxy/pipeline/assembly/built-memory.ts';
import { type FilterScope, type PipelineRequest, type RequestContext, defineFilter } from '#proxy/pipeline/filter.ts';
import { withRequestBody } from '#proxy/pipeline/later.ts';
import { replaceRequestBody } from '#proxy/pipeline/bodies/whole-body.ts';
import { addToJson, JsonBodyError } from './json-body.ts';
import { headerToJsonSchema } from './schema.ts';
import type { ResultOf } from '#proxy/common/contract/filter-schema.ts';

type Result = ResultOf<typeof headerToJsonSchema>;

export const headerToJson = defineFilter({
  schema: headerToJsonSchema,
  create(spec, scope) {
    const entries = spec.headerMap.map(({ header, json }) => ({ header: header.toLowerCase(), json }));
    let encoded: ProxyError | null = null;
    return {
      handle(ctx) {
        const { request } = ctx;
        if (request === null) return '';
        const fields = fieldsOf(request.headers, entries);
        if (fields === null || (request.body === null && bodiless.has(request.method))) return '';
        return withRequestBody(ctx, (error, data) => {
          if (error !== null) return unreadable(ctx, scope, error);
          if (data.length > 0 && isEncoded(request.headers)) {
            encoded ??= rejection(scope, 415, 'the request body has a Content-Encoding, so it cannot be read as JSON');
            reject(ctx, encoded);
            return 'jsonEncodeDecodeErr';
          }
          return change(ctx, scope, { request, data, fields });
        });
      },
    };
  },
});

/** Methods for which a body has no meaning (RFC 9110 9.3). Servers may reject a body that the client never sent. */
const bodiless: ReadonlySet<string> = new Set(['GET', 'HEAD', 'DELETE', 'OPTIONS', 'TRACE']);

type Fields = Readonly<Record<string, string | string[]>>;

/** Null when the request has none of the headers. Repeated fields become an array. */
function fieldsOf(headers: HeaderList, entries: readonly { header: string; json: string }[]): Fields | null {
  const found: [string, string | string[]][] = [];
  for (const { header, json } of entries) {
    if (!headers.has(header)) continue;
    const values = headers.getAll(header).map(headerText);
    found.push([json, values.length === 1 ? (values[0] as string) : values]);
  }
  return found.length === 0 ? null : Object.fromEntries(found);
}

function isEncoded(headers: HeaderList): boolean {
  const coding = headers.get('content-encoding');
  return coding !== undefined && coding !== '' && coding.toLowerCase() !== 'identity';
}

function unreadable(ctx: RequestContext, scope: FilterScope, error: ProxyError): Result {
  reject(ctx, rejection(scope, error.status, error.detail));
  return 'bodyReadErr';
}

interface Change {
  readonly request: PipelineRequest;
  readonly data: Buffer;
  readonly fields: Fields;
}

function change(ctx: RequestContext, scope: FilterScope, { request, data, fields }: Change): Result {
  let body: string;
  try {
    body = addToJson(data, fields, maxBuiltBytes(new Map([[request, data]])));
  } catch (error) {
    if (!(error instanceof JsonBodyError)) throw error;
    reject(ctx, rejection(scope, error.status, error.message));
    return 'jsonEncodeDecodeErr';
  }
  const growth = body.length - data.length;
  const refusal = refusalToKeep(ctx, growth);
  if (refusal !== null) return unreadable(ctx, scope, refusal);
  keepBuilt(ctx, growth);
  replaceRequestBody(request, Buffer.from(body));
  const type = request.headers.get('content-type') ?? '';
  if (!/^application\/(?:[^;\s]+\+)?json\s*(?:;|$)/i.test(type))
    request.headers.set('Content-Type', 'application/json');
  return '';
}
