import { mkdtempDisposableSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterEach, expect, it, vi } from 'vitest';
import { logTo } from '#proxy/common/process/log.ts';
import { connected, Device, message, start } from '#test/support/clients/mqtt-device.ts';
import { message as storedMessage, StoreClient } from '#test/support/suites/mqtt-store-client.ts';
import { SqliteStore } from '../sqlite/sqlite-store.ts';
import { steadyNow } from './steady-clock.ts';
import { DEFAULT_STORE_LIMITS } from './store.ts';

const [hour, day] = [3_600_000, 86_400_000];

afterEach(() => void vi.useRealTimers());

it.each([-hour, 8 * day])(
  'keeps the lifetimes of wills, messages and sessions when the clock is set by %i ms',
  async (step) => {
    vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'performance', 'Date'] });
    const { broker, store } = start();
    const persistent = { clean: false, properties: { sessionExpiryInterval: 3600 } };
    const will = { topic: 'will', payload: Buffer.from('will'), qos: 1, properties: { willDelayInterval: 3 } } as const;
    const sleeper = new Device(broker);
    await sleeper.connect('sleeper', { ...persistent, will });
    await sleeper.send({ cmd: 'subscribe', messageId: 1, subscriptions: [{ topic: '#', qos: 1 }] });
    sleeper.stream.destroy();
    const backend = await connected(broker, 'backend');
    const command = (id: number, seconds: number) => message(1, id, { properties: { messageExpiryInterval: seconds } });
    await backend.send(command(1, 2), command(2, 600));

    vi.setSystemTime(Date.now() + step);
    vi.advanceTimersByTime(4000);
    expect(store.figures().queuedMessages).toBe(2);
    expect(await new Device(broker).connect('sleeper', persistent)).toMatchObject([
      { sessionPresent: true },
      { payload: Buffer.from('2'), properties: { messageExpiryInterval: 596 } },
      { topic: 'will' },
    ]);
  },
);

it('writes dates into a file, also after the clock has been set', async () => {
  using folder = mkdtempDisposableSync(path.join(tmpdir(), 'mqtt-clock-'));
  const options = { limits: DEFAULT_STORE_LIMITS, onDrop() {}, onWill() {}, log: logTo(() => {}) };
  const open = () => new SqliteStore({ ...options, stateDir: folder.path, object: 'a/b' });
  const realNow = Date.now();
  vi.useFakeTimers({ toFake: ['Date'], now: realNow + 8 * day });
  {
    await using store = open();
    const client = await StoreClient.open(store, 'sleeper');
    await client.subscribe('t');
    client.session.close({ publishWill: false });
    await store.publish(storedMessage('t', 'brief', { expiresAt: steadyNow() + 60_000 }));
    await store.publish(storedMessage('t', 'lasting', { expiresAt: steadyNow() + hour }));
  }
  // Five minutes pass while no proxy runs.
  vi.setSystemTime(realNow + 8 * day + 300_000);
  await using store = open();
  await (await StoreClient.open(store, 'sleeper')).gets('lasting');
});
