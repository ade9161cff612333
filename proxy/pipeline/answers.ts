import { STATUS_CODES } from 'node:http';
import type { FilterSchema } from '#proxy/common/contract/filter-schema.ts';
import { BufferBody } from '#proxy/protocols/exchange/body.ts';
import { ProxyError, type Detail, prefixedDetail } from '#proxy/protocols/exchange/error.ts';
import { HeaderList } from '#proxy/protocols/exchange/headers.ts';
import type { FilterScope, PipelineResponse, RequestContext } from './filter.ts';

/** Replaces the active namespace's response, which takes ownership of `headers`. The listener sets the length. */
export function answerWith(
  ctx: RequestContext,
  status: number,
  body: string | Buffer = '',
  headers: HeaderList = new HeaderList(),
): void {
  const data = typeof body === 'string' ? Buffer.from(body) : body;
  ctx.response = { status, reason: '', headers, body: data.length === 0 ? null : new BufferBody(data) };
}

/**
 * The error with which a filter rejects a request. `reason` goes to the access log with the filter's name, never to the
 * client. If the reason is known in advance, build the error in create(): it costs more than the response, and
 * rejections often come in bursts.
 */
export function rejection({ name }: Pick<FilterScope, 'name'>, status: number, reason: Detail): ProxyError {
  return new ProxyError('FilterRejected', prefixedDetail(`filter ${name}: `, reason), { status });
}

/** Responds with the status of `error`, without a body. The filter must return the node's result itself. */
export function reject(ctx: RequestContext, error: ProxyError, headers?: HeaderList): void {
  answerWith(ctx, error.status, '', headers);
  ctx.fail(error);
}

/** For a failure that has not harmed the response. That response stays only if the flow tolerates `result`. */
export function rejectUnlessTolerated<R extends string>(ctx: RequestContext, result: R, error: ProxyError): R {
  if (ctx.response !== null && ctx.isTolerated(result)) ctx.addTag(error.message);
  else reject(ctx, error);
  return result;
}

/** Like reject(), with a body that tells the client why (RFC 9457). */
export function rejectWithProblem(
  ctx: RequestContext,
  error: ProxyError,
  members: Readonly<{ detail: string; [name: string]: unknown }>,
  headers = new HeaderList(),
): void {
  const { status } = error;
  headers.append('Content-Type', 'application/problem+json');
  headers.append('Cache-Control', 'no-store');
  answerWith(ctx, status, JSON.stringify({ title: STATUS_CODES[status], status, ...members }), headers);
  ctx.fail(error);
}

/** Whether nothing has responded yet. The user's code gets an empty 200 in that case, and often hands it back. */
export function isBlank(response: PipelineResponse | null): boolean {
  return response === null || (response.status === 200 && response.body === null && response.upstream === undefined);
}

/**
 * For a user's code that has run on a blank response. After a refusal or a redirect, the flow must end even if that code
 * forgets to say so, because a later call would replace the response.
 */
export function hasRefused({ response }: RequestContext): boolean {
  return response !== null && response.status >= 300;
}

const refusingStatuses: ReadonlySet<number> = new Set([401, 403, 407, 429]);

/**
 * Whether a filter that has ended its flow with `result` has served the request itself, as a Mock does. A filter that
 * responds in order to refuse the request has failed: otherwise the request would get what the filter protects.
 */
export function hasServed(
  schema: Pick<FilterSchema, 'answers' | 'identifies'> | undefined,
  result: string,
  response: PipelineResponse | null,
): boolean {
  const { answers = [], identifies = false } = schema ?? {};
  if (!answers.includes(result)) return false;
  if (response === null) return !identifies;
  // A filter that can authenticate, such as a user's own code, may also refuse with a redirect to a login page.
  return (
    !refusingStatuses.has(response.status) &&
    !(identifies && response.headers.has('location') && response.status >= 300)
  );
}
