import { STATUS_CODES } from 'node:http';
import { BufferBody } from '#proxy/protocols/exchange/body.ts';
import { ProxyError, type Detail, prefixedDetail } from '#proxy/protocols/exchange/error.ts';
import { HeaderList } from '#proxy/protocols/exchange/headers.ts';
import type { FilterScope, RequestContext } from './filter.ts';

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
