// Authenticates the caller of the AI gateway as an entry of the controller's `consumers`, or as a Consumer object that
// its `consumerSelector` matches. The limits of a Consumer that an earlier filter has admitted apply too.

import { budgetLimits, keyDigest } from '#proxy/common/contract/units/consumers-unit.ts';
import { Consumer, ConsumerDirectory, consumerSlot } from '#proxy/pipeline/consumer-directory.ts';
import type { FilterScope, PipelineRequest, RequestContext } from '#proxy/pipeline/filter.ts';
import { accessRefusal, consumerWithIdentity, consumerWithKey } from '#proxy/toolkit/consumers/identify.ts';
import type { ConsumerRefusal } from '#proxy/toolkit/consumers/refusals.ts';
import { consumerNameSlot } from '#proxy/pipeline/record-slots.ts';
import { matchesModel } from '#proxy/toolkit/consumers/selection.ts';
import { ApiError } from './formats/apis.ts';
import type { AiGatewaySpec } from './schema.ts';

const invalidKey = new ApiError(
  401,
  'invalid_api_key',
  'the API key is missing or wrong; send it as a bearer token or in X-Api-Key',
);

export class Consumers {
  private readonly spec: AiGatewaySpec;
  /** The Consumers of the controller's namespace; null without a selector. */
  private readonly shared: ConsumerDirectory | null;
  private readonly directories: readonly ConsumerDirectory[];

  constructor(spec: AiGatewaySpec, scope: FilterScope) {
    this.spec = spec;
    this.shared = spec.consumerSelector === undefined ? null : scope.consumers();
    this.directories = [listedConsumers(spec, scope), this.shared].filter((directory) => directory !== null);
  }

  /**
   * All whose limits apply to the call, beginning with the one that it is recorded for. Empty if everyone may call, and no
   * earlier filter has admitted a Consumer. Throws ApiError.
   */
  identify(ctx: RequestContext, request: PipelineRequest): Consumer[] {
    const admitted = ctx.get(consumerSlot);
    const own = this.directories.length === 0 ? null : this.authenticate(ctx, request, admitted);
    return [...new Set([own, admitted])].filter((consumer) => consumer !== null);
  }

  private authenticate(ctx: RequestContext, request: PipelineRequest, admitted: Consumer | null): Consumer {
    const found = admitted?.directory === this.shared ? admitted : this.find(request);
    if (!(found instanceof Consumer)) throw found ? toApiError(found) : invalidKey;
    if (found.directory !== this.shared) return found;
    ctx.set(consumerNameSlot, found.content.name);
    const refusal = accessRefusal(found, this.spec.consumerSelector);
    if (refusal !== null) throw toApiError(refusal);
    return found;
  }

  private find(request: PipelineRequest): Consumer | ConsumerRefusal | undefined {
    const { headers } = request;
    for (const key of [
      headers.get('authorization')?.replace(/^bearer +/i, ''),
      headers.get('x-api-key'),
      headers.get('api-key'),
    ]) {
      for (const directory of this.directories) {
        const found = key ? consumerWithKey(directory, key) : undefined;
        if (found !== undefined) return found;
      }
    }
    return consumerWithIdentity(this.spec.keysOnly === true ? [] : this.directories, request, this.spec.identityClaim);
  }
}

function listedConsumers(
  { controller, consumers: listed }: AiGatewaySpec,
  scope: FilterScope,
): ConsumerDirectory | null {
  if (listed === undefined) return null;
  const consumers = listed.map(({ keys, budget, ...fields }, index) => ({
    ...fields,
    ...budgetLimits(budget),
    rank: String(index).padStart(4),
    keys: keys.map((key) => ({ digest: keyDigest(scope.value(key).trim()) })),
  }));
  const directory = new ConsumerDirectory(controller);
  directory.add({ consumers, plans: [] });
  return directory;
}

export function toApiError({ status, code, message, retryAfterMs }: ConsumerRefusal): ApiError {
  return new ApiError(status, code, message, { retryAfterMs });
}

export function mayUse(consumers: readonly Consumer[], model: string): boolean {
  return consumers.every(({ content }) => content.models?.some((pattern) => matchesModel(pattern, model)) ?? true);
}
