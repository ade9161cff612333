// Tests a registry end to end, from manifests to the servers that get the requests, with the product's real intervals.

import { setTimeout as sleep } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { isFullRun } from '#test/support/full-run.ts';
import { manifest, object, pipeline, route, server as httpServer } from '#test/support/fixtures/manifests.ts';
import { reservePort } from '#test/support/ports.ts';
import { serveLocally } from '../spans.ts';
import { startWorld } from '#test/support/gateway/world.ts';
import { soon, within } from './followed.ts';
import type { RegistryServer, TestCredentials } from './registry-server.ts';
import { startRelay } from './relay.ts';

const pollMs = 250;
const changeMs = 1000 + pollMs;
const outageMs = isFullRun ? 60_000 : 1000;

export function gatewayCases(server: () => RegistryServer): void {
  test('a pool follows it, serves through an outage, and drains', { timeout: 300_000 }, async () => {
    await using gateway = await startGateway(server(), 'served');
    await gateway.is('Live');
    for (const name of ['a', 'b'] as const) await gateway.register(name);
    await within(changeMs, gateway.answers('a', 'b'));

    const units = gateway.units();
    gateway.relay.play('down');
    await gateway.is('Unreachable');
    await server().remove('served', 'a');
    for (const end = performance.now() + outageMs; performance.now() < end; await sleep(100)) {
      expect(await gateway.ask(2)).toEqual(['a', 'b']);
    }
    expect(gateway.units()).toEqual(units);
    gateway.relay.play('pass');
    await within(5000, gateway.answers('b', 'b'));

    await server().remove('served', 'b');
    // The second read comes 250 ms after the first.
    await within(changeMs + 250, gateway.answers('503', '503'));
    await expect.poll(() => gateway.ready()?.message, soon).toContain('no instance of "served"');
  });

  test('a pool gets its instances when the Secret is corrected', async ({ skip }) => {
    // ZooKeeper can only protect a service that exists.
    await server().put('guarded', { id: 'a', address: '127.0.0.1', port: 1 });
    await using protection = await server().protect?.('guarded');
    if (protection === undefined) return skip('this server runs without authentication');
    await using gateway = await startGateway(server(), 'guarded', protection.wrong);
    await gateway.register('a');
    await gateway.is('Unauthorized');
    await gateway.answers('503');
    gateway.logIn(protection.right);
    await within(5000, gateway.answers('a'));
  });
}

async function startGateway(registry: RegistryServer, service: string, credentials?: TestCredentials) {
  await using run = new AsyncDisposableStack();
  const origin = async (name: string) => run.use(await serveLocally((_, response) => response.end(name))).port;
  const ports = { a: await origin('a'), b: await origin('b') };
  const relay = run.use(await startRelay(registry.ports));
  const port = await reservePort();
  const fromSecret = (key: string) => [key, { valueFrom: { secretKeyRef: { name: 'login', key } } }] as const;
  const auth = credentials && Object.fromEntries(Object.keys(credentials).map(fromSecret));
  const secret = (stringData = {}): string =>
    manifest({ apiVersion: 'v1', kind: 'Secret', metadata: { name: 'login' }, stringData });
  const objects = manifest(
    object('ServiceRegistry', 'r', { ...registry.spec(relay), syncInterval: `${pollMs}ms`, ...(auth && { auth }) }),
    httpServer('web', port, [route('/', 'pool')]),
    pipeline('pool', [{ name: 'proxy', kind: 'Proxy', pools: [{ serviceRegistry: 'r', serviceName: service }] }]),
  );
  const manifests = { 'all.yaml': objects, 'login.yaml': secret(credentials) };
  const world = run.use(await startWorld({ manifests, threads: 0 }));
  const ready = () => world.control.statuses.all.get('ServiceRegistry/default/r')?.conditions.find(isReady);
  const ask = async (count: number): Promise<string[]> => {
    const answers: string[] = [];
    while (answers.length < count) {
      const { status, body } = await world.get(port, '/');
      answers.push(status === 200 ? body : String(status));
    }
    return answers.toSorted();
  };
  const parts = run.move();
  return {
    relay,
    ready,
    ask,
    register: (id: keyof typeof ports) => registry.put(service, { id, address: '127.0.0.1', port: ports[id] }),
    logIn: (next: TestCredentials) => world.put('login.yaml', secret(next)),
    units: () => Array.from(world.control.compiler.units().values(), ({ unit }) => unit.hash),
    is: (reason: string) => expect.poll(ready, soon).toMatchObject({ reason }),
    answers: (...wanted: string[]) => expect.poll(() => ask(wanted.length), soon).toEqual(wanted),
    [Symbol.asyncDispose]: () => parts.disposeAsync(),
  };
}

function isReady({ type }: { readonly type: string }): boolean {
  return type === 'Ready';
}
