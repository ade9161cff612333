import type { RequestContext } from '#proxy/pipeline/filter.ts';
import type { Attempt } from '../calls/attempt.ts';
import type { Api } from '../formats/apis.ts';
import { Tokens } from '../formats/tokens.ts';
import type { Model, Target } from '../providers/models.ts';

/** What a provider bills for one attempt. */
export interface Charge {
  readonly target: Target;
  readonly tokens: Tokens;
  /** US dollars; null if the price is unknown. */
  readonly cost: number | null;
  /** The code with which the attempt failed; `` for success. */
  readonly error: string;
}

export interface FinishedCall {
  readonly ctx: RequestContext;
  readonly api: Api;
  /** The consumer's name; `` if the caller was not identified. */
  readonly consumer: string;
  readonly model: Model | undefined;
  /** The last attempt; null if no provider was called. */
  readonly attempt: Attempt | null;
  readonly charges: readonly Charge[];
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
}

/** `cost` is null if no charge has a price. `unpriced` is the number of tokens that `cost` leaves out. */
export function sumCharges(charges: readonly Charge[]): { tokens: Tokens; cost: number | null; unpriced: number } {
  const tokens = new Tokens();
  let cost: number | null = null;
  let unpriced = 0;
  for (const charge of charges) {
    tokens.add(charge.tokens);
    if (charge.cost === null) unpriced += charge.tokens.input + charge.tokens.output;
    else cost = (cost ?? 0) + charge.cost;
  }
  return { tokens, cost, unpriced };
}
