// npm's `mqtt` as a client library.

import { connect, type IClientOptions, type MqttClient } from 'mqtt';
import type { Library, Message } from './clients.ts';
import { Inbox } from './inbox.ts';
import type { Trial } from './rule.ts';

export const npmClient: Library = {
  async publish(trial, { topic, payload, qos, retain, responseTopic }) {
    const client = open(trial, {});
    await connected(client);
    await client.publishAsync(topic, payload, {
      qos,
      retain,
      properties: responseTopic === '' ? {} : { responseTopic },
    });
    await client.endAsync();
  },

  async subscribe(trial, { filter, qos: wanted, session, willTopic }) {
    const client = open(trial, {
      ...(session !== '' && { clientId: session, clean: false, properties: { sessionExpiryInterval: 300 } }),
      ...(willTopic !== '' && { will: { topic: willTopic, payload: 'gone', qos: 1 } }),
    });
    const inbox = new Inbox<Message>();
    client.on('message', (topic, payload, { qos, retain, properties }) => {
      inbox.put({ topic, payload: payload.toString(), qos, retain, responseTopic: properties?.responseTopic ?? '' });
    });
    await connected(client);
    await client.subscribeAsync(filter, { qos: wanted });
    return { inbox, leave: () => client.endAsync(), [Symbol.dispose]: () => void client.stream.destroy() };
  },
};

function open(trial: Trial, options: IClientOptions): MqttClient {
  const address = { host: '127.0.0.1', port: trial.nextPort() };
  return connect({ ...address, protocolVersion: trial.version, reconnectPeriod: 0, ...options });
}

function connected(client: MqttClient): Promise<unknown> {
  return new Promise((resolve, reject) => {
    client.once('connect', resolve).on('error', reject);
    client.once('close', () => reject(new Error('the connection was closed before CONNACK')));
  });
}
