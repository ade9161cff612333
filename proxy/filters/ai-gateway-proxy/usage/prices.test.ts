import { calcPrice } from '@pydantic/genai-prices';
import { expect, it } from 'vitest';
import { Tokens } from '../formats/tokens.ts';
import type { Target } from '../providers/models.ts';
import type { AiGatewaySpec } from '../schema.ts';
import { loadPrices } from './prices.ts';

it.each([
  ['openai', 'openai', 'gpt-5-mini'],
  ['azure', 'azure', 'gpt-4o'],
  ['gemini', 'google', 'gemini-2.5-pro'],
  ['anthropic', 'anthropic', 'claude-sonnet-4-5'],
  ['bedrock', 'aws', 'amazon.nova-pro-v1:0'],
  ['mistral', 'mistral', 'mistral-large-latest'],
])('agrees with the price list for %s, also above a tier', async (providerType, providerId, model) => {
  const spec = { name: 'a', providerType };
  const costOf = await loadPrices({ providers: [spec], models: [], providerName: 'a' } as unknown as AiGatewaySpec);
  const target = { provider: { spec } } as Target;
  for (const input of [1000, 300_000]) {
    const tokens = Object.assign(new Tokens(), { input, output: 70, cacheRead: 600 });
    const listed = calcPrice({ input_tokens: input, output_tokens: 70, cache_read_tokens: 600 }, model, { providerId });
    expect(costOf(target, model, tokens)).toBeCloseTo(listed?.total_price ?? NaN, 10);
    expect(costOf(target, 'unheard-of', tokens)).toBeNull();
    expect(costOf({ ...target, price: { input: 0, output: 0 } }, model, tokens)).toBe(0);
  }
});
