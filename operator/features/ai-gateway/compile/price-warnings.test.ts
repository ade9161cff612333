// What `validate` says about budgets that would not work as they are written.

import { describe, expect, it } from 'vitest';
import type { Diagnostic } from '#proxy/common/contract/diagnostics.ts';
import type { Mapping } from '#proxy/common/primitives/mapping.ts';
import { consumer } from '#test/support/fixtures/consumers.ts';
import { manifest, object, pipeline } from '#test/support/fixtures/manifests.ts';
import { runCommand } from '#test/support/gateway/run-command.ts';
import { validate } from '#operator/commands/validate.ts';

const providers = [
  { name: 'own', providerType: 'ollama' },
  { name: 'hosted', providerType: 'openai' },
  { name: 'unlisted', providerType: 'openai', baseURL: 'https://llm.example/v1' },
];
const price = { input: 0, output: 0 };
const budget = { usdPerMonth: 5 };
const model = (name: string, provider: string, more = {}) => ({ name, targets: [{ provider, ...more }] });
const controller = (fields = {}, name = 'models') =>
  object('AIGatewayController', name, { providers, models: [model('chat', 'own', { price })], ...fields });
const gateway = { name: 'ai', kind: 'AIGatewayProxy', controller: 'models' };

async function pathsOf(wanted: string, objects: Mapping[]): Promise<string[]> {
  const { out } = await runCommand(validate, ['-f', '-', '-o', 'json'], manifest(...objects));
  const { findings } = JSON.parse(out) as { findings: Diagnostic[] };
  expect(findings.filter(({ severity }) => severity === 'error')).toEqual([]);
  return findings.flatMap(({ code, path, severity }) =>
    code !== wanted ? [] : severity === 'info' ? `note ${path}` : path,
  );
}

describe('a missing price', () => {
  const first = 'spec.models[0].targets[0]';
  const own = model('chat', 'own');

  it.each<[string, Mapping[], Mapping, string[]]>([
    ["one's own server", [own], {}, [first]],
    ['a model that is newer than the list', [model('chat', 'hosted', { model: 'gpt-99' })], {}, [first]],
    ['a fallback', [{ ...model('gpt-5-mini', 'hosted'), fallback: own.targets }], {}, ['spec.models[0].fallback[0]']],
    ['a pattern at a provider without list prices', [model('a*', 'unlisted')], { models: ['ab*'] }, [first]],
    ['an allowed name under a pattern', [model('gpt-*', 'hosted')], { models: ['gpt-99'] }, [first]],
    ['a pattern at a provider with list prices', [model('gpt-*', 'hosted')], {}, [`note ${first}`]],
    ['a price of zero', [model('chat', 'own', { price })], {}, []],
    ['a budget of tokens', [own], { budget: { tokensPerDay: 5 } }, []],
    ['a model that is not allowed', [own], { models: ['gpt-*'] }, []],
    [
      'a pattern behind a longer one',
      [model('*', 'own'), model('gpt-*', 'hosted')],
      { models: ['gpt-5*'] },
      ['note spec.models[1].targets[0]'],
    ],
  ])('is judged for %s', async (_, models, fields, expected) => {
    const listed = controller({ models, consumers: [{ name: 'shop', budget, ...fields }] });
    const selected = [controller({ models, consumerSelector: {} }), consumer('shop', { budget, ...fields })];
    for (const objects of [[listed], selected]) expect(await pathsOf('ModelNotPriced', objects)).toEqual(expected);
  });

  it.each([undefined, { matchLabels: { ai: 'yes' } }])(
    'does not matter to a Consumer outside of %j',
    async (consumerSelector) => {
      const objects = [controller({ models: [own], consumerSelector }), consumer('shop', { budget })];
      expect(await pathsOf('ModelNotPriced', objects)).toEqual([]);
    },
  );

  it.each([
    ['own', ['spec.filters[0].providerName']],
    ['hosted', ['note spec.filters[0].providerName']],
  ])('is judged for `providerName: %s`', async (providerName, expected) => {
    const objects = [
      controller({ consumers: [{ name: 'shop', budget }] }),
      pipeline('ai', [{ ...gateway, providerName }]),
    ];
    expect(await pathsOf('ModelNotPriced', objects)).toEqual(expected);
  });
});
