// The runner as the chart installs it: from the image, with its own ServiceAccount, in a tenant's namespace.

import { join } from 'node:path';
import { afterAll, beforeAll, expect, inject, it } from 'vitest';
import { askAt, command, kubectl, proxyAddress, TestSpace, untilReplaced } from '#test/support/kubernetes/cluster.ts';
import { until } from '#test/support/until.ts';

const chart = join(import.meta.dirname, '../../../charts/easegress');
const host = 'functions.test';
let space: TestSpace;
let address = '';

function allow(namespaces: readonly string[]): Promise<string> {
  const flags = ['--namespace', inject('cluster').namespace, '--reuse-values', '--wait', '--timeout', '110s'];
  return command('helm', [
    'upgrade',
    'easegress',
    chart,
    ...flags,
    '--set-json',
    `functions.namespaces=${JSON.stringify(namespaces)}`,
  ]);
}

async function deploy(name: string, inline: string, more: object = {}): Promise<void> {
  const spec = { runtime: 'inline', source: { inline }, route: { hosts: [host], path: `/${name}` }, ...more };
  await space.apply([
    { apiVersion: 'easegress.megaease.com/v1alpha1', kind: 'FunctionSpec', metadata: { name }, spec },
  ]);
  try {
    await space.kubectl('wait', '--for=condition=Ready', `function/${name}`, '--timeout=40s');
  } catch (error) {
    const reported = await Promise.all([
      space.kubectl('get', `function/${name}`, '-o', 'jsonpath={.status}'),
      space.kubectl('logs', 'deployment/easegress-runner'),
      kubectl('logs', '-l', 'app.kubernetes.io/component=operator', '--tail=25'),
    ]);
    throw new Error(`${name} is not ready:\n${reported.join('\n')}`, { cause: error });
  }
}

beforeAll(async () => {
  space = await TestSpace.create();
  await allow([space.name]);
  address = await proxyAddress();
});
afterAll(() => allow([]));

it('runs TypeScript with the value of a Secret, and without the token or environment of its runner', async () => {
  await space.kubectl('create', 'secret', 'generic', 'own', '--from-literal=word=canary');
  const code = `export default (): Response => Response.json({
    env: { ...process.env },
    token: process.permission.has('fs.read', '/var/run/easegress/token'),
  })`;
  await deploy('facts', code, { env: [{ name: 'WORD', valueFrom: { secretKeyRef: { name: 'own', key: 'word' } } }] });
  expect(JSON.parse((await askAt(address, host, '/facts')).body)).toEqual({ env: { WORD: 'canary' }, token: false });
});

it('loses no call while the runner is replaced', async () => {
  await deploy('slow', "export default () => new Promise((done) => setTimeout(done, 200, new Response('ok')))");
  const answers: string[] = [];
  const stop = new AbortController();
  const clients = Array.from({ length: 4 }, async () => {
    while (!stop.signal.aborted) {
      answers.push(await askAt(address, host, '/slow').then(({ status, body }) => `${status} ${body}`, String));
    }
  });
  try {
    await until('calls are answered', () => answers.length > 0);
    await untilReplaced(space.name, 'app.kubernetes.io/component=runner', async () => {
      await space.kubectl('rollout', 'restart', 'deployment/easegress-runner');
      await space.kubectl('rollout', 'status', 'deployment/easegress-runner', '--timeout=90s');
    });
  } finally {
    stop.abort();
    await Promise.all(clients);
  }
  expect(answers.filter((answer) => answer !== '200 ok')).toEqual([]);
  expect(answers.length).toBeGreaterThan(20);
});
