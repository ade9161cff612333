// The APIs that clients can call, and the form of errors in each.

import type { Mapping } from '#proxy/common/primitives/mapping.ts';
import type { HeaderList } from '#proxy/protocols/exchange/headers.ts';
import { isUsedUp, usedUpErrorType } from '#proxy/toolkit/consumers/refusals.ts';
import type { Format } from '../providers/presets.ts';

export interface Api {
  readonly name: 'chat' | 'completions' | 'responses' | 'embeddings' | 'messages' | 'count_tokens' | 'models';
  readonly format: Format;
  readonly method: 'GET' | 'POST';
  /** Below the base URL. */
  readonly path: string;
}

export const chatApi: Api = { name: 'chat', format: 'openai', method: 'POST', path: '/chat/completions' };

export const modelsApis: Readonly<Record<Format, Api>> = {
  openai: { name: 'models', format: 'openai', method: 'GET', path: '/models' },
  anthropic: { name: 'models', format: 'anthropic', method: 'GET', path: '/models' },
};

const posted: readonly Api[] = [
  chatApi,
  { name: 'messages', format: 'anthropic', method: 'POST', path: '/messages' },
  { name: 'responses', format: 'openai', method: 'POST', path: '/responses' },
  { name: 'embeddings', format: 'openai', method: 'POST', path: '/embeddings' },
  { name: 'completions', format: 'openai', method: 'POST', path: '/completions' },
  { name: 'count_tokens', format: 'anthropic', method: 'POST', path: '/messages/count_tokens' },
];

/**
 * Matches the end of the path, so a route needs no rewrite. Unknown paths count as `models`, which sets the format of
 * their 404.
 */
export function apiOf(path: string, headers: HeaderList): Api {
  return (
    posted.find((api) => path.endsWith(api.path)) ??
    modelsApis[headers.has('anthropic-version') ? 'anthropic' : 'openai']
  );
}

/**
 * What caused an error. `client`: the request itself, so no target would accept it. `target`: the target's key, credit,
 * model or health. `size`: the request alone exceeds the target's rate limit, so another target is tried without a
 * cooldown.
 */
export type Fault = 'client' | 'target' | 'size';

type ErrorDetails = Partial<Pick<ApiError, 'param' | 'retryAfterMs' | 'extraFields' | 'fault'>>;

/** An error for the client. Only `code` is logged, because the message can quote the request. */
export class ApiError extends Error {
  readonly status: number;
  readonly code: string;
  /** The field of the request that is wrong. */
  readonly param: string | null;
  retryAfterMs: number;
  /** Fields of the error that the client gets in place of ours, such as the provider's own `code`. */
  readonly extraFields: Mapping;
  readonly fault: Fault;
  /** The events that report this error in the stream in which it occurred; `` outside of a stream. */
  events = '';

  constructor(status: number, code: string, message: string, details: ErrorDetails = {}) {
    super(message);
    this.status = status;
    this.code = code;
    this.param = details.param || null;
    this.retryAfterMs = details.retryAfterMs ?? 0;
    this.extraFields = details.extraFields ?? {};
    this.fault = details.fault ?? 'target';
  }
}

export function invalid(param: string, problem: string): ApiError {
  return new ApiError(400, 'invalid_request', `\`${param}\` ${problem}`, { param });
}

const errorTypes: Readonly<Record<number, string>> = {
  400: 'invalid_request_error',
  401: 'authentication_error',
  402: 'billing_error',
  403: 'permission_error',
  404: 'not_found_error',
  413: 'request_too_large',
  429: 'rate_limit_error',
  504: 'timeout_error',
  529: 'overloaded_error',
};

export function statusOfErrorType(type: unknown): number | undefined {
  return Number(Object.entries(errorTypes).find(([, name]) => name === type)?.[0]) || undefined;
}

export function errorBody({ format }: Api, error: ApiError): object {
  const { status, code, message, param, extraFields } = error;
  const type = errorTypes[status] ?? (status < 500 ? 'invalid_request_error' : 'api_error');
  if (format === 'openai')
    return { error: { message, type: isUsedUp(error) ? usedUpErrorType : type, param, code, ...extraFields } };
  const details =
    extraFields['details'] ??
    (typeof extraFields['code'] === 'string' ? { error_code: extraFields['code'] } : undefined);
  return { type: 'error', error: { type, message, details } };
}

/** How far a stream of the Responses API has come. */
interface StreamPosition {
  /** The `sequence_number` of the next event. */
  readonly next: number;
  /** The ID, model and time of the response, if the provider has announced it. */
  readonly response?: Mapping;
}

export function errorEvents(api: Api, error: ApiError, { next, response }: StreamPosition = { next: 0 }): string {
  const body = errorBody(api, error);
  if (api.format === 'anthropic') return eventText('error', body);
  if (api.name !== 'responses') return `data: ${JSON.stringify(body)}\n\n`;
  const { message, param, extraFields } = error;
  const code = extraFields['code'] ?? error.code;
  const failed = { ...response, object: 'response', status: 'failed', output: [], error: { code, message } };
  // The SDKs read the first event, and Codex only the second.
  return (
    eventText('error', { sequence_number: next, code, message, param, ...body }) +
    eventText('response.failed', { sequence_number: next + 1, response: failed })
  );
}

export function eventText(type: string, fields: object): string {
  return `event: ${type}\ndata: ${JSON.stringify({ type, ...fields })}\n\n`;
}
