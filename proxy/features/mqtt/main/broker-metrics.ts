// The metrics of MQTT brokers. A scrape queries the data threads for their stats, but only if the proxy runs a broker.

import type { BrokerStats } from '../worker/broker-stats.ts';
import { familyHead, labelText, numberText, type Format } from '#proxy/common/process/metrics/exposition.ts';
import type { Metrics } from '#proxy/common/process/metrics/metrics.ts';
import type { Runtime } from '#proxy/runtime/main/runtime.ts';
import { kindOfUnit } from '#proxy/common/contract/units/names.ts';

type Family = readonly [
  name: string,
  help: string,
  read: (stats: BrokerStats) => number | readonly number[] | Readonly<Record<string, number>>,
];

/** Names that end in `_total` are counters. A list is indexed by QoS, and a record by reason. */
const families: readonly Family[] = [
  ['easegress_mqtt_connections', 'MQTT clients that are connected to this proxy.', (one) => one.connections],
  ['easegress_mqtt_connects_total', 'MQTT clients that were admitted.', (one) => one.connects],
  ['easegress_mqtt_connects_refused_total', 'MQTT clients that were refused, by reason.', (one) => one.refusedConnects],
  ['easegress_mqtt_disconnects_total', 'MQTT connections that have ended, by reason.', (one) => one.closed],
  ['easegress_mqtt_messages_received_total', 'Messages from MQTT clients, by QoS.', (one) => one.received],
  ['easegress_mqtt_messages_sent_total', 'Messages to MQTT clients, by QoS.', (one) => one.sent],
  [
    'easegress_mqtt_messages_dropped_total',
    'MQTT messages that were refused or dropped, by reason.',
    (one) => one.dropped,
  ],
  ['easegress_mqtt_received_bytes_total', 'Bytes from MQTT clients.', (one) => one.receivedBytes],
  ['easegress_mqtt_sent_bytes_total', 'Bytes to MQTT clients.', (one) => one.sentBytes],
  ['easegress_mqtt_throttled_total', 'Times that clientPublishLimit paused a client.', (one) => one.throttled],
  ['easegress_mqtt_sessions', 'MQTT sessions in the store, with or without a connection.', (one) => one.sessions],
  [
    'easegress_mqtt_sessions_fill_ratio',
    'MQTT sessions as a fraction of sessions.maxCount.',
    (one) => one.sessions / one.limits.maxSessions,
  ],
  [
    'easegress_mqtt_session_bytes_fill_ratio',
    'Size of all queues, subscriptions and wills as a fraction of sessions.maxBytes.',
    (one) => one.sessionBytes / one.limits.maxSessionBytes,
  ],
  ['easegress_mqtt_subscriptions', 'Subscriptions of all sessions in the store.', (one) => one.subscriptions],
  [
    'easegress_mqtt_queued_messages',
    'Messages in the store that are waiting or unacknowledged.',
    (one) => one.queuedMessages,
  ],
  ['easegress_mqtt_queued_bytes', 'Size of the messages that are waiting or unacknowledged.', (one) => one.queuedBytes],
  ['easegress_mqtt_retained_messages', 'Retained messages in the store.', (one) => one.retainedMessages],
  ['easegress_mqtt_retained_bytes', 'Size of the retained messages.', (one) => one.retainedBytes],
  ['easegress_mqtt_store_file_bytes', 'Size of the file of an SQLite store.', (one) => one.fileBytes],
  [
    'easegress_mqtt_store_up',
    '1 if this proxy can use the store of sessions.',
    (one) => Number(one.storeFault === undefined),
  ],
];

export function registerBrokerMetrics(metrics: Metrics, { threads, units }: Pick<Runtime, 'threads' | 'units'>): void {
  metrics.collect(async (format) => {
    if (![...units.accepted.names()].some((name) => kindOfUnit(name) === 'broker')) return [];
    return familiesText((await threads.ask<BrokerStats[]>('mqttFigures', null)).flat(), format);
  });
}

function* familiesText(brokers: readonly BrokerStats[], format: Format): Generator<string> {
  for (const [name, help, read] of families) {
    yield familyHead({ name, help }, name.endsWith('_total') ? 'counter' : 'gauge', format);
    for (const stats of brokers) {
      const line = (labels: Record<string, string>, value: number): string =>
        `${name}{${labelText({ mqttproxy: stats.object, ...labels })}} ${numberText(value)}\n`;
      const value = read(stats);
      const label = Array.isArray(value) ? 'qos' : 'reason';
      if (typeof value === 'number') yield line({}, value);
      else for (const [key, count] of Object.entries(value)) yield line({ [label]: key }, count);
    }
  }
}
