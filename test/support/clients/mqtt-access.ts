// MQTT clients for tests of access control. Tests use the same clients with our broker and with mosquitto.

import { pbkdf2Sync, randomBytes } from 'node:crypto';
import { connect, type ErrorWithReasonCode, type IClientOptions, type MqttClient } from 'mqtt';

export interface Subscriber extends AsyncDisposable {
  readonly client: MqttClient;
  /**
   * Returns the messages since the last call, as `TOPIC PAYLOAD`. It first waits for a round trip to the broker, so that
   * messages in transit are included.
   */
  take(): Promise<string[]>;
}

/** A line as `mosquitto_passwd` 2.0 writes it, with a new salt. */
export function passwordLine(user: string, password: string, iterations = 101): string {
  const salt = randomBytes(12);
  const hash = pbkdf2Sync(password, salt, iterations, 64, 'sha512');
  return `${user}:$7$${iterations}$${salt.toString('base64')}$${hash.toString('base64')}`;
}

/** MQTT.js reports no error for such a connection. */
export const closedBeforeConnack = 'the connection closed before CONNACK';

export async function connectClient(port: number, options: IClientOptions): Promise<Subscriber> {
  const received: string[] = [];
  const client = connect({ host: '127.0.0.1', port, protocolVersion: 5, reconnectPeriod: 0, ...options });
  // The messages of a resumed session may arrive together with CONNACK.
  client.on('message', (topic, payload) => received.push(`${topic} ${payload.toString()}`));
  await new Promise((resolve, reject) => {
    client.once('connect', resolve).on('error', reject);
    client.once('close', () => reject(new Error(closedBeforeConnack)));
  }).catch((error: unknown) => {
    client.end(true);
    throw error;
  });
  return {
    client,
    async take() {
      await client.unsubscribeAsync('round-trip');
      return received.splice(0);
    },
    [Symbol.asyncDispose]: () => client.endAsync(!client.connected),
  };
}

/** The reason code of the broker's CONNACK. */
export async function connackCode(port: number, options: IClientOptions): Promise<number> {
  try {
    await using _connected = await connectClient(port, options);
    return 0;
  } catch (error) {
    return (error as ErrorWithReasonCode).code;
  }
}

/** Publishes with QoS 1. Returns false if the broker has refused the message. */
export function tryPublish({ client }: Subscriber, topic: string, payload: string, retain = false): Promise<boolean> {
  return client.publishAsync(topic, payload, { qos: 1, retain }).then(
    () => true,
    () => false,
  );
}
