import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { setImmediate } from 'node:timers/promises';
import { afterAll, beforeAll, describe, expect, it, onTestFinished, vi } from 'vitest';
import { Outbound } from '#proxy/common/process/outbound.ts';
import { steadyNow } from '../store/steady-clock.ts';
import { DEFAULT_STORE_LIMITS, type Message } from '../store/store.ts';
import { openRedisStore, type RedisStoreOptions } from './redis-store.ts';
import { logTo } from '#proxy/common/process/log.ts';
import { allowAll, clusterConnectPolicy } from '#proxy/common/primitives/net/connect-policy.ts';
import { message, StoreClient } from '#test/support/suites/mqtt-store-client.ts';
import { describeStore } from '#test/support/suites/mqtt-store-contract.ts';
import { until } from '#test/support/until.ts';
import { reservePort } from '#test/support/ports.ts';
import { testAuthority } from '#test/support/fixtures/tls.ts';
import { startValkey, valkeyIsMissing, type ValkeyServer } from '#test/support/servers/valkey-server.ts';
import { startTcpRelay } from '#test/support/servers/relay.ts';

const missing = valkeyIsMissing();
const suite = describe.skipIf(missing !== '');
let valkey: ValkeyServer;
beforeAll(async () => {
  if (missing === '') valkey = await startValkey();
});
afterAll(async () => {
  if (missing === '') await valkey[Symbol.asyncDispose]();
});

/** The store of one proxy. The proxies of one test serve the same object. */
function proxy(options: Partial<RedisStoreOptions> = {}) {
  const wills: string[] = [];
  const lines: string[] = [];
  const store = openRedisStore({
    server: { address: valkey.address },
    object: objectName(),
    outbound: new Outbound(allowAll),
    log: logTo((_level, fields, text) => void lines.push(`${text} ${JSON.stringify(fields)}`)),
    limits: DEFAULT_STORE_LIMITS,
    onWill: (will, { clientId, username }) => void wills.push(`${clientId} ${username} ${String(will.payload)}`),
    onDrop: () => {},
    ...options,
  });
  onTestFinished(() => store[Symbol.asyncDispose]());
  return Object.assign(store, { wills, lines });
}

const objectName = (): string => `default/${expect.getState().currentTestName?.replaceAll(/\W+/g, '-')}`;
const key = (name: string): string => `easegress:mqtt:{${objectName()}}:${name}`;

const will = { message: message('state', 'gone'), delaySeconds: 0 };

suite(`the contract${missing}`, () => describeStore('the Redis store', (options) => proxy(options)));

suite(`two proxies${missing}`, () => {
  it('a message reaches subscribers at both, unchanged and at their own QoS', async () => {
    const [a, b] = [proxy(), proxy()];
    const [near, far] = [await StoreClient.open(a, 'near'), await StoreClient.open(b, 'far')];
    await near.subscribe('größe/#', { qos: 0 });
    await far.subscribe('+/x', { qos: 2 });
    const sent = message('größe/x', '', {
      payload: Buffer.from([0, 10, 255]),
      properties: {
        correlationData: Buffer.from([255, 0]),
        userProperties: [
          ['a', '1'],
          ['a', '\n'],
        ],
      },
    });
    expect(await a.publish(sent)).toBe('accepted');
    await expect.poll(() => far.deliveries).toMatchObject([{ message: sent, qos: 1 }]);
    expect(near.deliveries).toMatchObject([{ message: sent, qos: 0 }]);
  });

  it('a client id belongs to the newest connection, which gets the unacknowledged messages', async () => {
    const [a, b] = [proxy(), proxy()];
    const first = await StoreClient.open(a, 'device');
    await first.subscribe('t', { qos: 2 });
    for (const text of ['released', 'sent']) await a.publish(message('t', text, { qos: 2 }));
    await first.session.received(1);
    await first.session.publish(message('up', 'once', { qos: 2 }), 7);

    const second = await StoreClient.open(b, 'device');
    expect(second.session.present).toBe(true);
    expect(second.releases).toEqual([1]);
    expect(second.deliveries).toMatchObject([{ packetId: 2, dup: true }]);
    expect(second.session.awaitsRelease(7)).toBe(true);
    // The first proxy may not know yet, and its calls must change nothing.
    first.session.acknowledge(2);
    await expect.poll(() => first.ended).toBe('takenOver');
    expect(await a.list({ offset: 0, limit: 9 })).toMatchObject({ sessions: [{ connected: true, queued: 2 }] });
  });

  it('exactly one of several simultaneous connections with the same client id remains', async () => {
    const stores = [proxy(), proxy()];
    const clients = await Promise.all(
      [...stores, ...stores, ...stores].map((store) => StoreClient.open(store, 'twin')),
    );
    await expect
      .poll(() => clients.flatMap(({ ended }) => ended ?? []))
      .toEqual(Array.from({ length: 5 }, () => 'takenOver'));
  });

  it('a shared subscription rotates among its members, and inherits the messages of a member that leaves', async () => {
    const [a, b] = [proxy(), proxy()];
    const [leaving, staying] = [await StoreClient.open(a, 'w1', { expirySeconds: 0 }), await StoreClient.open(b, 'w2')];
    for (const worker of [leaving, staying]) await worker.subscribe('$share/g/jobs/+');
    for (const text of '1234') await a.publish(message('jobs/x', text));
    expect(leaving.deliveries).toHaveLength(2);
    leaving.session.close({ publishWill: false });
    await expect.poll(() => staying.texts.toSorted()).toEqual(['1', '2', '3', '4']);
  });

  it('connected members get the queued shared messages of a persistent member that leaves', async () => {
    const [a, b] = [proxy(), proxy()];
    const leaving = await StoreClient.open(a, 'w1', { receiveMaximum: 1 });
    for (const filter of ['$share/g/job', 'own']) await leaving.subscribe(filter);
    for (const [at, topic] of ['job', 'job', 'own', 'job'].entries()) await a.publish(message(topic, `${topic} ${at}`));
    const staying = await StoreClient.open(b, 'w2');
    await staying.subscribe('$share/g/job');
    leaving.session.close({ publishWill: false });
    await staying.gets('job 1', 'job 3');
    await (await StoreClient.open(a, 'w1')).gets('job 0', 'own 2');
  });

  it('the other proxy publishes the wills of a proxy whose lease has expired', async () => {
    await using route = await startTcpRelay(valkey.port);
    const cut = proxy({ server: { address: `127.0.0.1:${route.port}` } });
    const device = await StoreClient.open(cut, 'device', { will, username: 'ada' });
    const [node] = (await valkey.command('ZRANGE', key('nodes'), 0, 0)) as string[];
    const other = proxy();
    route.swallow();
    await valkey.command('ZADD', key('nodes'), 1, String(node));
    await expect.poll(() => other.wills).toEqual(['device ada gone']);
    expect(await other.list({ offset: 0, limit: 9 })).toMatchObject({ sessions: [{ connected: false }] });
    await expect.poll(() => device.ended).toBe('unavailable');
    expect(cut.fault).toContain('no answer within 5 s');
  });

  it('a proxy that shuts down leaves its wills to the other, with the name in the certificate', async () => {
    const leaving = proxy();
    const signed = { ...will, commonName: 'lamp' };
    const device = await StoreClient.open(leaving, 'device', { will: signed });
    device.session.close({ publishWill: true });
    // The batch that contains the close is now in flight.
    await setImmediate();
    await leaving[Symbol.asyncDispose]();
    const owners: unknown[] = [];
    proxy({ onWill: (_will, owner) => void owners.push(owner) });
    await expect.poll(() => owners).toEqual([{ clientId: 'device', commonName: 'lamp' }]);
    expect(leaving.wills).toEqual([]);
  });

  it.each([
    ['has', 'plug', 'online'],
    ['has not', 'other', 'gone'],
  ])(
    'resolves a late retained will when its client %s returned and the topic has a newer state',
    async (_, writer, state) => {
      const due: Message[] = [];
      const slow = proxy({ onWill: (one) => void due.push(one) });
      const retained = { ...will, message: { ...will.message, retain: true } };
      (await StoreClient.open(slow, 'plug', { will: retained })).session.close({ publishWill: true });
      await expect.poll(() => due).toHaveLength(1);
      const client = await StoreClient.open(proxy(), writer);
      await client.session.publish(message('state', 'online', { retain: true }));
      for (const one of due) await slow.publish(one);
      await client.subscribe('state');
      await client.gets(state);
    },
  );

  it('a proxy holds a bounded amount of QoS 0 messages for clients that do not read', async () => {
    let dropped = 0;
    const limits = { ...DEFAULT_STORE_LIMITS, maxSessionBytes: 25_000 };
    const store = proxy({ limits, onDrop: (_reason, count) => void (dropped += count) });
    const [deaf, reader] = [await StoreClient.open(store, 'deaf'), await StoreClient.open(store, 'reader')];
    for (const client of [deaf, reader]) await client.subscribe('t');
    deaf.writable = false;
    for (const text of '12345') await store.publish(message('t', text.repeat(10_000), { qos: 0 }));
    deaf.writable = true;
    deaf.session.resume();
    expect([deaf.deliveries.length, dropped, reader.deliveries.length]).toEqual([3, 2, 5]);
  });

  it('a client that has left while it waited for the store takes no session over', async () => {
    const device = await StoreClient.open(proxy(), 'device');
    const late = Object.assign(new StoreClient(), { closed: false });
    const opening = proxy().open({ clientId: 'device', cleanStart: true, expirySeconds: 0, receiveMaximum: 1 }, late);
    late.closed = true;
    expect(await opening).toBe('hasLeft');
    expect({ subscribed: await device.subscribe('t'), ended: device.ended }).toEqual({
      subscribed: true,
      ended: undefined,
    });
  });

  it.each([30, -30, 8 * 86_400])(
    "leases, wills and expiry are unaffected when the server's clock steps by %i s",
    async (step) => {
      const stepped = `local time = redis.call('TIME'); time[1] = time[1] + (redis.call('GET', prefix .. 'step') or 0)`;
      const wrapScript = (script: string): string => script.replace(`local time = redis.call('TIME')`, stepped);
      const object = `${objectName()}${step}`;
      const [a, b] = [proxy({ object, wrapScript }), proxy({ object, wrapScript })];
      const staying = [await StoreClient.open(a, 'a', { will }), await StoreClient.open(b, 'b', { will })];
      for (const [clientId, delaySeconds] of Object.entries({ soon: 1, late: 25 })) {
        const client = await StoreClient.open(a, clientId, { will: { ...will, delaySeconds }, expirySeconds: 25 });
        await client.subscribe('t');
        client.session.close({ publishWill: true });
      }
      await a.publish(message('t', 'brief', { expiresAt: steadyNow() + 500 }));
      await a.publish(message('t', 'lasting', { expiresAt: steadyNow() + 25_000 }));
      await valkey.command('SET', `easegress:mqtt:{${object}}:step`, step);
      await expect.poll(() => [...a.wills, ...b.wills], { timeout: 15_000 }).toEqual(['soon undefined gone']);
      // A proxy that starts now must use the same time.
      const back = await StoreClient.open(proxy({ object, wrapScript }), 'late');
      await back.gets('lasting');
      expect((back.deliveries[0]?.message.expiresAt ?? 0) - steadyNow()).toSatisfy((left) => left > 0 && left < 25_000);
      for (const client of staying) expect(await client.subscribe('t')).toBe(true);
    },
  );

  it('a proxy that starts with a lower expiry applies it to sessions that were stored before', async () => {
    const former = proxy();
    const clients = await Promise.all(
      Array.from({ length: 1500 }, (_, index) => StoreClient.open(former, `d${index}`)),
    );
    for (const { session } of clients) session.close({ publishWill: false });
    await former[Symbol.asyncDispose]();
    const store = proxy({ limits: { ...DEFAULT_STORE_LIMITS, maxSessionExpirySeconds: 1 } });
    await expect.poll(async () => (await store.list({ offset: 0, limit: 0 })).total).toBe(0);
  });

  it('objects in one server share nothing', async () => {
    const [ours, theirs] = [proxy(), proxy({ object: 'tenant/other' })];
    const device = await StoreClient.open(ours, 'device');
    await device.subscribe('#');
    await ours.publish(message('secret', 'x', { retain: true }));
    expect((await StoreClient.open(theirs, 'device')).session.present).toBe(false);
    expect(await theirs.publish(message('t', 'x'))).toBe('noSubscribers');
    await expect.poll(() => theirs.figures()).toMatchObject({ sessions: 1, retainedMessages: 0 });
    expect(device.ended).toBeUndefined();
  });
});

suite(`stored data${missing}`, () => {
  it('retained messages arrive in pages, although they exceed the queue', async () => {
    const store = proxy({ limits: { ...DEFAULT_STORE_LIMITS, maxQueuedMessages: 50 } });
    const topics = Array.from({ length: 1200 }, (_, at) => `r/${at}`);
    await Promise.all(
      topics.map((topic, at) => store.publish(message(topic, topic, { retain: true, qos: at % 2 ? 1 : 0 }))),
    );
    const reader = await StoreClient.open(store, 'reader');
    await reader.subscribe('r/+');
    const acknowledgeAll = (): number => {
      for (const { packetId } of reader.deliveries) reader.session.acknowledge(packetId);
      return reader.deliveries.length;
    };
    await expect.poll(acknowledgeAll, { interval: 5 }).toBe(topics.length);
    expect(reader.texts).toEqual(topics.toSorted());
  });

  it('a message in many queues counts once, and a backlog leaves room for clients that keep up', async () => {
    const store = proxy({ limits: { ...DEFAULT_STORE_LIMITS, maxSessionBytes: 100_000 } });
    for (const clientId of 'abcde') {
      const absent = await StoreClient.open(store, clientId);
      await absent.subscribe('backlog');
      absent.session.close({ publishWill: false });
    }
    const live = await StoreClient.open(store, 'live');
    await live.subscribe('live');
    const publish = (topic: string) => store.publish(message(topic, 'x'.repeat(20_000)));
    const results = await Promise.all(['backlog', 'backlog', 'backlog', 'backlog', 'live', 'live'].map(publish));
    expect(results).toEqual(['accepted', 'accepted', 'accepted', 'quotaExceeded', 'accepted', 'quotaExceeded']);
  });

  it('only the counters remain when sessions and retained messages are gone', async () => {
    const store = proxy();
    const device = await StoreClient.open(store, 'device', { will, receiveMaximum: 1 });
    for (const filter of ['a/+', '$share/g/a/#', 'a/b']) await device.subscribe(filter);
    await device.session.publish(message('a/b', 'x', { qos: 2, retain: true }), 1);
    await store.publish(message('a/b', '', { retain: true }));
    await store.end('device');
    await store[Symbol.asyncDispose]();
    expect(await valkey.command('KEYS', key('*'))).toEqual([key('state')]);
    const counters = [
      'subscriptions',
      'queuedMessages',
      'messageBytes',
      'retainedBytes',
      'willBytes',
      'subscriptionBytes',
    ];
    expect(await valkey.command('HMGET', key('state'), ...counters)).toEqual(counters.map(() => '0'));
  });

  it('a session in format 1 is resumed', async () => {
    const entry = { message: 1, qos: 1, size: 43 };
    const counts = { count: 1, bytes: 43, inflight: 0, inflightBytes: 0, packetId: 0, sent: 0, subscriptions: 1 };
    const session = { id: 'old', expirySeconds: 60, expiresAt: Date.now() + 60_000, receiveMaximum: 9, ...counts };
    const options = JSON.stringify({ filter: 't', qos: 1, noLocal: false, retainAsPublished: false });
    await valkey.command('HSET', key('state'), 'format', 1, 'sequence', 1, 'queuedMessages', 1, 'messageBytes', 43);
    await valkey.command('SET', key('session:old'), JSON.stringify(session));
    await valkey.command('RPUSH', key('queue:old'), JSON.stringify(entry));
    await valkey.command('HSET', key('messages'), 1, '{"topic":"t","qos":1,"retain":false}\nstored');
    await valkey.command('HSET', key('references'), 1, 1);
    await valkey.command('HSET', key('subscriptions:old'), 't', options);
    await valkey.command('HSET', key('subscribers:t'), 'old', options);
    const store = proxy();
    const client = await StoreClient.open(store, 'old');
    await store.publish(message('t', 'new'));
    expect(client.texts).toEqual(['stored', 'new']);
  });

  it('a newer format is refused and left alone', async () => {
    await valkey.command('HSET', key('state'), 'format', '2');
    await expect(StoreClient.open(proxy(), 'device')).rejects.toThrow('has format 2, and this proxy reads format 1');
    expect(await valkey.command('KEYS', key('*'))).toEqual([key('state')]);
  });
});

suite(`the server${missing}`, () => {
  it('while it is down nothing is accepted, and its append-only file brings everything back', async () => {
    await using own = await startValkey(['--appendonly', 'yes', '--appendfsync', 'always']);
    const store = proxy({ server: { address: own.address } });
    const before = await StoreClient.open(store, 'device');
    await before.subscribe('t');
    await store.publish(message('t', 'kept'));
    await own.kill();
    await expect.poll(() => before.ended).toBe('unavailable');
    await expect(store.publish(message('t', 'refused'))).rejects.toThrow('is unavailable');
    await expect(StoreClient.open(store, 'device')).rejects.toThrow('is unavailable');
    await own.start();
    await expect.poll(() => store.fault).toBeUndefined();
    expect((await StoreClient.open(store, 'device')).texts).toEqual(['kept']);
  });

  it('at its memory limit messages are refused, and queues can still be emptied', async () => {
    await using own = await startValkey();
    const store = proxy({ server: { address: own.address } });
    const device = await StoreClient.open(store, 'device', { receiveMaximum: 1 });
    await device.subscribe('t');
    for (const text of '12') await store.publish(message('t', text));
    await own.command('CONFIG', 'SET', 'maxmemory', 1);
    expect(await store.publish(message('t', '3'))).toBe('quotaExceeded');
    device.session.acknowledge(1);
    await device.gets('1', '2');
  });

  it('it may forget its scripts, but clients are disconnected when it forgets its data', async () => {
    await using own = await startValkey(['--maxmemory', '100mb', '--maxmemory-policy', 'allkeys-lru']);
    const store = proxy({ server: { address: own.address } });
    const device = await StoreClient.open(store, 'device');
    expect(store.lines.join()).toContain('set its maxmemory-policy to noeviction');
    await own.command('SCRIPT', 'FLUSH');
    expect(await store.publish(message('t', 'x'))).toBe('noSubscribers');
    await store.publish(message('t', 'x', { retain: true }));
    await expect.poll(() => store.figures().retainedMessages).toBe(1);
    expect(store.lines.join()).not.toContain('has lost');
    await own.command('FLUSHALL');
    await expect.poll(() => device.ended).toBe('unavailable');
    await expect.poll(() => store.lines.join()).toContain('has lost sessions or messages');
  });

  it('an account that is confined to the keys of the object works, over TLS', async () => {
    const folder = mkdtempSync(path.join(tmpdir(), 'valkey-tls-'));
    onTestFinished(() => rmSync(folder, { recursive: true }));
    const authority = testAuthority('store');
    const pair = authority.server('localhost');
    const file = path.join(folder, 'pair.pem');
    writeFileSync(file, `${pair.certificate}\n${pair.key}`);
    const port = String(await reservePort());
    const tls = ['--tls-port', port, '--tls-cert-file', file, '--tls-key-file', file, '--tls-auth-clients', 'no'];
    await using own = await startValkey(tls);
    const rights = [`~${key('*')}`, `&${key('*')}`, '+@all', '-@dangerous', '+info'];
    await own.command('ACL', 'SETUSER', 'broker', 'on', '>canary', ...rights);
    const server = {
      address: `localhost:${port}`,
      tls: true,
      ca: authority.ca,
      username: 'broker',
      password: 'canary',
    };
    const device = await StoreClient.open(proxy({ server }), 'device');
    await device.subscribe('t');
    await proxy({ server }).publish(message('t', 'x'));
    await device.gets('x');

    await expect(StoreClient.open(proxy({ server: { ...server, ca: undefined } }), 'x')).rejects.toThrow('certificate');
    const wrong = proxy({ server: { ...server, password: 'wrong-canary' } });
    await expect(StoreClient.open(wrong, 'x')).rejects.toThrow('WRONGPASS');
    expect(wrong.lines.join()).not.toContain('canary');
  });

  it('it hears from both connections of an idle proxy every five seconds', async () => {
    await using own = await startValkey();
    vi.useFakeTimers({ toFake: ['setInterval'] });
    onTestFinished(() => void vi.useRealTimers());
    const store = proxy({ server: { address: own.address } });
    for (let tick = 0; tick < 10; tick++) {
      await store.list({ offset: 0, limit: 0 });
      vi.advanceTimersByTime(500);
    }
    await until(
      'the PING has arrived',
      async () => String(await own.command('CLIENT', 'LIST')).includes('cmd=ping'),
      10,
    );
    expect(store.fault).toBeUndefined();
  });

  it('a database that does not exist is an error', async () => {
    const store = proxy({ server: { address: valkey.address, database: 99 } });
    await expect(StoreClient.open(store, 'device')).rejects.toThrow('DB index is out of range');
  });

  it.each(['127.0.0.1', 'localhost'])('the connect policy refuses %s', async (host) => {
    const outbound = new Outbound(clusterConnectPolicy());
    const store = proxy({ server: { address: `${host}:${valkey.port}` }, outbound });
    await expect(StoreClient.open(store, 'device')).rejects.toThrow('is a forbidden address');
  });
});
