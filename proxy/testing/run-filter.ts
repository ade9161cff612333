// Runs a Custom filter on one request, with the pipeline's own context. Bodies are held in memory.

import { createFilter, forgottenReturn, readDefinition, readResult } from '#proxy/filters/custom/definition.ts';
import { OwnContext } from '#proxy/filters/custom/own-context.ts';
import { Claims } from '#proxy/pipeline/claims.ts';
import { Context } from '#proxy/pipeline/context.ts';
import type { PipelineRequest, PipelineResponse } from '#proxy/pipeline/filter.ts';
import { fixedConfiguration, SharedState } from '#proxy/pipeline/shared-state.ts';
import { BufferBody, readWhole } from '#proxy/protocols/exchange/body.ts';
import { proxyErrors } from '#proxy/protocols/exchange/error.ts';
import { HeaderList } from '#proxy/protocols/exchange/headers.ts';
import { requestOf } from './request.ts';
import type * as Public from './testing-types.ts';

type Content = Pick<PipelineResponse, 'headers' | 'body'>;

export const runFilter: typeof Public.runFilter = async (exported, input = '/', options = {}) => {
  const { spec = {}, clientAddress = '127.0.0.1', traceId, claims, data, response: earlier, next, ...init } = options;
  const sent = await pipelineRequest(requestOf(input, init));
  const peer = { address: clientAddress, port: 0, localAddress: '127.0.0.1', localPort: 0 };
  const shared = new SharedState(
    fixedConfiguration,
    { peer, startedAt: performance.now(), inform() {} },
    clientAddress,
    sent,
  );
  shared.requestId = sent.headers.get('x-request-id') ?? '';
  if (traceId !== undefined) shared.trace = { traceId, mayBeKept: false, passOn: () => '', attempted() {} };
  const ctx = new Context(sent, shared);
  Object.assign(ctx.data, data);
  if (claims !== undefined) ctx.setClaims(Claims.of(claims));
  if (earlier !== undefined) ctx.response = await pipelineResponse(earlier);

  const definition = readDefinition(exported);
  const counts = Object.fromEntries((definition.metrics ?? []).map((event) => [event, 0]));
  const counter = (event: string) => (): void => void (counts[event] = (counts[event] ?? 0) + 1);
  const filter = await createFilter(definition, spec, { name: 'test', counter });
  try {
    const own = new OwnContext(ctx, sent, (error) => (error instanceof Error ? error : new Error(String(error))));
    const returned = await filter.handle(own);
    if (returned === undefined && own.hasResponded) throw forgottenReturn;
    const result = readResult(returned, ['responded', ...(definition.results ?? [])]);
    const request = await webRequest(sent);
    if (result === '' && next !== undefined) ctx.response = await pipelineResponse(await next(request.clone()));
    const response = ctx.response ?? emptyResponse(result === '' ? 200 : proxyErrors.NoResponse.status);
    ctx.response = response;
    ctx.runResponseHooks(response);
    return { result, request, response: await webResponse(response), data: ctx.data, tags: shared.tags ?? [], counts };
  } finally {
    await Promise.resolve(filter.dispose?.());
  }
};

function emptyResponse(status: number): PipelineResponse {
  return { status, reason: '', headers: new HeaderList(), body: null };
}

async function pipelineRequest(request: Request): Promise<PipelineRequest> {
  const { protocol, pathname, search } = new URL(request.url);
  const head = { method: request.method, target: pathname + search, authority: request.headers.get('host') ?? '' };
  return { ...head, scheme: protocol === 'https:' ? 'https' : 'http', tunnel: null, ...(await contentOf(request)) };
}

async function pipelineResponse(response: Response): Promise<PipelineResponse> {
  return { status: response.status, reason: response.statusText, ...(await contentOf(response)) };
}

async function contentOf(message: Request | Response): Promise<Content> {
  const bytes = Buffer.from(await message.arrayBuffer());
  return { headers: HeaderList.of(...message.headers), body: bytes.length === 0 ? null : new BufferBody(bytes) };
}

async function webRequest({ method, scheme, authority, target, headers, body }: PipelineRequest): Promise<Request> {
  const bytes = await bytesOf(method === 'GET' || method === 'HEAD' ? null : body);
  return new Request(`${scheme}://${authority}${target}`, { method, headers: pairsOf(headers), body: bytes });
}

async function webResponse({ status, reason, headers, body }: PipelineResponse): Promise<Response> {
  const bytes = await bytesOf([204, 205, 304].includes(status) ? null : body);
  return new Response(bytes, { status, statusText: reason, headers: pairsOf(headers) });
}

function pairsOf({ names, values }: HeaderList): [string, string][] {
  return names.map((name, index) => [name, values[index] ?? '']);
}

function bytesOf(body: Content['body']): Promise<Uint8Array<ArrayBuffer> | null> {
  return new Promise((resolve, reject) => {
    if (body === null) resolve(null);
    else readWhole(body, Infinity, (error, data) => (error === null ? resolve(new Uint8Array(data)) : reject(error)));
  });
}
