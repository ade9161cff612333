// The part of the MQTT store contract that covers what abandoned sessions may take from the others.

import { expect, it } from 'vitest';
import { message } from './mqtt-store-client.ts';
import type { Start } from './mqtt-store-world.ts';

type World = Awaited<ReturnType<Start>>;

const soon = { interval: 5, timeout: 10_000 };
const clean = { expirySeconds: 0, cleanStart: true };
const maxSessionBytes = 400_000;

async function abandon({ open }: World, clientId: string, ...filters: string[]): Promise<void> {
  const client = await open(clientId);
  for (const filter of filters) await client.subscribe(filter);
  await new Promise<void>((resolve) => client.session.close({ publishWill: false }, resolve));
}

/** Publishes to each topic in turn, and ends with smaller messages, so that no gap remains. */
async function flood({ store }: World, topics: readonly string[], rounds: number): Promise<void> {
  const sizes = [...Array<number>(rounds).fill(2000), ...Array<number>(15).fill(300)];
  for (const size of sizes)
    await Promise.all(topics.map(async (topic) => store.publish(message(topic, 'x'.repeat(size)))));
}

export function sharedBudget(start: Start): void {
  it.each([
    ['a few large', 3, 80],
    ['many equal', 60, 5],
    ['many short', 100, 1],
  ])('a sleeping device gets its command while %s queues fill the budget', async (_, count, rounds) => {
    const world = await start({ maxSessionBytes, skipsAbsent: true });
    await abandon(world, 'valve', 'commands');
    const topics = Array.from({ length: count }, (_unused, index) => `t${index}`);
    for (const topic of topics) await abandon(world, topic, topic);
    await flood(world, topics, rounds);
    expect(world.fullQueues).toContain('missed t0 for the budget');
    await world.publish('commands', 'open');
    await (await world.open('valve')).gets('open');
  });

  it('the reserve holds only a few messages of a queue, and `refuse` then still tells the publisher', async () => {
    const world = await start({ maxSessionBytes });
    await abandon(world, 'hog', 'readings');
    await abandon(world, 'valve', 'commands');
    await flood(world, ['readings'], 160);
    const results = [];
    for (let n = 0; n < 12; n++) results.push(await world.store.publish(message('commands', `${n}`)));
    expect(results).toEqual([...Array(10).fill('accepted'), 'quotaExceeded', 'quotaExceeded']);
    expect(world.drops).toEqual({});
    expect(world.fullQueues).toContain('refused valve for the budget');
    expect(await world.store.largest(1)).toEqual([
      { clientId: 'hog', bytes: expect.toSatisfy((bytes) => bytes > 250_000) },
    ]);
  });

  it('stored sessions that have used up the bytes keep out only new persistent sessions', async () => {
    const world = await start({ maxSessionBytes, skipsAbsent: true });
    await abandon(world, 'valve', 'commands');
    await abandon(world, 'hog', 'readings');
    await flood(world, ['readings'], 160);
    const isStored = async (filter: string): Promise<boolean> => {
      const app = await world.open(`app-${filter}`).catch(() => null);
      const isGranted = (await app?.subscribe(filter)) === true;
      app?.session.close({ publishWill: false });
      return isGranted;
    };
    let count = 0;
    while (count < 1000 && (await isStored(`replies/${count}`))) count++;
    expect(count).toBeLessThan(1000);
    await world.publish('commands', '1', '2', '3');

    const will = { message: message('state', 'x'.repeat(1000)), delaySeconds: 0 };
    const [sensor, valve] = [await world.open('sensor', { ...clean, will }), await world.open('valve', { will })];
    expect({ sensor: await sensor.subscribe('new'), valve: await valve.subscribe('new') }).toEqual({
      sensor: true,
      valve: true,
    });
    await valve.gets('1', '2', '3');
    for (const at of [0, 1, 2]) valve.session.acknowledge(valve.idOf(at));
    await world.publish('new', 'live');
    await sensor.gets('live');
    await valve.gets('1', '2', '3', 'live');
  });

  it('stored sessions take no place from clean ones, which cannot turn into further stored sessions', async () => {
    const world = await start({ maxSessions: 2 });
    for (const clientId of ['a', 'b']) await abandon(world, clientId);
    await expect(world.open('c')).rejects.toThrow('quotaExceeded');
    const sensor = await world.open('sensor', clean);
    await expect(world.open('sensor')).rejects.toThrow('quotaExceeded');
    await world.open('other', clean);
    await expect(world.open('third', clean)).rejects.toThrow('quotaExceeded');
    expect({ present: (await world.open('a')).session.present, ended: sensor.ended }).toEqual({
      present: true,
      ended: undefined,
    });
  });

  it('a lowered expiry applies to stored and connected sessions, from the time that each client left', async () => {
    const world = await start();
    const { store, open, wait, limits } = world;
    const listed = async () => (await store.list({ offset: 0, limit: 9 })).sessions;
    await abandon(world, 'old');
    await wait(1100);
    await abandon(world, 'recent');
    const connected = await open('connected');
    store.setLimits({ ...limits, maxSessionExpirySeconds: 100 });
    await new Promise<void>((resolve) => connected.session.close({ publishWill: false }, resolve));
    const secondsLeft = async () => (await listed()).map(({ expiresAt = 0 }) => (expiresAt - world.now()) / 1000);
    await expect.poll(secondsLeft, soon).toEqual(Array(3).fill(expect.toSatisfy((left) => left > 80 && left <= 100.1)));
    await open('recent');
    store.setLimits({ ...limits, maxSessionExpirySeconds: 1 });
    await expect.poll(async () => (await listed()).map(({ clientId }) => clientId), soon).not.toContain('old');
    expect(await listed()).toContainEqual(expect.objectContaining({ clientId: 'recent' }));
  });
}
