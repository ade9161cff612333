// The part of the MQTT store contract that covers `skipsAbsent`.

import { expect, it } from 'vitest';
import { message } from './mqtt-store-client.ts';
import type { Start } from './mqtt-store-world.ts';

const soon = { interval: 5, timeout: 10_000 };

export function absentSubscribers(start: Start): void {
  it('a client with a full queue misses new messages, also on its return, until it has caught up', async () => {
    const { store, open, leave, publish, drops, fullQueues } = await start({ maxQueuedMessages: 2, skipsAbsent: true });
    const [away, here] = [await open('away'), await open('here')];
    await away.subscribe('t/#');
    await here.subscribe('t/2');
    await leave(away, 'away');
    await publish('t/1', '1', '2');
    await publish('t/2', '3');
    await here.gets('3');
    const back = await open('away');
    await back.gets('1', '2');
    await publish('t/1', '4');
    expect([drops, [...fullQueues], back.ended]).toEqual([{ queueFull: 2 }, ['missed away'], undefined]);

    for (const at of [0, 1]) back.session.acknowledge(back.idOf(at));
    const queued = async () => (await store.list({ offset: 0, limit: 1 })).sessions[0]?.queued;
    await expect.poll(queued, soon).toBe(0);
    await publish('t/1', '5', '6');
    expect(await store.publish(message('t/1', '7'))).toBe('quotaExceeded');
    await back.gets('1', '2', '5', '6');
  });

  it('an absent client cannot use up the memory that connected clients need for a backlog', async () => {
    const { open, leave, publish, drops } = await start({ maxSessionBytes: 12_000_000, skipsAbsent: true });
    const [away, slow] = [await open('away'), await open('slow')];
    await away.subscribe('old');
    await slow.subscribe('new');
    await leave(away, 'away');
    const large = 'x'.repeat(100_000);
    await publish('old', ...Array.from({ length: 100 }, () => large));
    expect(drops).toEqual({ queueFull: 11 });
    await publish('new', large, large, large, large, large);
  });

  it.each([2, 40])('a full group of %i loses a message only if no member is connected', async (size) => {
    const { store, open, leave, drops } = await start({ maxQueuedMessages: 1, skipsAbsent: true });
    for (let n = 0; n < size; n++) {
      const member = await open(`m${n}`);
      await member.subscribe('$share/g/t');
      await leave(member, `m${n}`);
    }
    const worker = await open('worker');
    await worker.subscribe('$share/g/t');
    const results = [];
    for (let n = 0; n < size * 3; n++) results.push(await store.publish(message('t', 'job')));
    expect([results.filter((result) => result === 'accepted').length, drops]).toEqual([size + 1, {}]);
    await leave(worker, 'worker');
    expect([await store.publish(message('t', 'job')), drops]).toEqual(['accepted', { queueFull: 1 }]);
  });
}
