// Rules for a broker that forbids publishing below `forbidden/`.

import { type Rule, rule311, rule5 } from './rule.ts';

export const forbidden: readonly Rule[] = [
  rule311('3.3.5', 'a forbidden message is acknowledged and dropped', async (t) => {
    const [subscriber, publisher] = [await t.connect(), await t.connect()];
    await subscriber.subscribe(`+/${t.name}`);
    for (const qos of [0, 1, 2] as const) await publisher.publish(`forbidden/${t.name}`, 'no', { qos });
    await publisher.publish(`allowed/${t.name}`, 'yes');
    await subscriber.receive('yes');
  }),
  rule5('3.4.2.1', 'a forbidden message gets "not authorized"', async (t) => {
    const publisher = await t.connect();
    const topic = `forbidden/${t.name}`;
    publisher.send({ cmd: 'publish', topic, payload: 'no', qos: 1, messageId: 9, dup: false, retain: false });
    await publisher.expect('puback', { messageId: 9, reasonCode: 0x87 });
    await publisher.publish(`allowed/${t.name}`, 'yes');
  }),
];
