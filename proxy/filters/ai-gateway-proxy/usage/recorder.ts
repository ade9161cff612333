// Records what a call has used. Prompts, keys and the names that clients choose are never recorded.

import type { FilterScope, RequestContext } from '#proxy/pipeline/filter.ts';
import type { Attempt } from '../calls/attempt.ts';
import type { Api } from '../formats/apis.ts';
import type { Tokens } from '../formats/tokens.ts';
import type { Model } from '../providers/models.ts';
import type { AiGatewaySpec } from '../schema.ts';

export interface FinishedCall {
  readonly ctx: RequestContext;
  readonly api: Api;
  /** `` if there is none. */
  readonly consumer: string;
  readonly model: Model | undefined;
  /** As the client sent it. Only for looking up a price. */
  readonly askedModel: string;
  /** The last one; null if no provider was called. */
  readonly attempt: Attempt | null;
  readonly tokens: Tokens;
  /** One of our own codes; `` for success. */
  readonly error: string;
}

export type Recorder = (call: FinishedCall) => void;

export async function createRecorder({ controller }: AiGatewaySpec, { name }: FilterScope): Promise<Recorder> {
  return ({ ctx, tokens, error }) =>
    ctx.addTag(`${name}: ${controller} ${tokens.input} + ${tokens.output} tokens ${error}`);
}
