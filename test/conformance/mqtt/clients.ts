// Typical uses of a client library, written as rules that run with every library. They only use what mosquitto's
// programs can do: connect and publish one message, or connect and subscribe to one filter.

import { deepStrictEqual } from 'node:assert/strict';
import type { QoS } from 'mqtt-packet';
import type { Inbox } from './inbox.ts';
import { rule, rule311, rule5, type Rule, type Trial } from './rule.ts';

export interface Message {
  readonly topic: string;
  readonly payload: string;
  readonly qos: QoS;
  readonly retain: boolean;
  /** Empty if the message has none. */
  readonly responseTopic: string;
}

export interface Subscription {
  readonly filter: string;
  readonly qos: QoS;
  /** The client id of a persistent session. Empty for a clean one. */
  readonly session: string;
  /** The topic of a will with the payload `gone` and QoS 1. Empty for none. */
  readonly willTopic: string;
}

/** Disposing of it breaks the connection, without DISCONNECT. */
export interface Subscriber extends Disposable {
  readonly inbox: Inbox<Message>;
  leave(): Promise<void>;
}

export interface Library {
  /** Resolves when the flow of the message's QoS is complete. */
  publish(trial: Trial, message: Message): Promise<void>;
  /** Resolves after SUBACK. */
  subscribe(trial: Trial, subscription: Subscription): Promise<Subscriber>;
}

export function clientRules(library: Library): Rule[] {
  const message = (t: Trial, fields: Partial<Message>): Message => {
    return { topic: t.name, payload: 'a', qos: 1, retain: false, responseTopic: '', ...fields };
  };
  const publish = (t: Trial, fields: Partial<Message> = {}): Promise<void> => library.publish(t, message(t, fields));
  const subscribe = async (t: Trial, fields: Partial<Subscription> = {}): Promise<Subscriber> =>
    t.use(await library.subscribe(t, { filter: t.name, qos: 1, session: '', willTopic: '', ...fields }));
  const expect = async (t: Trial, { inbox }: Subscriber, fields: Partial<Message> = {}): Promise<void> =>
    deepStrictEqual(await inbox.take('a message'), message(t, fields));

  return [
    ...([0, 1, 2] as const).map((granted) =>
      rule('3.8.4', `a subscriber with QoS ${granted} gets messages of every QoS`, async (t) => {
        const subscriber = await subscribe(t, { qos: granted });
        for (const qos of [0, 1, 2] as const) {
          await publish(t, { qos });
          await expect(t, subscriber, { qos: qos < granted ? qos : granted });
        }
      }),
    ),
    rule('4.7.1', 'wildcards select topics', async (t) => {
      const subscriber = await subscribe(t, { filter: `${t.name}/+/b/#` });
      const topic = `${t.name}/a/b/c/d`;
      await publish(t, { topic: `${t.name}/a/c` });
      await publish(t, { topic });
      await expect(t, subscriber, { topic });
    }),
    rule('3.3.3', 'a payload of 100 kB arrives unchanged', async (t) => {
      const subscriber = await subscribe(t);
      const payload = '0123456789'.repeat(10_000);
      await publish(t, { payload });
      await expect(t, subscriber, { payload });
    }),
    rule('3.3.1.3', 'a retained message reaches later subscribers until it is removed', async (t) => {
      await publish(t, { retain: true });
      await expect(t, await subscribe(t), { retain: true });
      await publish(t, { retain: true, payload: '' });
      const subscriber = await subscribe(t);
      await publish(t, { payload: 'b' });
      await expect(t, subscriber, { payload: 'b' });
    }),
    rule('4.1', 'a persistent session gets what it missed', async (t) => {
      await (await subscribe(t, { session: t.name, qos: 2 })).leave();
      await publish(t);
      await publish(t, { payload: 'b', qos: 2 });
      const subscriber = await subscribe(t, { session: t.name, qos: 2 });
      await expect(t, subscriber);
      await expect(t, subscriber, { payload: 'b', qos: 2 });
    }),
    rule('3.1.2.5', 'the will is published when the connection breaks', async (t) => {
      const watcher = await subscribe(t);
      (await subscribe(t, { willTopic: t.name }))[Symbol.dispose]();
      await expect(t, watcher, { payload: 'gone' });
    }),
    // With MQTT 5, mosquitto_sub asks the broker to publish its will when a signal stops it.
    rule311('3.14.4', 'DISCONNECT discards the will', async (t) => {
      const watcher = await subscribe(t);
      await (await subscribe(t, { willTopic: t.name })).leave();
      await publish(t);
      await expect(t, watcher);
    }),
    rule('4.8.2', 'a shared subscription gets messages', async (t) => {
      const member = await subscribe(t, { filter: `$share/g/${t.name}` });
      await publish(t);
      await expect(t, member);
    }),
    rule5('4.10', 'a request carries its Response Topic', async (t) => {
      const subscriber = await subscribe(t);
      await publish(t, { responseTopic: 'reply' });
      await expect(t, subscriber, { responseTopic: 'reply' });
    }),
  ];
}

/** A message as the programs print it: topic, payload, QoS, retain as 0 or 1, and response topic. */
export function messageOf([topic = '', payload = '', qos, retain, responseTopic = '']: readonly string[]): Message {
  return { topic, payload, qos: Number(qos) as QoS, retain: retain === '1', responseTopic }; // rules compare the QoS
}
