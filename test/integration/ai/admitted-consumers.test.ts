// The limits of a Consumer whom a ConsumerAuth has admitted, at controllers that do not select Consumers.

import { afterAll, expect, it } from 'vitest';
import { question } from '#test/support/clients/ai-budgets.ts';
import { consumer } from '#test/support/fixtures/consumers.ts';
import { manifest, object, pipeline, route, server } from '#test/support/fixtures/manifests.ts';
import { startWorld } from '#test/support/gateway/world.ts';
import { reservePort } from '#test/support/ports.ts';
import { completion, json, startModelProvider } from '#test/support/servers/model-provider.ts';

const [provider, port] = await Promise.all([startModelProvider(), reservePort()]);
const controller = (name: string, more = {}) =>
  object('AIGatewayController', name, {
    providers: [{ name: 'own', providerType: 'openai', baseURL: provider.url }],
    models: ['chat', 'large'].map((model) => ({ name: model, targets: [{ provider: 'own' }] })),
    ...more,
  });
const gateway = (name: string) => ({ name: 'ai', kind: 'AIGatewayProxy', controller: name });
const auth = { name: 'auth', kind: 'ConsumerAuth', keyFrom: [{ header: 'X-Key' }] };
const controllers = ['open', 'listing'];
const objects = manifest(
  controller('open'),
  controller('listing', { consumers: [{ name: 'team', keys: ['team'] }] }),
  ...controllers.flatMap((name) => [
    pipeline(name, [auth, gateway(name)]),
    consumer(`${name}-budget`, { budget: { tokensPerMonth: 40 } }),
  ]),
  consumer('narrow', { models: ['chat'] }),
  consumer('free'),
  pipeline('anonymous', [gateway('open')]),
  server(
    'web',
    port,
    [...controllers, 'anonymous'].map((name) => route(`/${name}`, name)),
  ),
);
const world = await startWorld({ manifests: { 'ai.yaml': objects }, threads: 0 });
afterAll(async () => {
  provider[Symbol.dispose]();
  await world[Symbol.asyncDispose]();
});

/** A call uses 42 tokens. */
async function statusOf(path: string, name: string, model = 'chat'): Promise<number> {
  provider.scripts.splice(0, Infinity, json(completion()));
  const response = await fetch(`http://127.0.0.1:${port}/${path}/chat/completions`, {
    method: 'POST',
    headers: { 'X-Key': `key-of-${name}`, 'X-Api-Key': 'team' },
    body: JSON.stringify({ ...question, model }),
  });
  await response.text();
  return response.status;
}

it.each(controllers)("the controller %s applies a Consumer's budget and models", async (path) => {
  expect([await statusOf(path, `${path}-budget`), await statusOf(path, `${path}-budget`)]).toEqual([200, 429]);
  expect([await statusOf(path, 'narrow'), await statusOf(path, 'narrow', 'large')]).toEqual([200, 403]);
});

it.each([...controllers, 'anonymous'])('/%s does not limit a caller without limits', async (path) => {
  expect([await statusOf(path, 'free', 'large'), await statusOf(path, 'free', 'large')]).toEqual([200, 200]);
});
