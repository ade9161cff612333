// The estimated cost of a call. List prices are those that were bundled with the release; they are never fetched.

import type { ModelPrice } from '@pydantic/genai-prices';
import { LRUCache } from 'lru-cache';
import { matchesModel } from '#proxy/toolkit/consumers/selection.ts';
import { tokenKinds, Tokens } from '../formats/tokens.ts';
import type { Target } from '../providers/models.ts';
import { priceListSelector } from '../providers/presets.ts';
import type { AiGatewaySpec } from '../schema.ts';

/** US dollars; null if the price is unknown. */
export type CostOf = (target: Target, requestedModel: string, tokens: Tokens) => number | null;
type Rate = ModelPrice[string];
type Rates = Readonly<Partial<Record<'input' | 'output' | 'cacheRead' | 'cacheWrite' | 'thousandCalls', Rate>>>;

export async function loadPrices({ providers, models, providerName }: AiGatewaySpec): Promise<CostOf> {
  const targets = models.flatMap((model) => [...model.targets, ...model.fallback]);
  const unpriced = new Set([providerName, ...targets.map(({ provider, price }) => (price ? '' : provider))]);
  const isNeeded = providers.some((provider) => unpriced.has(provider.name) && priceListSelector(provider) !== null);
  const list = isNeeded ? await import('@pydantic/genai-prices') : null;
  // Clients can choose the names of models, and some prices depend on the time of day.
  const known = new LRUCache<string, Rates>({ max: 512, ttl: 60_000, ttlResolution: 0 });
  const atOnePrice: CostOf = ({ price, provider: { spec }, model }, requestedModel, tokens) => {
    if (price !== undefined || list === null) return costOf(price ?? {}, tokens);
    const key = `${spec.name} ${model ?? requestedModel}`;
    let rates = known.get(key);
    if (rates === undefined) {
      const seller = priceListSelector(spec);
      const found = (seller && list.calcPrice({}, model ?? requestedModel, seller)?.model_price) ?? {};
      const {
        input_mtok: input,
        output_mtok: output,
        cache_read_mtok: cacheRead,
        cache_write_mtok: cacheWrite,
        requests_kcount: thousandCalls,
      } = found;
      rates = { input, output, cacheRead, cacheWrite, thousandCalls };
      known.set(key, rates);
    }
    return costOf(rates, tokens);
  };
  /** A target for another model of the same provider, with the `price` that the controller states for that model. */
  const targetOf = ({ provider }: Target, model: string): Target => {
    const configured = models.flatMap(({ name, targets: first, fallback }) =>
      [...first, ...fallback].filter(
        (one) => one.provider === provider.spec.name && matchesModel(one.model ?? name, model),
      ),
    );
    return { provider, model, price: configured.find(({ price }) => price !== undefined)?.price };
  };
  return (target, requestedModel, tokens) => {
    if (tokens.byModel.length === 0) return atOnePrice(target, requestedModel, tokens);
    // Other models that the provider has called, such as an advisor, have their own prices.
    const rest = Object.assign(new Tokens(), tokens);
    let otherModelsCost = 0;
    for (const { model, tokens: share } of tokens.byModel) {
      const cost =
        model === (target.model ?? requestedModel) ? null : atOnePrice(targetOf(target, model), model, share);
      if (cost === null) continue;
      otherModelsCost += cost;
      for (const kind of tokenKinds) rest[kind] -= share[kind];
    }
    const own = atOnePrice(target, requestedModel, rest);
    return own === null ? null : own + otherModelsCost;
  };
}

function costOf(rates: Rates, tokens: Tokens): number | null {
  const { input, output, cacheRead = input, cacheWrite = input, thousandCalls } = rates;
  if (input === undefined) return null;
  // The size of the input selects one tier for all tokens.
  const tierPrice = (rate: Rate = 0): number =>
    typeof rate === 'number' ? rate : (rate.tiers.findLast(({ start }) => tokens.input > start)?.price ?? rate.base);
  const cached = tokens.cacheRead * tierPrice(cacheRead) + tokens.cacheWrite * tierPrice(cacheWrite);
  const ofTokens = tokens.uncached * tierPrice(input) + cached + tokens.output * tierPrice(output);
  return ofTokens / 1e6 + tierPrice(thousandCalls) / 1000;
}
