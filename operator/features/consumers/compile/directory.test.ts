import { expect, it } from 'vitest';
import { compileCommand } from '#operator/commands/compile.ts';
import { readDocument } from '#operator/resources/documents.ts';
import { kinds } from '#operator/startup/extensions.ts';
import { createCompiler } from '#test/support/extensions.ts';
import { consumer, keyOf } from '#test/support/fixtures/consumers.ts';
import { manifest, object, pipeline } from '#test/support/fixtures/manifests.ts';
import { runCommand } from '#test/support/gateway/run-command.ts';
import { maxConsumers } from './directory.ts';

const api = pipeline('api', [{ name: 'auth', kind: 'ConsumerAuth' }]);

it.each([
  ['[NoConsumers]', object('Plan', 'a', {})],
  ['of another program (Consumer)', { ...consumer('a'), apiVersion: 'jetstream.nats.io/v1beta2' }],
  ['[InvalidName]', consumer('a'.repeat(64))],
  ['64 hexadecimal digits', consumer('a', { keys: [{ sha256: 'canary' }] })],
  ['keys[0]', consumer('a', { keys: ['canary'] })],
  ['2030-12-31', consumer('a', { keys: [keyOf('a', { expires: '2030-02-30' })] })],
  ['`expires`', consumer('a', { keys: [keyOf('a', { expire: '2020-01-01' })] })],
  ['`plan`', consumer('a', { plans: 'free' })],
  ['`requestsPerDay`', object('Plan', 'a', { quota: { requestPerDay: 1 } })],
])('admits nobody, and says %s', async (message, configured) => {
  const { out, err } = await runCommand(compileCommand, ['-'], manifest(api, configured));
  expect(err).toContain(message);
  expect(out).not.toContain('digest');
  expect(err).not.toContain('canary');
});

const upserts = (documents: readonly object[]) =>
  documents
    .flatMap((one) => readDocument(one, 'a.yaml:1', kinds).objects)
    .map((raw) => ({ type: 'upsert' as const, object: raw }));

it('limits each namespace by itself, and compiles little for one edit among thousands', () => {
  const steps: string[] = [];
  const compiler = createCompiler({ portMode: 'files', trace: (step) => steps.push(step) });
  const many = Array.from({ length: maxConsumers }, (_, n) => consumer(`c${n}`));
  compiler.update(
    upserts([api, ...many, consumer('z'), { ...consumer('z'), metadata: { name: 'z', namespace: 'other' } }]),
  );
  expect([...compiler.diagnostics()].filter(([key]) => key.startsWith('Consumer'))).toMatchObject([
    ['Consumer/default/z', [{ code: 'TooManyConsumers' }]],
  ]);
  steps.length = 0;
  const delta = compiler.update(upserts([consumer('c7', { keys: [] })]));
  expect(delta.upserts.map(({ unit, bytes }) => [unit.kind, bytes < 100_000])).toEqual([['consumers', true]]);
  expect(steps.length).toBeLessThan(10);
}, 60_000);
