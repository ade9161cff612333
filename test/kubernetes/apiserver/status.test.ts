// What an operator writes on the objects of a real API server (conditions, addresses and Events), and when it writes
// nothing.

import { describe, expect, it } from 'vitest';
import { Gateway } from '#test/support/kubernetes/cluster-gateway.ts';
import { debugPage, type Member } from '#test/support/gateway/fleet.ts';
import { applyEndpoints, applyIngress, applyService } from '#test/support/fixtures/shop.ts';
import {
  addressesOf,
  conditionOf,
  eventsIn,
  operatorWrites,
  programmed,
  queueOf,
  statusManagers,
  writeStatus,
} from '#test/support/kubernetes/written-status.ts';
import { until } from '#test/support/until.ts';

const address = '203.0.113.7';
const publish = ['--publish-status-address', address];
/** These tests send no requests, so no Pod has this address. */
const podAddress = '10.77.255.1';

async function shopIn({ namespace }: Gateway): Promise<void> {
  await applyService(namespace);
  await applyEndpoints(namespace, [podAddress]);
}

interface SessionRow {
  readonly version: string;
  readonly wanted: string;
}

async function inStep(operator: Member): Promise<boolean> {
  const rows = await debugPage<SessionRow[]>(operator, 'sessions');
  return rows.length > 0 && rows.every(({ version, wanted }) => version === wanted);
}

/** One HTTPServer `web` and its Pipeline, which a proxy runs. */
async function serving(gateway: Gateway): Promise<Member> {
  await gateway.serve('one');
  await gateway.listen();
  const operator = await gateway.fleet.startOperator();
  await gateway.fleet.startProxy(1);
  const server = () => programmed(gateway.namespace, 'HTTPServer', 'web');
  await until('it is programmed', async () => (await server()) === 'True, 1');
  return operator;
}

interface ClassesStatus {
  readonly classes?: readonly {
    readonly className: string;
    readonly conditions: readonly { readonly status: string }[];
  }[];
}

/** Whether everything that was marked has been processed, and no write is queued. */
async function quiet(operator: Member): Promise<boolean> {
  return (await inStep(operator)) && (await queueOf(operator)) === 0;
}

describe('conditions on an API server', () => {
  it('an applied HTTPServer becomes Programmed for its generation, its Pipeline with it', async () => {
    await using gateway = await Gateway.create();
    const { namespace } = gateway;
    await serving(gateway);
    await until('so is the pipeline', async () => (await programmed(namespace, 'Pipeline', 'hello')) === 'True, 1');
    const first = conditionOf(await namespace.get('HTTPServer', 'web'), 'Programmed');
    expect(first).toMatchObject({ reason: 'Programmed', message: '' });
    expect(Math.abs(Date.parse(first?.lastTransitionTime ?? '') - Date.now())).toBeLessThan(60_000);

    await gateway.serve('two');
    await until('the edit is', async () => (await programmed(namespace, 'Pipeline', 'hello')) === 'True, 2');
    expect(conditionOf(await namespace.get('Pipeline', 'hello'), 'Programmed')?.reason).toBe('Programmed');
    expect(await programmed(namespace, 'HTTPServer', 'web')).toBe('True, 1');
  });

  it('report that there is no proxy and what is wrong, and leave an HTTPServer of another class alone', async () => {
    await using gateway = await Gateway.create();
    const { namespace } = gateway;
    await gateway.serve('one');
    await gateway.listen();
    const rules = [{ paths: [{ pathPrefix: '/', backend: 'hello' }] }];
    await namespace.put('HTTPServer', 'other', { className: 'other', port: gateway.port, rules });
    await writeStatus(namespace, 'HTTPServer', 'other', { observedGeneration: 1 });
    await namespace.put('Pipeline', 'broken', { filters: [{ name: 'mock', kind: 'Mokc' }] });
    const operator = await gateway.fleet.startOperator();
    await until('it is said', async () => (await programmed(namespace, 'HTTPServer', 'web')) === 'False NoProxy, 1');
    const broken = async () => conditionOf(await namespace.get('Pipeline', 'broken'), 'Accepted');
    await until('that of the other too', async () => (await broken())?.reason === 'UnknownFilterKind');
    expect((await broken())?.message).toMatch(/^spec\.filters\[0\]\.kind: .*Mock/);

    await gateway.fleet.startProxy(1);
    await until('a proxy is there', async () => (await programmed(namespace, 'HTTPServer', 'web')) === 'True, 1');
    await until('nothing is left to write', () => quiet(operator));
    expect((await namespace.get('HTTPServer', 'other'))['status']).toEqual({ observedGeneration: 1 });
  });

  it('are removed from an HTTPServer that moves to another class', async () => {
    await using gateway = await Gateway.create();
    const { namespace } = gateway;
    const operator = await serving(gateway);
    const writes = async () => (await operatorWrites(namespace)).filter(({ objectRef }) => objectRef.name === 'web');
    // A proxy that starts slowly causes a write of NoProxy first.
    await until('nothing is left to write', () => quiet(operator));
    const before = (await writes()).length;
    const rules = [{ paths: [{ pathPrefix: '/', backend: 'hello' }] }];
    await namespace.put('HTTPServer', 'web', { className: 'other', port: gateway.port, rules });
    await until('they are gone', async () => (await programmed(namespace, 'HTTPServer', 'web')) === 'nothing');
    // The other class has no operator, so the default observedGeneration stays in place.
    await writeStatus(namespace, 'HTTPServer', 'web', { conditions: [] });
    await expect.poll(async () => (await namespace.get('HTTPServer', 'web'))['status']).toEqual({ conditions: [] });
    await until('nothing is left to write', () => quiet(operator));
    expect(await writes()).toHaveLength(before + 2);
    // No route refers to the Pipeline any more, but within one generation only a rejection makes the condition false.
    expect(await programmed(namespace, 'Pipeline', 'hello')).toBe('True, 1');
  });

  it('coexist for two classes that use one Pipeline', async () => {
    await using first = await Gateway.create();
    const { namespace } = first;
    await using second = await Gateway.create({ flags: ['--namespace', namespace.name, '--class-name', 'second'] });
    await first.serve('one');
    await first.listen();
    const rules = [{ paths: [{ pathPrefix: '/', backend: 'hello' }] }];
    const { port } = second;
    await namespace.put('HTTPServer', 'web-2', { className: 'second', address: '127.0.0.1', port, rules });
    const operators = [await first.fleet.startOperator(), await second.fleet.startOperator()];
    await first.fleet.startProxy(1);
    await second.fleet.startProxy(1);
    const programmedBy = async () => {
      const { classes = [] } = ((await namespace.get('Pipeline', 'hello'))['status'] ?? {}) as ClassesStatus;
      const programmed = classes.filter(({ conditions }) => conditions.every(({ status }) => status === 'True'));
      return programmed.map(({ className }) => className).toSorted();
    };
    await until('both have written', async () => (await programmedBy()).join(' ') === 'easegress second');
    await until('the servers are', async () => (await programmed(namespace, 'HTTPServer', 'web-2')) === 'True, 1');
    for (const operator of operators) await until('nothing is left to write', () => quiet(operator));
    expect(await programmedBy()).toEqual(['easegress', 'second']);
    expect(await statusManagers(namespace, 'Pipeline', 'hello')).toEqual(['easegress/easegress', 'easegress/second']);
    expect(await statusManagers(namespace, 'HTTPServer', 'web')).toEqual(['easegress/easegress']);
    expect(await statusManagers(namespace, 'HTTPServer', 'web-2')).toEqual(['easegress/second']);
  });

  it('replace those of a release that is gone', async () => {
    await using gateway = await Gateway.create();
    const { namespace } = gateway;
    await gateway.serve('one');
    const about = { observedGeneration: 1, message: '', lastTransitionTime: '2026-01-01T00:00:00Z' };
    const conditions = [{ type: 'Programmed', status: 'False', reason: 'NoProxy', ...about }];
    await writeStatus(namespace, 'Pipeline', 'hello', { classes: [{ className: 'a', conditions }], conditions });
    await serving(gateway);
    await until('ours are there', async () => (await programmed(namespace, 'Pipeline', 'hello')) === 'True, 1');
  });

  it('are restored when they are overwritten', async () => {
    await using gateway = await Gateway.create();
    const { namespace } = gateway;
    await serving(gateway);
    const server = () => programmed(namespace, 'HTTPServer', 'web');
    await writeStatus(namespace, 'HTTPServer', 'web', { conditions: [] });
    await until('it is again', async () => (await server()) === 'True, 1');
  });
});

describe('the address of an Ingress on an API server', () => {
  it('appears when every proxy has acknowledged the routes, and not before', async () => {
    await using gateway = await Gateway.create({ flags: publish });
    const { namespace } = gateway;
    await shopIn(gateway);
    const operator = await gateway.fleet.startOperator();
    const proxy = await gateway.fleet.startProxy(1);
    await until('the proxy is in step', () => inStep(operator));
    proxy.child.kill('SIGSTOP');
    await applyIngress(namespace);
    await until('the proxy is behind', async () => !(await inStep(operator)));
    await until('the operator has looked', async () => (await queueOf(operator)) === 0);
    expect(await addressesOf(namespace, 'shop')).toBe('');
    proxy.child.kill('SIGCONT');
    await until('the address is there', async () => (await addressesOf(namespace, 'shop')) === address);
    expect(await operatorWrites(namespace)).toHaveLength(1);
  });

  it('appears with the first endpoints of a backend that had none', async () => {
    await using gateway = await Gateway.create({ flags: publish });
    const { namespace } = gateway;
    await applyService(namespace);
    const operator = await gateway.fleet.startOperator();
    await gateway.fleet.startProxy(1);
    await applyIngress(namespace);
    await until('the routes are there', async () => (await queueOf(operator)) === 1 && (await inStep(operator)));
    expect(await addressesOf(namespace, 'shop')).toBe('');
    await applyEndpoints(namespace, [podAddress]);
    // Less than the ten seconds after which the address would appear anyway.
    await until('the address is there', async () => (await addressesOf(namespace, 'shop')) === address, 5);
  });

  it(
    'is not touched by a thousand changes of endpoints, and neither is any condition',
    { timeout: 120_000 },
    async () => {
      await using gateway = await Gateway.create({ flags: publish });
      const { namespace } = gateway;
      await shopIn(gateway);
      await gateway.serve('one');
      await gateway.listen();
      await applyIngress(namespace);
      const operator = await gateway.fleet.startOperator();
      await gateway.fleet.startProxy(1);
      await until('the address is there', async () => (await addressesOf(namespace, 'shop')) === address);
      await until('nothing is left to write', () => quiet(operator));
      const before = await operatorWrites(namespace);
      for (let i = 0; i < 1000; i++) await applyEndpoints(namespace, [`10.77.254.${i % 250}`, podAddress]);
      await applyEndpoints(namespace, ['10.77.254.251']);
      const last = async () =>
        (await debugPage<object[]>(operator, 'units')).some((unit) => holds(unit, '10.77.254.251'));
      await until('the last of them is compiled', last);
      await until('nothing is left to write', () => quiet(operator));
      expect(await operatorWrites(namespace)).toEqual(before);
    },
  );

  it('is removed with the class, and what another controller has written is left alone', async () => {
    await using gateway = await Gateway.create({ flags: publish });
    const { namespace } = gateway;
    await shopIn(gateway);
    await applyIngress(namespace);
    await applyIngress(namespace, { name: 'theirs', className: 'other' });
    await writeStatus(namespace, 'Ingress', 'theirs', { loadBalancer: { ingress: [{ ip: '198.51.100.1' }] } });
    const operator = await gateway.fleet.startOperator();
    await gateway.fleet.startProxy(1);
    await until('the address is there', async () => (await addressesOf(namespace, 'shop')) === address);
    await applyIngress(namespace, { className: 'other' });
    await until('it is gone', async () => (await addressesOf(namespace, 'shop')) === '');
    // The Ingress becomes ours again. Then the other controller takes it over before we see the next change of class.
    await applyIngress(namespace);
    await until('it is back', async () => (await addressesOf(namespace, 'shop')) === address);
    operator.child.kill('SIGSTOP');
    await applyIngress(namespace, { className: 'other' });
    await writeStatus(namespace, 'Ingress', 'shop', { loadBalancer: { ingress: [{ ip: '198.51.100.1' }] } });
    operator.child.kill('SIGCONT');
    await until('the change is compiled', async () =>
      (await debugPage<object[]>(operator, 'units')).every((unit) => !holds(unit, 'shop.test')),
    );
    await until('nothing is left to write', () => quiet(operator));
    expect(await addressesOf(namespace, 'shop')).toBe('198.51.100.1');
    expect(await addressesOf(namespace, 'theirs')).toBe('198.51.100.1');
    const writes = (await operatorWrites(namespace)).filter(({ objectRef }) => objectRef.name === 'theirs');
    expect(writes).toEqual([]);
  });

  it('is the address of the Service, and follows when that changes', async () => {
    await using gateway = await Gateway.create({ flags: [] });
    const { namespace } = gateway;
    await using published = await Gateway.create({ flags: ['--publish-service', `${namespace.name}/edge`] });
    await namespace.apply({
      apiVersion: 'v1',
      kind: 'Service',
      metadata: { name: 'edge' },
      spec: { type: 'LoadBalancer', ports: [{ port: 80 }] },
    });
    const give = (...points: readonly object[]) =>
      writeStatus(namespace, 'Service', 'edge', { loadBalancer: { ingress: points } });
    await shopIn(published);
    await applyIngress(published.namespace);
    await published.fleet.startOperator();
    await published.fleet.startProxy(1);
    await give({ ip: '203.0.113.9' }, { hostname: 'lb.example.org' });
    const there = () => addressesOf(published.namespace, 'shop');
    await until('it has both', async () => (await there()) === '203.0.113.9 lb.example.org');
    await give({ ip: '203.0.113.10' });
    await until('it has the new one', async () => (await there()) === '203.0.113.10');
    await give();
    await give({ ip: '203.0.113.11' });
    await until('it has the newest', async () => (await there()) === '203.0.113.11');
    const said = (await eventsIn(published.namespace)).map(
      ({ reason, note, regarding }) => `${regarding.name} ${reason} ${note}`,
    );
    expect(said, said.join()).toEqual([]);
    expect(await operatorWrites(published.namespace)).toHaveLength(3);
  });
});

describe('Events on an API server', () => {
  it('report each problem of an Ingress once, even after the operator is restarted', async () => {
    await using gateway = await Gateway.create();
    const { namespace } = gateway;
    await shopIn(gateway);
    const foreign = { 'higress.io/proxy-body-size': '1m' };
    const guarded = { 'higress.io/auth-url': 'http://auth.test/' };
    await applyIngress(namespace, { annotations: foreign });
    await applyIngress(namespace, { name: 'guarded', annotations: guarded });
    await applyIngress(namespace, { name: 'theirs', className: 'other', annotations: foreign });
    const first = await gateway.fleet.startOperator();
    const reported = async () =>
      (await eventsIn(namespace)).map(({ reason, regarding }) => `${regarding.name} ${reason}`).toSorted();
    const expected = ['guarded ForeignProtection', 'shop ForeignAnnotation'];
    await until('they are told', async () => (await reported()).length === 2);
    expect(await reported()).toEqual(expected);
    const verdict = (await eventsIn(namespace)).find(({ reason }) => reason === 'ForeignProtection')?.note;
    expect(verdict).toContain('auth-url restricts access under another controller, but not here');

    await gateway.fleet.stop(first);
    const second = await gateway.fleet.startOperator();
    await until('it has asked', async () => (await queueOf(second)) === 0);
    expect(await reported()).toEqual(expected);
  });
});

function holds(unit: object, text: string): boolean {
  return JSON.stringify(unit).includes(text);
}
