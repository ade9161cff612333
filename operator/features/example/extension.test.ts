import { expect, it } from 'vitest';
import { extensions } from '#operator/startup/extensions.ts';
import { ask, get } from '#test/support/clients/answers.ts';
import { manifest } from '#test/support/fixtures/manifests.ts';
import { reservePort } from '#test/support/ports.ts';
import { startWorld } from '#test/support/gateway/world.ts';
import { websites } from './extension.ts';

const website = (name: string, pipeline: string): string =>
  manifest({
    apiVersion: 'easegress.megaease.com/v1alpha1',
    kind: 'Website',
    metadata: { name },
    spec: { host: 'shop.test', pipeline },
  });
const hello = manifest({
  kind: 'Pipeline',
  name: 'hello',
  filters: [{ name: 'mock', kind: 'Mock', rules: [{ match: {}, code: 200, body: 'hello' }] }],
});

it('adds a kind with routes and conditions, without a change to the core', async () => {
  const port = await reservePort();
  await using world = await startWorld({
    manifests: { 'shop.yaml': website('shop', 'hello') },
    extensions: [websites, ...extensions],
    operatorFlags: { 'ingress-ports': `${port},${await reservePort()}` },
  });
  const statusOf = (name: string) => world.control.statuses.all.get(`Website/default/${name}`);
  const conditions = () => statusOf('shop')?.conditions.map(({ type, status }) => `${type} ${status}`);
  expect((await ask(port, get('/', 'shop.test'))).status).toBe(503);
  expect(conditions()).toContain('ResolvedRefs False');

  await world.write('hello.yaml', hello);
  expect(await ask(port, get('/any', 'shop.test'))).toMatchObject({ status: 200, body: 'hello' });
  await expect.poll(conditions).toEqual(['Accepted True', 'ResolvedRefs True', 'Programmed True']);

  await world.write('twin.yaml', website('twin', 'hello'));
  expect(statusOf('twin')?.diagnostics.map(({ code }) => code)).toEqual(['PathConflict']);
});
