import { expect, it } from 'vitest';
import { baseUrlOf } from './presets.ts';
import { quirksOf } from './quirks.ts';

it('turns reasoning off beside tools for GPT-5.4 and all later versions', () => {
  const later = ['gpt-5.4', 'gpt-5.10-sol', 'gpt-6-sol', 'GPT-6.1-terra', 'gpt-7', 'gpt-10'];
  const others = ['gpt-35-turbo', 'gpt-4.5', 'gpt-4o', 'gpt-41', 'gpt-5-mini', 'gpt-5.3', 'gpt-oss-120b', 'gpt-7b'];
  expect([...later, ...others].filter((model) => quirksOf('openai', '', model).effortWithTools)).toEqual(later);
});

it.each([
  [undefined, '/anthropic/v1'],
  ['https://bedrock-runtime.eu-west-1.amazonaws.com/anthropic', '/anthropic/v1'],
  ['https://bedrock-runtime.eu-west-1.amazonaws.com/anthropic/v1/messages', '/anthropic/v1'],
  ['https://bedrock-mantle.us-east-1.api.aws/v1', '/anthropic/v1'],
  ['https://relay.example/v1', '/v1'],
])("finds Anthropic's format of Bedrock at %s under %s", (baseURL, expected) => {
  const { hostname, pathname } = baseUrlOf({ providerType: 'bedrock', baseURL });
  const { anthropicPath } = quirksOf('bedrock', hostname);
  expect(anthropicPath && pathname.replace(...anthropicPath)).toBe(expected);
});
