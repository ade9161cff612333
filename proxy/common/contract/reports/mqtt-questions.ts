// The questions behind the operator's HTTP interface for MQTT. `mqttLocate` finds the proxies that run a broker, and
// `mqtt` makes the chosen proxies publish a message, list sessions or end them. `mqttHistory` is for the console's charts.

import { z } from 'zod';

export const mqttApiLimits = {
  /** In base64, the payload must fit into one push protocol message, together with the topic and properties. */
  payloadBytes: 512 * 1024,
  propertyBytes: 64 * 1024,
  bodyBytes: 1024 * 1024,
  /** Sessions on a page, and in a request to end them. */
  sessions: 1_000,
  listedSubscriptions: 20,
  /** Requests in progress at one operator, for one MQTTProxy. */
  requests: 256,
} as const;

/** `namespace/name` of the MQTTProxy. */
const object = z.string().max(1024);
const qos = z.literal([0, 1, 2]);

export const locateQuestion = z.object({ object });

export const brokerHistory = { stepMs: 5_000, steps: 180 } as const;

const brokerPoint = z.record(
  z.enum(['connections', 'sessions', 'received', 'sent', 'dropped', 'queued', 'retained']),
  z.number(),
);
/** `received`, `sent` and `dropped` are messages per second. */
export type BrokerPoint = z.infer<typeof brokerPoint>;

/** The newest point comes first. `shared` means that all proxies use the same store. */
export const historyAnswer = z.object({ shared: z.boolean(), points: z.array(brokerPoint).max(brokerHistory.steps) });

/** Null if the proxy does not run that broker. */
export const locateAnswer = z
  .object({
    /** Identifies the proxy's process. */
    instance: z.string(),
    /** Its store is shared with the other proxies. */
    shared: z.boolean(),
  })
  .nullable();
export type LocateAnswer = z.infer<typeof locateAnswer>;

const publish = z.object({
  type: z.literal('publish'),
  topic: z.string(),
  /** Base64, like `correlationData`. */
  payload: z.string(),
  qos,
  retain: z.boolean(),
  expirySeconds: z.number().optional(),
  contentType: z.string().optional(),
  responseTopic: z.string().optional(),
  correlationData: z.string().optional(),
  userProperties: z.array(z.tuple([z.string(), z.string()])).optional(),
});

const list = z.object({
  type: z.literal('list'),
  offset: z.int().nonnegative(),
  limit: z.int().positive().max(mqttApiLimits.sessions),
  /** Substrings of the client id and of a subscription filter. Empty matches all. */
  client: z.string(),
  topic: z.string(),
});

const end = z.object({ type: z.literal('end'), clientIds: z.array(z.string()).max(mqttApiLimits.sessions) });

export const mqttQuestion = z.object({
  /** A proxy acts once for each id, even if the question reaches it through two operators. */
  id: z.string().max(64),
  object,
  /** The proxies that have to act. All others answer null. */
  instances: z.array(z.string()),
  action: z.discriminatedUnion('type', [publish, list, end]),
});
export type MqttQuestion = z.infer<typeof mqttQuestion>;
export type MqttAction = MqttQuestion['action'];

const listedSession = z.object({
  sessionID: z.string(),
  /** The first filter that contains the text of the query. */
  topic: z.string().optional(),
  username: z.string().optional(),
  address: z.string().optional(),
  connected: z.boolean(),
  subscriptions: z.array(z.object({ topic: z.string(), qos })),
  subscriptionCount: z.number(),
  queued: z.number(),
  expiresAt: z.string().optional(),
});
export type ListedSession = z.infer<typeof listedSession>;

const outcome = z.discriminatedUnion('type', [
  z.object({ type: z.literal('published'), result: z.enum(['accepted', 'noSubscribers', 'quotaExceeded']) }),
  z.object({ type: z.literal('listed'), total: z.number(), sessions: z.array(listedSession) }),
  /** The page does not fit into an answer. */
  z.object({ type: z.literal('tooLarge') }),
  /** Positions in `clientIds` of the sessions that existed. */
  z.object({ type: z.literal('ended'), found: z.array(z.int()) }),
  /** The action was not performed. */
  z.object({ type: z.literal('unavailable'), reason: z.string() }),
  /** The outcome of the action is unknown. */
  z.object({ type: z.literal('failed'), reason: z.string() }),
]);
export type MqttOutcome = z.infer<typeof outcome>;

export const mqttAnswer = z.object({ instance: z.string(), outcome }).nullable();
export type MqttAnswer = z.infer<typeof mqttAnswer>;
