// Runs a Custom filter with the gateway's own code: its filter instance, context and forwarding headers. Only the
// connections are missing, so bodies are held in memory.

import { asError } from '#proxy/common/primitives/errors.ts';
import { CidrSet } from '#proxy/common/primitives/net/ip.ts';
import { createFilter, readDefinition } from '#proxy/filters/custom/definition.ts';
import { CustomInstance } from '#proxy/filters/custom/instance.ts';
import { BrokenBody } from '#proxy/pipeline/bodies/whole-body.ts';
import { askForWhole } from '#proxy/pipeline/bodies/whole-response.ts';
import { Claims } from '#proxy/pipeline/claims.ts';
import { Context } from '#proxy/pipeline/context.ts';
import type { PipelineRequest, PipelineResponse } from '#proxy/pipeline/filter.ts';
import { fixedConfiguration, SharedState } from '#proxy/pipeline/shared-state.ts';
import { BufferBody, readWhole } from '#proxy/protocols/exchange/body.ts';
import { proxyErrors } from '#proxy/protocols/exchange/error.ts';
import { HeaderList } from '#proxy/protocols/exchange/headers.ts';
import { gone, maxKept } from '#proxy/protocols/exchange/repeatable-body.ts';
import { writeForwarded } from '#proxy/router/clients/forwarded.ts';
import { requestOf } from './request.ts';
import type * as Public from './testing-types.ts';

type Content = Pick<PipelineResponse, 'headers' | 'body'>;

/** The default of the field `timeout`. */
const timeoutMs = 30_000;
/** The real timers are saved at load, so that the timeout still works in a test that fakes timers. */
const { setTimeout, clearTimeout } = globalThis;

export const runFilter: typeof Public.runFilter = async (exported, input, { spec = {}, ...options } = {}) => {
  const { counts, run, dispose } = await startFilter(exported, { spec });
  try {
    return { ...(await run(input, options)), counts };
  } finally {
    await dispose();
  }
};

export const startFilter: typeof Public.startFilter = async (exported, { spec = {} } = {}) => {
  const definition = readDefinition(exported);
  const counts = Object.fromEntries((definition.metrics ?? []).map((event) => [event, 0]));
  const counter = (event: string) => (): void => void (counts[event] = (counts[event] ?? 0) + 1);
  let disposal = Promise.resolve();
  const instance = new CustomInstance(await createFilter(definition, spec, { name: 'test', counter }), {
    scope: { name: 'test', now: () => performance.now(), timer, waitUntil: (work) => void (disposal = work) },
    timeoutMs,
    results: definition.results ?? [],
    // The instance searches the source for reads of bodies. A test only has the source of `create`, not of the whole module.
    code: exported.create.toString(),
    placed: asError,
    disposing: (outcome) => outcome,
  });
  return {
    counts,
    run: async (input = '/', options = {}) => ({
      ...(await runRequest(instance, input, options)),
      counts: { ...counts },
    }),
    dispose() {
      instance.dispose();
      return disposal;
    },
  };
};

async function runRequest(
  instance: CustomInstance,
  input: Public.Input,
  options: Public.RequestOptions,
): Promise<Omit<Public.FilterOutcome, 'counts'>> {
  const { clientAddress = '127.0.0.1', traceId, claims, data, response: earlier, next, ...init } = options;
  const sent = await pipelineRequest(input, init);
  const { method, scheme, authority: host, headers } = sent;
  const peer = { address: clientAddress, port: 0, localAddress: '127.0.0.1', localPort: 0 };
  const origin = { peer, startedAt: performance.now(), inform() {} };
  const shared = new SharedState(fixedConfiguration, origin, clientAddress, sent);
  shared.requestId = headers.get('x-request-id') ?? '';
  writeForwarded(headers, { peer: clientAddress, scheme, host, requestId: shared.requestId }, CidrSet.empty);
  if (traceId !== undefined) shared.trace = { traceId, mayBeKept: false, passOn: () => '', attempted() {} };
  const ctx = new Context(sent, shared);
  Object.assign(ctx.data, data);
  if (claims !== undefined) ctx.setClaims(Claims.of(claims));
  if (earlier !== undefined) ctx.response = await pipelineResponse(earlier);

  const { body } = sent;
  const result = await instance.handle(ctx);
  if (result === '' && shared.needsWholeResponse) askForWhole(sent);
  const request = await webRequest(sent, result === '');
  if (result === '' && next !== undefined) {
    ctx.response = await pipelineResponse(await next(request.clone()));
    if (body !== null && sent.body === body && body.length > maxKept) sent.body = new BrokenBody(body.length, gone);
  }
  const response = (ctx.response ??= emptyResponse(result === '' ? 200 : proxyErrors.NoResponse.status));
  await runHooks(ctx, response);
  return { result, request, response: await webResponse(response, method), data: ctx.data, tags: shared.tags ?? [] };
}

async function runHooks(ctx: Context, response: PipelineResponse): Promise<void> {
  ctx.runResponseHooks(response);
  const { hold } = ctx;
  if (hold === null) return;
  await new Promise<void>((resolve) => (hold.afterwards = resolve));
  return runHooks(ctx, response);
}

function timer(ms: number, run: () => void): () => void {
  const started = setTimeout(run, ms);
  return () => clearTimeout(started);
}

function emptyResponse(status: number): PipelineResponse {
  return { status, reason: '', headers: new HeaderList(), body: null };
}

async function pipelineRequest(input: Public.Input, init: RequestInit): Promise<PipelineRequest> {
  const request = requestOf(input, init);
  const { protocol, pathname, search } = new URL(request.url);
  const { headers, body } = await contentOf(request);
  const authority = headers.get('host') ?? '';
  headers.delete('host');
  restoreSentFields(headers, init.headers);
  if (body !== null) headers.set('Content-Length', String(body.length));
  // `URL` resolves dot segments, but a client can send them, and the filter then sees them.
  const target = typeof input === 'string' && /^\/[!"$-~]*$/.test(input) ? input : pathname + search;
  const scheme = protocol === 'https:' ? 'https' : 'http';
  return { method: request.method, target, authority, scheme, headers, version: '1.1', body, tunnel: null };
}

/** `Headers` has lower-cased the names of the test, and has joined repeated fields. HTTP/1.1 does neither. */
function restoreSentFields(headers: HeaderList, given: RequestInit['headers']): void {
  if (given === undefined || given instanceof Headers) return;
  const fields = (Array.isArray(given) ? given : Object.entries(given)).filter(([name]) => !/^host$/i.test(name));
  for (const [name] of fields) headers.delete(name.toLowerCase());
  for (const [name, value] of fields) headers.append(name, String(value).trim());
}

async function pipelineResponse(response: Response): Promise<PipelineResponse> {
  return { status: response.status, reason: response.statusText, ...(await contentOf(response)) };
}

async function contentOf(message: Request | Response): Promise<Content> {
  const bytes = Buffer.from(await message.arrayBuffer());
  return { headers: HeaderList.of(...message.headers), body: bytes.length === 0 ? null : new BufferBody(bytes) };
}

/** A request that does not continue may have a body that the filter has failed to read. */
async function webRequest(request: PipelineRequest, continues: boolean): Promise<Request> {
  const { method, scheme, authority, target, headers, body } = request;
  const isEmpty = method === 'GET' || method === 'HEAD' || (!continues && body instanceof BrokenBody);
  const bytes = await bytesOf(isEmpty ? null : body);
  const fields: [string, string][] = [['Host', authority], ...pairsOf(headers)];
  return new Request(`${scheme}://${authority}${target}`, { method, headers: fields, body: bytes });
}

async function webResponse({ status, reason, headers, body }: PipelineResponse, method: string): Promise<Response> {
  const bytes = await bytesOf(method === 'HEAD' || [204, 205, 304].includes(status) ? null : body);
  return new Response(bytes, { status, statusText: reason, headers: pairsOf(headers) });
}

function pairsOf({ names, values }: HeaderList): [string, string][] {
  return names.map((name, index) => [name, values[index] ?? '']);
}

function bytesOf(body: Content['body']): Promise<Uint8Array<ArrayBuffer> | null> {
  return new Promise((resolve, reject) => {
    if (body === null) resolve(null);
    else
      readWhole(body instanceof BufferBody ? body.copy() : body, Infinity, (error, data) =>
        error === null ? resolve(new Uint8Array(data)) : reject(error),
      );
  });
}
