import { cpSync, mkdirSync, mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { describe, expect, it, onTestFinished } from 'vitest';
import { FakeClock } from '#test/support/harness/fake-clock.ts';
import { fc } from '#test/support/property.ts';
import { message, StoreClient } from '#test/support/suites/mqtt-store-client.ts';
import { describeStore } from '#test/support/suites/mqtt-store-contract.ts';
import { MemoryStore } from '../store/memory-store.ts';
import { DEFAULT_STORE_LIMITS, type Message, type QoS, type Store } from '../store/store.ts';
import { type SqliteOptions, SqliteStore } from './sqlite-store.ts';

const place = { object: 'iot/devices', log: { info: () => undefined, error: () => undefined } };
const fileIn = (stateDir: string): string => path.join(stateDir, 'mqtt/iot_devices.db');
const everything = { offset: 0, limit: 100 };

function folder(): string {
  const dir = mkdtempSync(path.join(tmpdir(), 'easegress-sqlite-'));
  onTestFinished(() => rmSync(dir, { recursive: true, force: true }));
  return dir;
}

const contractClock = new FakeClock();
describeStore(
  'SQLite store',
  (options) => new SqliteStore({ ...options, ...place, stateDir: folder(), clock: contractClock }),
  contractClock,
);

function start(stateDir = folder(), more: Partial<SqliteOptions> = {}) {
  const wills: Message[] = [];
  const options = {
    limits: DEFAULT_STORE_LIMITS,
    onDrop: () => undefined,
    onWill: (will: Message) => void wills.push(will),
  };
  const store = new SqliteStore({ ...options, ...place, stateDir, ...more });
  onTestFinished(() => store[Symbol.asyncDispose]());
  return { store, wills, stateDir };
}

/** What a crash at this moment would leave behind. */
function snapshot(stateDir: string): string {
  const copy = folder();
  cpSync(stateDir, copy, { recursive: true });
  return copy;
}

describe('after a crash, the SQLite store', () => {
  it('gives no session to a client that has left while the file was being read', async () => {
    const before = start();
    await StoreClient.open(before.store, 'device');
    const { store } = start(snapshot(before.stateDir));
    const client = Object.assign(new StoreClient(), { closed: false });
    const opening = store.open({ clientId: 'device', cleanStart: true, expirySeconds: 0, receiveMaximum: 1 }, client);
    client.closed = true;
    expect(await opening).toBe('hasLeft');
    expect((await StoreClient.open(store, 'device')).session.present).toBe(true);
  });

  it('has retained messages with all their properties, and not the deleted or expired ones', async () => {
    const clock = new FakeClock();
    const { store, stateDir } = start(folder(), { clock });
    const properties = {
      contentType: 'a/b',
      correlationData: Buffer.of(0, 255),
      userProperties: [['payload', 'x']] as const,
    };
    const full = message('full/é', '\0', { retain: true, qos: 2, expiresAt: 9000, properties });
    await store.publish(full);
    await store.publish(message('brief', 'x', { retain: true, expiresAt: 2000 }));
    for (const text of ['first', 'second', '']) await store.publish(message('deleted', text, { retain: true }));
    const later = new FakeClock();
    later.advance(5000);
    const next = start(snapshot(stateDir), { clock: later });
    const client = await StoreClient.open(next.store, 'c');
    await client.subscribe('#');
    expect(client.deliveries.map((delivery) => delivery.message)).toEqual([full]);
    expect(next.store.figures().retainedMessages).toBe(1);
  });

  it('continues each QoS 2 exchange at its step', async () => {
    const { store, stateDir } = start();
    const reader = await StoreClient.open(store, 'reader', { receiveMaximum: 2 });
    await reader.subscribe('t', { qos: 2, identifier: 7 });
    const writer = await StoreClient.open(store, 'writer');
    for (const [at, text] of ['received', 'sent', ''].entries())
      await writer.session.publish(message('t', text, { qos: 2 }), at + 1);
    await writer.session.release(1);
    await reader.session.received(reader.idOf(0));

    const next = start(snapshot(stateDir));
    const { session } = await StoreClient.open(next.store, 'writer');
    expect([1, 2, 3].map((id) => session.awaitsRelease(id))).toEqual([false, true, true]);
    const back = await StoreClient.open(next.store, 'reader');
    await back.gets('sent', '');
    expect(back.releases).toEqual([reader.idOf(0)]);
    expect(back.deliveries).toMatchObject([{ dup: true, packetId: reader.idOf(1), identifiers: [7] }, { dup: false }]);
  });

  it('has the packet identifier of every QoS 2 message that it has sent', async () => {
    const { store, stateDir } = start();
    const reader = await StoreClient.open(store, 'reader');
    await reader.subscribe('t', { qos: 2 });
    const copies: string[] = [];
    reader.send = (delivery) => reader.deliveries.push(delivery) > 1 || copies.push(snapshot(stateDir)) > 0;
    await Promise.all(([2, 0, 1] as const).map(async (qos) => store.publish(message('t', `${qos}`, { qos }))));
    await reader.gets('2', '0', '1');
    const back = await StoreClient.open(start(copies[0]).store, 'reader');
    expect(back.deliveries[0]).toMatchObject({ qos: 2, dup: true, packetId: reader.idOf(0) });
  });

  it('publishes the wills of connected clients, and keeps the times of absent ones', async () => {
    const clock = new FakeClock();
    const { store, stateDir } = start(folder(), { clock });
    const will = (text: string, delaySeconds: number) => ({ message: message('gone', text), delaySeconds });
    await StoreClient.open(store, 'clean', { expirySeconds: 0, will: will('clean', 0) });
    const absent = await StoreClient.open(store, 'absent', { expirySeconds: 60, will: will('absent', 30) });
    absent.session.close({ publishWill: true });
    const polite = await StoreClient.open(store, 'polite', { expirySeconds: 10, will: will('polite', 0) });
    polite.session.close({ publishWill: false });
    await StoreClient.open(store, 'connected', { expirySeconds: 60 });

    const later = new FakeClock();
    later.advance(20_000);
    const next = start(snapshot(stateDir), { clock: later });
    expect((await next.store.list(everything)).sessions).toMatchObject([
      { clientId: 'absent', expiresAt: 61_000 },
      { clientId: 'connected', expiresAt: 81_000 },
    ]);
    const texts = () => next.wills.map(({ payload }) => payload.toString());
    expect(texts()).toEqual(['clean']);
    later.advance(10_000);
    expect(texts()).toEqual(['clean', 'absent']);
  });

  it('keeps data that exceeds a lowered limit, and the owner of a session', async () => {
    const { store, stateDir } = start();
    const client = await StoreClient.open(store, 'c', { username: 'ann' });
    for (const topic of ['a', 'b']) {
      await client.subscribe(topic);
      await store.publish(message(topic, topic, { retain: true }));
    }
    const limits = { ...DEFAULT_STORE_LIMITS, maxSubscriptions: 1, maxQueuedMessages: 1, maxRetainedMessages: 0 };
    const next = start(snapshot(stateDir), { limits });
    await expect(StoreClient.open(next.store, 'c', { username: 'bob', sparesOthers: true })).rejects.toThrow(
      'ofAnotherUser',
    );
    expect(next.store.figures()).toEqual(store.figures());
  });

  it('passes the messages of a shared subscription on when their session ends', async () => {
    const { store, stateDir } = start();
    await (await StoreClient.open(store, 'first')).subscribe('$share/g/t');
    await store.publish(message('t', 'job'));
    const next = start(snapshot(stateDir));
    const second = await StoreClient.open(next.store, 'second');
    await second.subscribe('$share/g/t');
    await next.store.end('first');
    await second.gets('job');
  });
});

const topics = fc.constantFrom('a', 'b');
const levels = fc.constantFrom<QoS>(0, 1, 2);
const ids = ['x', 'y', 'z'];
const step = fc.record({
  act: fc.constantFrom(
    'open',
    'open',
    'fresh',
    'leave',
    'subscribe',
    'subscribe',
    'unsubscribe',
    'publish',
    'publish',
    'publish',
    'retain',
    'clear',
    'answer',
    'answer',
    'commit',
  ),
  id: fc.constantFrom(...ids),
  topic: topics,
  qos: levels,
});

it('holds the same as a memory store after any history, and no row once all is gone', async () => {
  type Step = typeof step extends fc.Arbitrary<infer T> ? T : never;
  async function play(store: Store, steps: readonly Step[]): Promise<void> {
    const clients = new Map<string, StoreClient>();
    for (const [at, { act, id, topic, qos }] of steps.entries()) {
      const client = clients.get(id);
      if (act === 'open' || act === 'fresh') {
        clients.set(id, await StoreClient.open(store, id, { cleanStart: act === 'fresh', receiveMaximum: 2 }));
      } else if (act === 'leave') client?.session.close({ publishWill: false });
      else if (act === 'subscribe') await client?.subscribe(topic, { qos, retainHandling: 2 });
      else if (act === 'unsubscribe') void client?.session.unsubscribe(topic);
      else if (act === 'commit') await store.list(everything);
      else if (act === 'answer') {
        await store.list(everything);
        const delivery = client?.deliveries.shift();
        if (delivery?.qos === 2 && qos === 2) void client?.session.received(delivery.packetId);
        else client?.session.acknowledge(delivery?.packetId ?? 0);
      } else void store.publish(message(topic, act === 'clear' ? '' : `${at}`, { qos, retain: act !== 'publish' }));
    }
    for (const { session } of clients.values()) session.close({ publishWill: false });
    await store.list(everything);
  }
  async function contents(store: Store) {
    const { sessions } = await store.list(everything);
    const seen: unknown[] = [store.figures()];
    for (const { clientId, subscriptions, queued } of sessions) {
      const client = await StoreClient.open(store, clientId);
      await store.list(everything);
      const resent = client.deliveries.map(({ dup, packetId }) => dup && packetId);
      seen.push([
        clientId,
        subscriptions.map(({ filter, qos }) => `${filter} ${qos}`).toSorted(),
        queued,
        client.texts,
        resent,
        client.releases,
      ]);
      await store.end(clientId);
    }
    const reader = await StoreClient.open(store, 'reader', { expirySeconds: 0 });
    await reader.subscribe('#');
    seen.push(reader.texts.toSorted());
    for (const topic of ['a', 'b']) await store.publish(message(topic, '', { retain: true }));
    return seen;
  }
  await fc.assert(
    fc.property(fc.array(step, { minLength: 60, maxLength: 120 }), async (steps) => {
      await using memory = new MemoryStore({
        limits: DEFAULT_STORE_LIMITS,
        onDrop: () => undefined,
        onWill: () => undefined,
      });
      const first = start();
      await Promise.all([play(memory, steps), play(first.store, steps)]);
      const { store, stateDir } = start(snapshot(first.stateDir));
      expect(await contents(store)).toEqual(await contents(memory));
      await Promise.all([store, first.store].map((each) => each[Symbol.asyncDispose]()));
      using db = new DatabaseSync(fileIn(stateDir));
      const tables = ['sessions', 'subscriptions', 'unreleased', 'messages', 'retained', 'queued'];
      expect(tables.flatMap((table) => db.prepare(`SELECT * FROM ${table}`).all())).toEqual([]);
    }),
    { numRuns: 15 },
  );
});

describe('the file of an SQLite store', () => {
  async function written(): Promise<string> {
    const { store, stateDir } = start();
    for (let n = 0; n < 20; n++) await store.publish(message(`t/${n}`, 'x'.repeat(1000), { retain: true }));
    await store[Symbol.asyncDispose]();
    return stateDir;
  }
  const run = (sql: string) => (file: string) => {
    using db = new DatabaseSync(file);
    db.exec(sql);
  };

  it.each([
    ['of a newer release', run('PRAGMA user_version = 2'), 'it has format 2 instead of 1'],
    ['of another program', run('PRAGMA user_version = 0'), 'it has format 0 instead of 1'],
    ['that is no database', (file: string) => writeFileSync(file, 'x'.repeat(5000)), 'it is damaged'],
    [
      'with a damaged page',
      (file: string) => writeFileSync(file, readFileSync(file).fill(7, 40_960, 45_056)),
      'it is damaged',
    ],
  ])('is refused and left alone: one %s', async (_name, spoil, fault) => {
    const stateDir = await written();
    spoil(fileIn(stateDir));
    const before = readFileSync(fileIn(stateDir));
    const { store } = start(stateDir);
    await expect(StoreClient.open(store, 'c')).rejects.toThrow(`cannot use ${fileIn(stateDir)}: ${fault}`);
    await store[Symbol.asyncDispose]();
    expect(readFileSync(fileIn(stateDir)).equals(before)).toBe(true);
  });

  it('is private, and has one user at a time', async () => {
    const first = start(await written());
    await first.store.list(everything);
    expect(statSync(fileIn(first.stateDir)).mode & 0o777).toBe(0o600);
    expect(first.store.fileBytes).toBeGreaterThan(20_000);
    const { store } = start(first.stateDir);
    await expect(StoreClient.open(store, 'c')).rejects.toThrow('another process uses it');
    await first.store[Symbol.asyncDispose]();
    await expect.poll(() => store.figures().retainedMessages, { timeout: 20_000 }).toBe(20);
    expect(store.fault).toBeUndefined();
  });

  it('confirms nothing of a failed commit, ends the connections, and recovers', async () => {
    const stateDir = await written();
    run("CREATE TRIGGER fails BEFORE INSERT ON messages WHEN NEW.topic = 'bad' BEGIN SELECT RAISE(ABORT, 'I/O'); END")(
      fileIn(stateDir),
    );
    const { store } = start(stateDir);
    const client = await StoreClient.open(store, 'c');
    await client.subscribe('+', { qos: 2 });
    const outcomes = ['good', 'bad'].map(async (topic) =>
      store.publish(message(topic, topic, { qos: 2, retain: true })),
    );
    expect((await Promise.allSettled(outcomes)).map(({ status }) => status)).toEqual(['rejected', 'rejected']);
    expect([client.ended, client.texts, store.fault]).toEqual(['unavailable', [], expect.stringContaining('I/O')]);
    await expect.poll(() => store.fault, { timeout: 20_000 }).toBeUndefined();
    expect(store.figures()).toMatchObject({ sessions: 1, subscriptions: 1, queuedMessages: 0, retainedMessages: 20 });
  });

  it('needs a state folder that can be written', async () => {
    await expect(StoreClient.open(start('').store, 'c')).rejects.toThrow('start the proxy with --state-dir');
    const stateDir = folder();
    mkdirSync(fileIn(stateDir), { recursive: true });
    await expect(StoreClient.open(start(stateDir).store, 'c')).rejects.toThrow('unable to open');
  });
});
