import { expect, it } from 'vitest';
import { compileCommand } from '#operator/commands/compile.ts';
import { manifest } from '#test/support/fixtures/manifests.ts';
import { runCommand } from '#test/support/gateway/run-command.ts';

type Fields = Readonly<Record<string, unknown>>;

const providers = [{ name: 'a', providerType: 'openai', apiKey: 'canary', headers: { 'X-Key': 'canary' } }];
const controller = (more: Fields = {}) => ({
  kind: 'AIGatewayController',
  name: 'a',
  providers,
  consumers: [{ name: 'c', keys: ['canary'], identities: ['ada'] }],
  ...more,
});
const user = (more: Fields = {}) => ({
  kind: 'Pipeline',
  name: 'p',
  filters: [{ name: 'ai', kind: 'AIGatewayProxy', providerName: 'a', ...more }],
});
const compiled = (...objects: Fields[]) => runCommand(compileCommand, ['-'], manifest(...objects));
const foreign = [controller({ namespace: 'ai' }), user({ controller: 'ai/a' })];

it("accepts Easegress's manifest format, verifies the TLS of providers, and redacts their keys", async () => {
  const { out, err } = await compiled(controller(), user());
  expect(err).toBe('');
  expect(out).toMatch(/- ada[^]*host: api.openai.com[^]*verify: true/);
  expect(out).not.toContain('canary');
});

it.each<[string, Fields[]]>([
  ['there is no AIGatewayController in namespace default', [controller({ namespace: 'ai' }), user()]],
  ['[ControllerNotFound]', [user()]],
  ['ReferenceGrant', foreign],
  ['SemanticCache', [controller({ middlewares: [{ name: 'c', kind: 'SemanticCache' }] }), user()]],
  ['SemanticCache', [controller(), user({ middlewares: ['c'] })]],
  ['there is no provider "b"; expected one of a', [controller(), user({ providerName: 'b' })]],
  ['models[0].targets[0].provider', [controller({ models: [{ name: 'm', targets: [{ provider: 'b' }] }] }), user()]],
  [
    'default/a has errors',
    [controller({ consumers: undefined, consumer: [] }), controller({ name: 'open', consumers: undefined }), user()],
  ],
])('serves nothing with: %s', async (message, objects) => {
  const { out, err } = await compiled(...objects);
  expect(err).toContain(message);
  expect(out).not.toContain('pipeline/');
});

it("serves the other keys if a consumer's Secret is missing", async () => {
  const keys = [{ valueFrom: { secretKeyRef: { name: 's', key: 'k' } } }, 'canary'];
  const { out, err } = await compiled(controller({ consumers: [{ name: 'c', keys }] }), user());
  expect(err).toContain('Secret default/s does not exist, so this key does not work');
  expect(out).toContain('pipeline/');
});

it.each([
  ['${KEY}', false],
  [{ valueFrom: { secretKeyRef: { name: 's', key: 'k' } } }, false],
  ['x${KEY}', true],
])("judges the consumer's key %j, which has a placeholder, as usable: %s", async (key, isServed) => {
  const secret = { apiVersion: 'v1', kind: 'Secret', metadata: { name: 's' }, stringData: { k: '${KEY}\n' } };
  const { out } = await compiled(controller({ consumers: [{ name: 'c', keys: [key] }] }), secret, user());
  expect(out.includes('pipeline/')).toBe(isServed);
});

it('warns of a key that two consumers have, without showing it', async () => {
  const secret = { apiVersion: 'v1', kind: 'Secret', metadata: { name: 's' }, stringData: { k: 'canary\r\n' } };
  const consumers = [
    { name: 'c', keys: ['canary', 'canary'] },
    { name: 'd', keys: ['own', { valueFrom: { secretKeyRef: { name: 's', key: 'k' } } }] },
  ];
  const { err } = await compiled(controller({ consumers }), secret, user());
  expect(err.match(/consumers\[\d\].keys\[\d\]/g)).toEqual(['consumers[1].keys[1]']);
  expect(err).toContain('ConsumerKeyShared');
  expect(err).not.toContain('canary');
});

it('does not trust the identities of another namespace', async () => {
  const group = 'easegress.megaease.com';
  const spec = {
    from: [{ group, kind: 'Pipeline', namespace: 'default' }],
    to: [{ group, kind: 'AIGatewayController' }],
  };
  const { out, err } = await compiled(...foreign, {
    apiVersion: 'gateway.networking.k8s.io/v1beta1',
    kind: 'ReferenceGrant',
    metadata: { name: 'g', namespace: 'ai' },
    spec,
  });
  expect(err).toBe('');
  expect(out).toContain('identities: []');
});
