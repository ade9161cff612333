// What others write under the `status` of our objects is left alone. Also checks that the API server accepts our
// Events.

import { describe, expect, it } from 'vitest';
import { ProxyEvents, seriesMs } from '#operator/control/status/writing/proxy-events.ts';
import { WriteQueue } from '#operator/kubernetes/writes/write-queue.ts';
import { Gateway } from '#test/support/kubernetes/cluster-gateway.ts';
import { FakeClock } from '#test/support/harness/fake-clock.ts';
import { TestNamespace } from '#test/support/kubernetes/test-namespace.ts';
import {
  conditionOf,
  conditionsOf,
  eventsIn,
  operatorWrites,
  programmed,
  queueOf,
  statusManagers,
  type WrittenCondition,
} from '#test/support/kubernetes/written-status.ts';
import { until } from '#test/support/until.ts';

/** Uses server-side apply, as an auditing controller would. */
async function applyStatus(namespace: TestNamespace, kind: string, name: string, status: object): Promise<void> {
  const { apiVersion } = await namespace.get(kind, name);
  await namespace.client.request({
    method: 'PATCH',
    path: `${namespace.path(kind, name)}/status`,
    query: { fieldManager: 'somebody-else' },
    contentType: 'application/apply-patch+yaml',
    body: { apiVersion, kind, metadata: { name, namespace: namespace.name }, status },
  });
}

/** For each class, the generation for which the Pipeline `hello` is programmed. */
async function classesOf(namespace: TestNamespace): Promise<readonly string[]> {
  const { classes } = (await namespace.get('Pipeline', 'hello'))['status'] as {
    classes: { className: string; conditions: WrittenCondition[] }[];
  };
  const generation = (conditions: readonly WrittenCondition[]): number =>
    conditions.find(({ type, status }) => type === 'Programmed' && status === 'True')?.observedGeneration ?? 0;
  return classes.map(({ className, conditions }) => `${className} ${generation(conditions)}`).toSorted();
}

const audited = {
  type: 'Audited',
  status: 'True',
  reason: 'LooksFine',
  message: '',
  lastTransitionTime: '2026-01-01T00:00:00Z',
};

describe('what others write under the status of our objects', () => {
  it('stays when our status is written, changed and withdrawn', async () => {
    await using gateway = await Gateway.create();
    const { namespace } = gateway;
    await gateway.serve('one');
    await gateway.listen();
    await applyStatus(namespace, 'HTTPServer', 'web', { conditions: [audited] });
    await applyStatus(namespace, 'Pipeline', 'hello', { classes: [{ className: 'other', conditions: [audited] }] });
    const operator = await gateway.fleet.startOperator();
    await gateway.fleet.startProxy(1);
    await until('it is programmed', async () => (await programmed(namespace, 'HTTPServer', 'web')) === 'True, 1');
    await until('nothing is left to write', async () => (await queueOf(operator)) === 0);
    const types = async () => conditionsOf(await namespace.get('HTTPServer', 'web')).map(({ type }) => type);
    expect((await types()).toSorted()).toEqual(['Accepted', 'Audited', 'Programmed', 'ResolvedRefs']);
    expect(await classesOf(namespace)).toEqual(['easegress 1', 'other 0']);
    expect(await statusManagers(namespace, 'HTTPServer', 'web')).toEqual(['easegress/easegress', 'somebody-else']);

    // A change to one of their conditions causes no write of ours.
    const before = (await operatorWrites(namespace)).filter(({ requestURI }) => !requestURI.includes('somebody-else'));
    await applyStatus(namespace, 'HTTPServer', 'web', { conditions: [{ ...audited, status: 'False' }] });
    await gateway.serve('two');
    await until('the edit is', async () => (await classesOf(namespace))[0] === 'easegress 2');
    await until('nothing is left to write', async () => (await queueOf(operator)) === 0);
    const server = await namespace.get('HTTPServer', 'web');
    expect(conditionOf(server, 'Audited')?.status).toBe('False');
    const after = (await operatorWrites(namespace)).filter(({ requestURI }) => !requestURI.includes('somebody-else'));
    expect(after.slice(before.length).map(({ objectRef }) => objectRef.resource)).toEqual(['pipelines']);

    const rules = [{ paths: [{ pathPrefix: '/', backend: 'hello' }] }];
    await namespace.put('HTTPServer', 'web', { className: 'other', port: gateway.port, rules });
    await until('ours are taken back', async () => (await types()).join() === 'Audited');
  });

  it('an object that is recreated while its status is being written gets its own status', async () => {
    await using gateway = await Gateway.create();
    const { namespace } = gateway;
    await gateway.serve('one');
    await gateway.listen();
    const operator = await gateway.fleet.startOperator();
    await gateway.fleet.startProxy(1);
    await until('it is programmed', async () => (await programmed(namespace, 'HTTPServer', 'web')) === 'True, 1');
    for (let i = 0; i < 20; i++) {
      await namespace.remove('HTTPServer', 'web');
      await gateway.listen();
    }
    await until('the last one is', async () => (await programmed(namespace, 'HTTPServer', 'web')) === 'True, 1');
    await namespace.remove('HTTPServer', 'web');
    await until('nothing is left to write', async () => (await queueOf(operator)) === 0);
    expect(await gateway.log('operator')).not.toContain('has no status for this kind');
  });
});

describe('an Event about a proxy that hangs repeatedly', () => {
  it('is accepted by the API server when it is created, counted, and created as a series', async () => {
    using namespace = await TestNamespace.create();
    const clock = new FakeClock();
    const failures: unknown[] = [];
    const queue = new WriteQueue({
      mayWrite: () => true,
      attempt: (key) => events.attempt(key),
      failed: (_key, error) => void failures.push(error),
      givesWay: () => false,
      clock,
      random: () => 1,
    });
    const begun = Date.now();
    const events = new ProxyEvents({
      client: namespace.client,
      instance: 'operator-1',
      clock,
      wallClock: () => begun + clock.now(),
      mark: (key) => queue.mark(key),
    });
    const hang = (...sessions: readonly string[]): void => {
      const none = { holds: () => false, applied: () => undefined, rejected: new Map<string, never>() };
      events.look({
        sessions: sessions.map((text) => {
          const [name = '', id = ''] = text.split(' ');
          const pod = { namespace: namespace.name, name, uid: `uid-of-${name}` };
          return { id, proxy: name, pod, quarantined: true, ...none };
        }),
      });
    };
    const reported = async () =>
      (await eventsIn(namespace)).map(({ regarding, series }) => `${regarding.name} ${series?.count ?? 1}`).toSorted();
    const becomes = (...wanted: string[]) =>
      until(`it is ${wanted.join()}`, async () => (await reported()).join() === wanted.join());
    hang('proxy-1 a');
    await becomes('proxy-1 1');
    for (const id of ['b', 'c', 'd']) hang(`proxy-1 ${id}`);
    await until('it is looked at', () => Promise.resolve(clock.pending === 1));
    clock.advance(seriesMs);
    await becomes('proxy-1 4');
    // Another leader takes over.
    events.begin();
    clock.advance(seriesMs);
    hang('proxy-1 e');
    await becomes('proxy-1 5');
    expect(failures).toEqual([]);
  });
});
