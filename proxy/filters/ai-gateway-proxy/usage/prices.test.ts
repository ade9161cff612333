import { calcPrice, findProvider } from '@pydantic/genai-prices';
import { expect, it } from 'vitest';
import { Tokens } from '../formats/tokens.ts';
import type { Target } from '../providers/models.ts';
import type { AiGatewaySpec } from '../schema.ts';
import { loadPrices } from './prices.ts';

it.each([
  ['openai', { providerType: 'openai' }],
  ['azure', { providerType: 'azure' }],
  ['google', { providerType: 'gemini' }],
  ['anthropic', { providerType: 'anthropic' }],
  ['aws', { providerType: 'bedrock' }],
  ['mistral', { providerType: 'mistral' }],
  ['cohere', { providerType: 'cohere' }],
  ['deepseek', { providerType: 'deepseek' }],
  // Perplexity also charges for each call.
  ['perplexity', { providerType: 'openai', baseURL: 'https://api.perplexity.ai' }],
])('agrees with the price list for all models of %s, also above a tier', async (providerId, fields) => {
  const spec = { name: 'a', ...fields };
  const costOf = await loadPrices({ providers: [spec], models: [], providerName: 'a' } as unknown as AiGatewaySpec);
  const target = { provider: { spec } } as Target;
  const models = (findProvider({ providerId })?.models ?? [])
    .map(({ id }) => id)
    .filter((id) => calcPrice({}, id, { providerId })?.model_price['input_mtok'] !== undefined);
  expect(models.length).toBeGreaterThan(3);
  for (const input of [1000, 300_000]) {
    const tokens = Object.assign(new Tokens(), { input, output: 70, cacheRead: 600, cacheWrite: 100 });
    const usage = { input_tokens: input, output_tokens: 70, cache_read_tokens: 600, cache_write_tokens: 100 };
    for (const model of models) {
      const listed = calcPrice(usage, model, { providerId });
      expect(costOf(target, model, tokens), model).toBeCloseTo(listed?.total_price ?? NaN, 10);
      expect(costOf({ ...target, price: { input: 0, output: 0 } }, model, tokens)).toBe(0);
    }
    expect(costOf(target, 'unheard-of', tokens)).toBeNull();
  }
});
