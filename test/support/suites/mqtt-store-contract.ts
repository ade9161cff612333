// The contract tests for every MQTT store. Section numbers refer to MQTT 5.0.
// To show that a message does not arrive, a test publishes a later one and waits for that.

import { describe, expect, it, onTestFinished } from 'vitest';
import { steadyNow } from '#proxy/features/mqtt/store/steady-clock.ts';
import { DEFAULT_STORE_LIMITS, type Message, type Store, type StoreOptions } from '#proxy/features/mqtt/store/store.ts';
import { message, StoreClient } from './mqtt-store-client.ts';
import { absentSubscribers } from './mqtt-store-absent.ts';
import { sharedBudget } from './mqtt-store-budget.ts';
import { forbiddenTopics } from './mqtt-store-forbidden.ts';
import type { Start } from './mqtt-store-world.ts';

/** Returns an empty store that is ready for calls. */
type CreateStore = (options: StoreOptions) => Store | Promise<Store>;

/** For a store that has its own clock. */
interface Time {
  now(): number;
  advance(ms: number): void | Promise<void>;
}

const realTime: Time = {
  now: steadyNow,
  advance: (ms) => new Promise((resolve) => void setTimeout(resolve, ms)),
};
const soon = { interval: 5, timeout: 10_000 };

export function describeStore(name: string, create: CreateStore, time: Time = realTime): void {
  const start: Start = async (changes) => {
    const wills: Message[] = [];
    const willOwners: unknown[] = [];
    const drops: Record<string, number> = {};
    const fullQueues = new Set<string>();
    const forbidden = new Set<string>();
    const limits = { ...DEFAULT_STORE_LIMITS, ...changes };
    const store = await create({
      limits,
      onWill(will, owner) {
        wills.push(will);
        willOwners.push(owner);
      },
      onDrop: (reason, count) => void (drops[reason] = (drops[reason] ?? 0) + count),
      onFullQueue: ({ clientId, outcome, limit }) =>
        void fullQueues.add(`${outcome} ${clientId}${limit === 'budget' ? ' for the budget' : ''}`),
      mayRead: ({ username }, topic) => !forbidden.has(`${username} ${topic}`),
    });
    onTestFinished(async () => store[Symbol.asyncDispose]());
    return {
      store,
      limits,
      wills,
      willOwners,
      drops,
      fullQueues,
      forbidden,
      open: (clientId, request) => StoreClient.open(store, clientId, request),
      async leave(client, clientId) {
        client.session.close({ publishWill: false });
        const listed = async () => (await store.list({ offset: 0, limit: 100 })).sessions;
        await expect.poll(listed, soon).not.toContainEqual(expect.objectContaining({ clientId, connected: true }));
      },
      async publish(topic, ...texts) {
        for (const text of texts) expect(await store.publish(message(topic, text))).not.toBe('quotaExceeded');
      },
      wait: async (ms) => time.advance(ms),
      now: () => time.now(),
    };
  };
  describe(`${name}: absent subscribers`, () => absentSubscribers(start));
  describe(`${name}: the shared budget`, () => sharedBudget(start));
  describe(`${name}: forbidden topics`, () => forbiddenTopics(start));
  describe(`${name}: routing`, () => routing(start));
  describe(`${name}: delivery`, () => delivery(start));
  describe(`${name}: sessions`, () => sessions(start));
  describe(`${name}: retained messages`, () => retained(start));
  describe(`${name}: shared subscriptions`, () => shared(start));
  describe(`${name}: wills`, () => willMessages(start));
  describe(`${name}: limits`, () => bounds(start));
}

function routing(start: Start): void {
  it('gives each subscriber the lower of the two QoS levels', async () => {
    const { store, open } = await start();
    const levels = [0, 1, 2] as const;
    const clients = await Promise.all(levels.map((qos) => open(`c${qos}`)));
    for (const qos of levels) await clients[qos]?.subscribe('t', { qos });
    for (const qos of levels) {
      await store.publish(message('t', `${qos}`, { qos }));
      for (const client of clients) await client.gets(...['0', '1', '2'].slice(0, qos + 1));
    }
    expect(clients.map(({ deliveries }) => deliveries.map(({ qos }) => qos).join(''))).toEqual(['000', '011', '012']);
  });

  it('sends one copy for overlapping subscriptions, with the highest QoS and all identifiers', async () => {
    const { open, publish } = await start();
    const client = await open('c');
    await client.subscribe('a/#', { qos: 0, identifier: 7 });
    await client.subscribe('a/+', { qos: 1, identifier: 9 });
    await publish('a/b', 'one', 'two');
    await client.gets('one', 'two');
    expect(client.deliveries[0]?.qos).toBe(1);
    expect(new Set(client.deliveries[0]?.identifiers)).toEqual(new Set([7, 9]));
  });

  it('keeps topics that begin with $ from a leading wildcard', async () => {
    const { store, open } = await start();
    await (await open('c')).subscribe('#');
    expect(await store.publish(message('$SYS/a', 'x'))).toBe('noSubscribers');
    expect(await store.publish(message('a/$b', 'x'))).toBe('accepted');
  });

  it('keeps a message from its publisher with No Local, and from a client that has unsubscribed', async () => {
    const { open, publish } = await start();
    const client = await open('c');
    await client.subscribe('own', { noLocal: true });
    await client.subscribe('gone');
    expect([await client.session.unsubscribe('gone'), await client.session.unsubscribe('gone')]).toEqual([true, false]);
    await client.session.publish(message('own', 'mine'));
    await publish('gone', 'late');
    await publish('own', 'theirs');
    await client.gets('theirs');
  });

  it('passes binary payloads and properties on unchanged', async () => {
    const { store, open } = await start();
    const client = await open('c');
    await client.subscribe('größe/+');
    const payload = Buffer.from([0, 255, 128, 10]);
    const userProperties = [['b', '1'] as const, ['a', '2'] as const, ['b', '3'] as const];
    const properties = { contentType: 'x/y', responseTopic: 'r', correlationData: payload, userProperties };
    await store.publish(message('größe/温度', '', { payload, properties }));
    await client.gets(payload.toString());
    expect(client.deliveries[0]?.message).toMatchObject({ topic: 'größe/温度', payload, properties });
  });

  it('routes a QoS 2 message once until it is released, also across a reconnect', async () => {
    const { open, leave } = await start();
    const subscriber = await open('s');
    await subscriber.subscribe('t');
    const first = await open('p');
    await first.session.publish(message('t', 'once', { qos: 2 }), 5);
    expect(await first.session.hold(6)).toBe(true);
    await leave(first, 'p');
    const { session } = await open('p');
    expect([5, 6, 7].map((id) => session.awaitsRelease(id))).toEqual([true, true, false]);
    expect(await session.publish(message('t', 'once', { qos: 2 }), 5)).toBe('accepted');
    expect([await session.release(5), await session.release(5)]).toEqual([true, false]);
    await session.publish(message('t', 'new', { qos: 2 }), 5);
    await subscriber.gets('once', 'new');
  });
}

function delivery(start: Start): void {
  it("keeps to the client's Receive Maximum", async () => {
    const { open, publish, wait } = await start();
    const client = await open('c', { receiveMaximum: 2 });
    await client.subscribe('t');
    await publish('t', '1', '2', '3', '4');
    await wait(20);
    await client.gets('1', '2');
    client.session.acknowledge(client.idOf(1));
    client.session.acknowledge(client.idOf(1));
    await wait(20);
    await client.gets('1', '2', '3');
  });

  it('sends nothing to a congested socket until it drains', async () => {
    const { open, publish, wait } = await start();
    const client = await open('c');
    await client.subscribe('t');
    client.writable = false;
    await publish('t', '1', '2');
    await wait(20);
    expect(client.texts).toEqual([]);
    client.writable = true;
    client.session.resume();
    await client.gets('1', '2');
  });

  it('repeats unacknowledged messages and releases after a reconnect, with their identifiers (4.4)', async () => {
    const { store, open, leave, publish } = await start();
    const first = await open('c');
    await first.subscribe('t', { qos: 2 });
    await publish('t', 'done', 'open');
    await store.publish(message('t', 'released', { qos: 2 }));
    await first.gets('done', 'open', 'released');
    first.session.acknowledge(first.idOf(0));
    expect([await first.session.received(first.idOf(2)), await first.session.received(999)]).toEqual([true, false]);
    await leave(first, 'c');
    await store.publish(message('t', 'not queued', { qos: 0 }));
    await publish('t', 'offline');
    const second = await open('c');
    await second.gets('open', 'offline');
    expect(second.deliveries).toMatchObject([{ dup: true, packetId: first.idOf(1) }, { dup: false }]);
    expect(second.releases).toEqual([first.idOf(2)]);
  });

  it('skips a message that is too large for the client', async () => {
    const { open, publish, drops } = await start();
    const client = await open('c', { receiveMaximum: 1 });
    client.maxPayload = 5;
    await client.subscribe('t');
    await publish('t', 'far too large', 'small');
    await client.gets('small');
    expect(drops).toEqual({ tooLarge: 1 });
  });

  it('delivers neither a queued nor a retained message after its expiry', async () => {
    const { store, open, leave, publish, wait, now, drops } = await start();
    const first = await open('c');
    await first.subscribe('t');
    await leave(first, 'c');
    await store.publish(message('t', 'stale', { retain: true, expiresAt: now() + 50 }));
    await wait(100);
    const second = await open('c');
    await second.subscribe('t');
    await publish('t', 'fresh');
    await second.gets('fresh');
    expect(drops['expired']).toBeGreaterThan(0);
  });
}

function sessions(start: Start): void {
  it('hands a session to the newest connection, and ignores the old one', async () => {
    const { open, publish } = await start();
    const first = await open('c');
    await first.subscribe('t');
    const second = await open('c');
    await expect.poll(() => first.ended, soon).toBe('takenOver');
    first.session.close({ publishWill: false, expirySeconds: 0 });
    await publish('t', 'x');
    await second.gets('x');
    expect([first.session.present, second.session.present, first.texts]).toEqual([false, true, []]);
  });

  it.each([
    ['Clean Start', {}, { cleanStart: true }],
    ['the takeover of a session without an expiry interval', { expirySeconds: 0 }, {}],
  ])('starts afresh after %s', async (_, before, after) => {
    const { store, open } = await start();
    await (await open('c', before)).subscribe('t');
    expect((await open('c', after)).session.present).toBe(false);
    expect(await store.publish(message('t', 'x'))).toBe('noSubscribers');
  });

  it('ends a session after its expiry interval, which the limit caps', async () => {
    const { store, open, leave, wait } = await start({ maxSessionExpirySeconds: 1 });
    const client = await open('c', { expirySeconds: Infinity });
    expect(client.session.expirySeconds).toBe(1);
    await leave(client, 'c');
    await wait(1000);
    await expect.poll(async () => (await store.list({ offset: 0, limit: 1 })).total, soon).toBe(0);
  });

  it.each([
    [{ username: 'ada' }, { username: 'bob' }],
    [{ username: 'ada' }, {}],
    [{ commonName: 'lamp' }, { commonName: 'door' }],
    [{ commonName: 'lamp' }, {}],
  ])('resumes the session of %j for nobody else, such as %j', async (owner, other) => {
    const { open, publish } = await start();
    await (await open('c', owner)).subscribe('private');
    await publish('private', 'before');
    const again = await open('c', owner);
    await again.gets('before');
    const stranger = await open('c', other);
    expect(stranger.session.present).toBe(false);
    await stranger.subscribe('public');
    await publish('private', 'after');
    await publish('public', 'news');
    await stranger.gets('news');
    await expect.poll(() => again.ended, soon).toBe('takenOver');
  });

  it('can keep a session from other users, with or without its client', async () => {
    const { open, leave } = await start();
    const [owner, other] = ['ada', 'eve'].map((username) => ({ username, sparesOthers: true }));
    const first = await open('c', owner);
    await expect(open('c', other)).rejects.toThrow('ofAnotherUser');
    await leave(first, 'c');
    await expect(open('c', other)).rejects.toThrow('ofAnotherUser');
    expect([first.ended, (await open('c', owner)).session.present]).toEqual([undefined, true]);
  });

  it('resumes a session that is stored under the name that its user has logged in with', async () => {
    const { open, leave } = await start();
    await leave(await open('c', { username: 'ADA' }), 'c');
    await expect(open('c', { username: 'eve', alias: 'EVE', sparesOthers: true })).rejects.toThrow('ofAnotherUser');
    expect((await open('c', { username: 'ada', alias: 'ADA', sparesOthers: true })).session.present).toBe(true);
    expect((await open('c', { username: 'ada', sparesOthers: true })).session.present).toBe(true);
  });

  it('lists sessions in pages, and ends them', async () => {
    const { store, open, leave, publish } = await start();
    const lamp = await open('lamp-2', { username: 'u', address: '192.0.2.1' });
    await lamp.subscribe('t');
    await leave(lamp, 'lamp-2');
    await publish('t', 'x');
    const door = await open('door');
    await open('lamp-1');
    expect(await store.list({ contains: 'lamp', offset: 1, limit: 5 })).toMatchObject({
      total: 2,
      sessions: [
        { clientId: 'lamp-2', username: 'u', connected: false, queued: 1, subscriptions: [{ filter: 't', qos: 1 }] },
      ],
    });
    expect([await store.end('door'), await store.end('lamp-2'), await store.end('door')]).toEqual([true, true, false]);
    await expect.poll(() => door.ended, soon).toBe('administrative');
    expect((await open('lamp-2')).session.present).toBe(false);
  });
}

function retained(start: Start): void {
  const retain = { retain: true };

  it("gives a new subscriber each topic's last message, unless an empty one has deleted it", async () => {
    const { store, open } = await start();
    await store.publish(message('a/1', 'old', retain));
    await store.publish(message('a/1', 'last', retain));
    await store.publish(message('a/2', 'deleted', retain));
    await store.publish(message('a/2', '', retain));
    await store.publish(message('b', 'other', retain));
    const client = await open('c');
    await client.subscribe('a/#', { identifier: 3 });
    await client.gets('last');
    await store.publish(message('a/1', 'live', retain));
    await client.gets('last', 'live');
    expect(client.deliveries).toMatchObject([{ retain: true, identifiers: [3] }, { retain: false }]);
  });

  it('follows Retain Handling and Retain As Published, and sends none to a shared subscription', async () => {
    const { store, open } = await start();
    for (const topic of ['never', 'new', 'shared']) await store.publish(message(topic, topic, retain));
    const client = await open('c');
    await client.subscribe('never', { retainHandling: 2, retainAsPublished: true });
    await client.subscribe('$share/g/shared');
    await client.subscribe('new', { retainHandling: 1 });
    await client.gets('new');
    await client.subscribe('new', { retainHandling: 1 });
    await store.publish(message('never', 'live', retain));
    await client.gets('new', 'live');
    expect(client.deliveries[1]?.retain).toBe(true);
  });

  it('delivers more retained messages than a queue holds', async () => {
    const { store, open } = await start({ maxQueuedMessages: 10 });
    for (let n = 0; n < 50; n++) await store.publish(message(`t/${n}`, `${n}`, retain));
    const client = await open('c', { receiveMaximum: 5 });
    await client.subscribe('t/+');
    for (let n = 0; n < 50; n++) {
      await expect.poll(() => client.deliveries.length, soon).toBeGreaterThan(n);
      client.session.acknowledge(client.idOf(n));
    }
    expect(new Set(client.texts).size).toBe(50);
  });
}

function shared(start: Start): void {
  it('gives a message to one member of each group, and spreads the messages', async () => {
    const { open, publish } = await start();
    const [a, b, other] = [await open('a'), await open('b'), await open('other')];
    await a.subscribe('$share/g/t/+');
    await b.subscribe('$share/g/t/+');
    await other.subscribe('$share/h/t/+');
    const texts = Array.from({ length: 30 }, (_, n) => `${n + 10}`);
    await publish('t/1', ...texts);
    await other.gets(...texts);
    await expect.poll(() => [...a.texts, ...b.texts].toSorted(), soon).toEqual(texts);
    expect(Math.min(a.texts.length, b.texts.length)).toBeGreaterThan(0);
  });

  it('prefers a connected member, and queues for an absent one when there is none', async () => {
    const { open, leave, publish } = await start();
    const [away, here] = [await open('away'), await open('here', { expirySeconds: 0 })];
    for (const client of [away, here]) await client.subscribe('$share/g/t');
    await leave(away, 'away');
    await publish('t', '1', '2');
    await here.gets('1', '2');
    for (const index of [0, 1]) here.session.acknowledge(here.idOf(index));
    await leave(here, 'here');
    await publish('t', '3');
    await (await open('away')).gets('3');
  });

  it('gives the unacknowledged QoS 1 messages of an ended session to another member (4.8.2)', async () => {
    const { open, leave, publish } = await start();
    const first = await open('first', { expirySeconds: 0, receiveMaximum: 1 });
    await first.subscribe('$share/g/t');
    await publish('t', 'sent', 'waiting');
    await first.gets('sent');
    const second = await open('second');
    await second.subscribe('$share/g/t');
    await leave(first, 'first');
    await second.gets('sent', 'waiting');
  });
}

function willMessages(start: Start): void {
  const will = (topic: string, delaySeconds = 0) => ({ will: { message: message(topic, 'gone'), delaySeconds } });
  const topics = (wills: readonly Message[]) => wills.map(({ topic }) => topic).toSorted();

  it('publishes a will after a lost connection or a takeover, but not after a normal disconnect', async () => {
    const { open, leave, wills } = await start();
    await leave(await open('a', will('normal')), 'a');
    (await open('b', will('lost'))).session.close({ publishWill: true });
    await open('c', will('taken'));
    await open('c');
    await expect.poll(() => topics(wills), soon).toEqual(['lost', 'taken']);
  });

  it('tells the pipeline whose will it is', async () => {
    const { open, willOwners } = await start();
    const owner = { username: 'u', address: '192.0.2.1' };
    const client = await open('c', { ...owner, will: { ...will('t').will, commonName: 'lamp' } });
    client.session.close({ publishWill: true });
    await expect.poll(() => willOwners, soon).toMatchObject([{ ...owner, clientId: 'c', commonName: 'lamp' }]);
  });

  it('delays a will, cancels it when the client returns, and cuts the delay when the session ends', async () => {
    const { open, wait, wills } = await start();
    (await open('a', will('returned', 1))).session.close({ publishWill: true });
    await open('a');
    (await open('b', will('delayed', 1))).session.close({ publishWill: true });
    (await open('c', { ...will('ended', 500), expirySeconds: 0 })).session.close({ publishWill: true });
    await expect.poll(() => topics(wills), soon).toContain('ended');
    await wait(1000);
    await expect.poll(() => topics(wills), soon).toEqual(['delayed', 'ended']);
  });
}

function bounds(start: Start): void {
  it.each([{ maxQueuedMessages: 2 }, { maxQueuedBytes: 25_000 }])(
    'refuses a message for all subscribers when a persistent queue reaches %o',
    async (limits) => {
      const { store, open, leave, publish, drops, fullQueues } = await start(limits);
      const [away, here, publisher] = [await open('away'), await open('here'), await open('p')];
      await away.subscribe('t/#');
      await leave(away, 'away');
      const large = 'x'.repeat(10_000);
      await publish('t/1', large, large);
      await here.subscribe('+/2');
      expect(await publisher.session.publish(message('t/2', large, { qos: 2, retain: true }), 1)).toBe('quotaExceeded');
      expect(publisher.session.awaitsRelease(1)).toBe(false);
      await here.subscribe('t/2');
      await store.publish(message('u/2', 'later'));
      await here.gets('later');
      await (await open('away')).gets(large, large);
      expect([drops, [...fullQueues]]).toEqual([{}, ['refused away']]);
    },
  );

  it('drops the oldest messages instead with dropOldest', async () => {
    const { open, leave, publish, drops } = await start({ maxQueuedMessages: 2, whenQueueFull: 'dropOldest' });
    const client = await open('c');
    await client.subscribe('t');
    await leave(client, 'c');
    await publish('t', '1', '2', '3', '4');
    await (await open('c')).gets('3', '4');
    expect(drops).toEqual({ queueFull: 2 });
  });

  it('ends a client that never reads and has no persistent session, and serves the publisher', async () => {
    const { open, publish } = await start({ maxQueuedMessages: 2 });
    const client = await open('c', { expirySeconds: 0 });
    await client.subscribe('t');
    client.writable = false;
    await publish('t', '1', '2', '3', '4');
    await expect.poll(() => client.ended, soon).toBe('quotaExceeded');
  });

  it('refuses new sessions, subscriptions and retained topics at their limits, but replaces old ones', async () => {
    const { store, open } = await start({ maxSessions: 1, maxSubscriptions: 1, maxRetainedMessages: 1 });
    await open('c');
    await expect(open('d')).rejects.toThrow('quotaExceeded');
    const client = await open('c');
    expect([await client.subscribe('a'), await client.subscribe('b'), await client.subscribe('a')]).toEqual([
      true,
      false,
      true,
    ]);
    const fits = async (topic: string, text: string) =>
      (await store.publish(message(topic, text, { retain: true }))) !== 'quotaExceeded';
    const results = [await fits('x', '1'), await fits('y', '1'), await fits('x', '2'), await fits('x', '')];
    expect([...results, await fits('y', '1')]).toEqual([true, false, true, true, true]);
  });
}
