// Why a consumer's request is refused. Each filter answers in its own format, and clients see the message.

export class ConsumerRefusal {
  readonly status: number;
  readonly code: string;
  readonly message: string;
  /** 0 if waiting does not help. */
  readonly retryAfterMs: number;

  constructor(status: number, code: string, message: string, retryAfterMs = 0) {
    this.status = status;
    this.code = code;
    this.message = message;
    this.retryAfterMs = retryAfterMs;
  }
}

export const refusals = {
  missingKey: new ConsumerRefusal(401, 'missing_api_key', 'the request has no API key'),
  wrongKey: new ConsumerRefusal(401, 'invalid_api_key', 'the API key is wrong, or has been revoked'),
  repeatedKey: new ConsumerRefusal(401, 'repeated_api_key', 'the request has several API keys; send one'),
  expiredKey: new ConsumerRefusal(401, 'expired_api_key', 'the API key has expired; ask for a new one'),
  unlisted: new ConsumerRefusal(
    403,
    'unknown_consumer',
    'you are logged in, but no consumer of this gateway has your identity',
  ),
  disabled: new ConsumerRefusal(403, 'consumer_disabled', 'your access is disabled'),
  notSelected: new ConsumerRefusal(403, 'consumer_not_allowed', 'your access does not include this API'),
  noPlan: new ConsumerRefusal(403, 'unknown_plan', 'your plan does not exist; tell the provider of this API'),
  unknownQuota: new ConsumerRefusal(
    503,
    'quota_unknown',
    'the gateway does not know yet what is left of your quota; try again',
    5000,
  ),
  noRoom: new ConsumerRefusal(
    503,
    'too_many_quotas',
    'the gateway cannot count the quotas of more consumers; tell its administrator',
  ),
};

/** SDKs and agents sleep for as long as `Retry-After` says. If the wait is longer than this, they are told to stop. */
export const maxRetryWaitMs = 60_000;

/** OpenAI's type of error for an account that is used up. Codex ignores `X-Should-Retry`, and only stops for this type. */
export const usedUpErrorType = 'insufficient_quota';

/** Whether a quota or budget is used up for longer than a client should wait. */
export function isUsedUp({ code, retryAfterMs }: ConsumerRefusal): boolean {
  return (code === 'quota_exceeded' || code === 'budget_exceeded') && retryAfterMs > maxRetryWaitMs;
}

/** How long a request waits for the totals, which a proxy that has just started has yet to get. */
export const maxTotalsWaitMs = 3000;
