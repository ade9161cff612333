// High-volume rules. They run last, so that they do not delay the timing-sensitive rules.

import { equal } from 'node:assert/strict';
import { rule311, rule5, type Rule } from './rule.ts';
import { bytes } from './wire.ts';

export const volume: readonly Rule[] = [
  rule311('4.1', 'an abandoned session does not stop publishers', async (t) => {
    const away = await t.resume(false);
    await away.subscribe(t.name, 1);
    await away.leave();
    const [subscriber, publisher] = [await t.connect(), await t.connect()];
    const large = Buffer.alloc(500_000);
    for (let n = 0; n < 80; n++) await publisher.publish(t.name, large);
    await subscriber.subscribe(t.name, 1);
    await publisher.publish(t.name, large.toString());
    await subscriber.receive(large.toString());
    await t.connect({ clientId: t.name });
  }),
  rule5('3.3.1.3', 'a wildcard subscription gets each of 100,000 retained messages once', async (t) => {
    const [count, batch] = [100_000, 1000];
    const client = await t.connect();
    for (let first = 0; first < count; first += batch) {
      const packets = Array.from({ length: batch }, (_, n) => bytes(0x31, `${t.name}/${first}/${n}`, 0, 0x61));
      client.send(Buffer.concat(packets));
      await client.publish(t.name, 'the batch has arrived');
    }
    await client.subscribe(`${t.name}/#`);
    const topics = new Set<string>();
    for (let n = 0; n < count; n++) topics.add((await client.expect('publish', { retain: true })).topic);
    equal(topics.size, count);
    await client.expectNothing();
  }),
  rule5('4.4', 'a client that never reads delays nobody, and gets all 20 MB when it connects again', async (t) => {
    const [sender, other, stalled] = [await t.connect(), await t.connect(), await t.resume(false)];
    for (const subscriber of [other, stalled]) await subscriber.subscribe(t.name, 1);
    stalled.stopReading();
    const payloads = Array.from({ length: 200 }, (_, n) => String(n).padEnd(100_000));
    for (const payload of payloads) {
      await sender.publish(t.name, payload);
      await other.receive(payload);
    }
    const returned = await t.resume(true);
    for (const payload of payloads) await returned.receive(payload);
    await returned.expectNothing();
  }),
];
