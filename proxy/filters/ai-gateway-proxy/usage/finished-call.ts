import type { RequestContext } from '#proxy/pipeline/filter.ts';
import type { Attempt } from '../calls/attempt.ts';
import type { Api } from '../formats/apis.ts';
import type { Tokens } from '../formats/tokens.ts';
import type { Model } from '../providers/models.ts';

export interface FinishedCall {
  readonly ctx: RequestContext;
  readonly api: Api;
  /** The consumer's name; `` if the caller was not identified. */
  readonly consumer: string;
  readonly model: Model | undefined;
  /** As the client sent it. Only for looking up a price. */
  readonly requestedModel: string;
  /** The last attempt; null if no provider was called. */
  readonly attempt: Attempt | null;
  readonly tokens: Tokens;
  /** One of our own codes; `` for success. */
  readonly error: string;
}

/** Times start at the head of the client's request, so they include the targets that failed. */
export interface CallMeasurements {
  readonly controller: string;
  /** The provider's name for the model if that is configured, or else the name or pattern of the model. */
  readonly target: string;
  readonly durationMs: number;
  /** The time to the first token; null unless the answer was streamed. */
  readonly firstTokenMs: number | null;
  /** US dollars; null without tokens or a price. */
  readonly cost: number | null;
}
