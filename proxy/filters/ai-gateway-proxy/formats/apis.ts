// The APIs that clients can call, and the form of errors in each.

import type { HeaderList } from '#proxy/protocols/exchange/headers.ts';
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

/** By the end of the path, so a route needs no rewrite. Unknown paths get `models`, for the format of their error. */
export function apiOf(path: string, headers: HeaderList): Api {
  return (
    posted.find((api) => path.endsWith(api.path)) ??
    modelsApis[headers.has('anthropic-version') ? 'anthropic' : 'openai']
  );
}

/** An error for the client. Only `code` is logged, because the message can quote the request. */
export class ApiError extends Error {
  readonly status: number;
  readonly code: string;
  /** The field of the request that is wrong. */
  readonly param: string | null;
  readonly retryAfterMs: number;

  constructor(status: number, code: string, message: string, { param = '', retryAfterMs = 0 } = {}) {
    super(message);
    this.status = status;
    this.code = code;
    this.param = param || null;
    this.retryAfterMs = retryAfterMs;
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

export function errorBody({ format }: Api, { status, code, message, param }: ApiError): object {
  const type = errorTypes[status] ?? (status < 500 ? 'invalid_request_error' : 'api_error');
  return format === 'anthropic'
    ? { type: 'error', error: { type, message } }
    : { error: { message, type, param, code } };
}

export function errorEvent(api: Api, error: ApiError): string {
  const { code, message, param } = error;
  const body = errorBody(api, error);
  if (api.format === 'anthropic') return eventText('error', body);
  return api.name === 'responses'
    ? eventText('error', { code, message, param, ...body })
    : `data: ${JSON.stringify(body)}\n\n`;
}

export function eventText(type: string, fields: object): string {
  return `event: ${type}\ndata: ${JSON.stringify({ type, ...fields })}\n\n`;
}
