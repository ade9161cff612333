// The samples of functions with real Pods: an inline function in a runner, and a container that starts from zero.

import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, inject, it } from 'vitest';
import { ListWatch } from '#operator/kubernetes/watch/list-watch.ts';
import type { ApiObject } from '#operator/kubernetes/watch/watch-lines.ts';
import { systemClock } from '#proxy/common/process/clock.ts';
import { clientFor } from '#test/support/kubernetes/api-server.ts';
import { askAt, command, kubectl, proxyAddress, TestSpace, untilReplaced } from '#test/support/kubernetes/cluster.ts';
import { reportMeasurement } from '#test/support/full-run.ts';
import { until } from '#test/support/until.ts';

const root = join(import.meta.dirname, '../../..');
const sample = (name: string): Promise<string> => readFile(join(root, 'config', 'samples', 'functions', name), 'utf8');

let space: TestSpace;
let address: string;

/** Resolves when only the new operators run. */
function helm(...line: string[]): Promise<void> {
  const { namespace } = inject('cluster');
  const change = () => command('helm', [...line, '--namespace', namespace, '--wait', '--timeout', '120s']);
  return untilReplaced(namespace, 'app.kubernetes.io/component=operator', change);
}

beforeAll(async () => {
  space = await TestSpace.create();
  const values = [`functions.namespaces={${space.name}}`, 'functions.runtimes={inline,container}'];
  const chart = join(root, 'charts', 'easegress');
  await helm('upgrade', 'easegress', chart, '--reuse-values', ...values.flatMap((value) => ['--set', value]));
  address = await proxyAddress();
});

afterAll(async () => {
  await helm('rollback', 'easegress');
  await space.leave();
});

async function waitFor(name: string, what: string): Promise<void> {
  await space.kubectl('wait', `function/${name}`, `--for=${what}`, '--timeout=90s').catch(async (cause: unknown) => {
    const log = await kubectl('logs', '-l', 'app.kubernetes.io/component=operator', '--tail=15');
    const [status, pods] = [
      await space.kubectl('get', `function/${name}`, '-o', 'jsonpath={.status}'),
      await space.kubectl('get', 'pods'),
    ];
    throw new Error(`${status}\n${pods}\n${log}`, { cause });
  });
}

/** The time, by `performance.now()`, at which an object of the collection first matches. */
async function watchFor(path: string, fits: (object: ApiObject) => boolean): Promise<{ at: Promise<number> }> {
  const client = await clientFor(inject('cluster').kubeconfig);
  const [listed, seen] = [Promise.withResolvers<void>(), Promise.withResolvers<number>()];
  const watch = new ListWatch({
    client,
    path,
    metadataOnly: false,
    keep: (object) => fits(object) && seen.resolve(performance.now()),
    onChange: () => undefined,
    listed: listed.resolve,
    troubled: () => undefined,
    clock: systemClock,
    random: Math.random,
  });
  void watch.run().then(() => client[Symbol.dispose]());
  await listed.promise;
  return { at: seen.promise.finally(() => watch[Symbol.dispose]()) };
}

describe('functions in a cluster', () => {
  it('answers with inline code from a runner, and is called on schedule', async () => {
    await space.apply((await sample('cron.yaml')).replace("'30 3 * * *'", "'*/2 * * * * *'"));
    await waitFor('cleanup', 'condition=Ready');

    await space.apply(await sample('inline.yaml'));
    const applied = performance.now();
    await until('it answers', async () => (await askAt(address, 'greet.localhost')).body === 'Hello, world\n');
    const ms = Math.round(performance.now() - applied);
    console.log(`inline function: first answer ${ms} ms after kubectl apply`);
    reportMeasurement('first answer in ms', ms, 1000);
    await waitFor('greet', 'condition=Ready');
    await waitFor('greet', 'jsonpath={.status.readyReplicas}=1');
    expect(await space.kubectl('get', 'functions')).toMatch(/greet +http:\/\/greet\.localhost\/ +True/);

    const log = (): Promise<string> => space.kubectl('logs', 'deployment/easegress-runner');
    await until('cron has called', async () => /older than 30 days \d{4}-/.test(await log()));
    await space.kubectl('delete', 'function/cleanup');
  });

  it('scales a container to zero, answers 50 simultaneous requests from there, and deletes its workloads', async () => {
    const text = (await readFile(join(root, 'config/cluster-samples/container-function.yaml'), 'utf8')).replace(
      'idleTimeout: 60s',
      'idleTimeout: 3s',
    );
    await space.apply(text.replace(/image: .*/, `image: ${inject('cluster').echo}`));
    await waitFor('sleepy', 'condition=Ready');
    const own = (kinds: string) =>
      space.kubectl('get', kinds, '-l', 'easegress.megaease.com/function=sleepy', '-o', 'name');
    await until('it has no Pod', async () => (await own('pods')) === '', 90);
    await waitFor('sleepy', 'condition=Active=False');
    await waitFor('sleepy', 'condition=Ready');

    const isOwn = ({ metadata }: ApiObject): boolean => metadata.name.startsWith('sleepy-');
    const scaled = await watchFor(
      `/apis/apps/v1/namespaces/${space.name}/deployments`,
      (object) => isOwn(object) && (object['spec'] as { replicas: number }).replicas > 0,
    );
    const started = await watchFor(
      `/apis/discovery.k8s.io/v1/namespaces/${space.name}/endpointslices`,
      (object) => isOwn(object) && JSON.stringify(object['endpoints']).includes('"ready":true'),
    );
    const sent = performance.now();
    const asked = Array.from({ length: 50 }, () => askAt(address, 'sleepy.localhost'));
    await Promise.race(asked);
    const total = performance.now() - sent;
    expect((await Promise.all(asked)).map(({ status }) => status)).toEqual(asked.map(() => 200));
    const podStart = (await started.at) - (await scaled.at);
    const [totalMs, podMs, overheadMs] = [total, podStart, total - podStart].map(Math.round);
    console.log(`cold start: ${totalMs} ms, of which ${podMs} ms to start the Pod and ${overheadMs} ms overhead`);
    reportMeasurement('overhead in ms', total - podStart, 200);

    await space.apply(text.replace(/image: .*/, 'image: easegress.test/missing:1\n  imagePullPolicy: Never'));
    await waitFor('sleepy', 'jsonpath={.status.conditions[?(@.type=="Ready")].reason}=ImagePullFailed');
    expect((await askAt(address, 'sleepy.localhost')).status).toBe(200);

    await space.kubectl('delete', 'function/sleepy');
    await until('its objects are gone', async () => (await own('deployments,services,controllerrevisions')) === '');
  });
});
