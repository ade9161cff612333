// The rows of the limits page for MQTT sessions.

import { DEFAULT_STORE_LIMITS as limits } from '#proxy/features/mqtt/store/store.ts';
import { MAX_TOPIC_LEVELS } from '#proxy/common/primitives/mqtt-topics.ts';

type Format = (value: number) => string;

export function mqttSessionRows(count: Format, size: Format): (readonly [string, string, string, string])[] {
  const full =
    '[an absent subscriber misses messages; for a connected one, the publisher is refused](mqtt-broker.md#full-queues)';
  return [
    [
      'sessions of an MQTTProxy',
      count(limits.maxSessions),
      '`sessions.maxCount`',
      '[new persistent sessions are refused](mqtt-broker.md#memory); `easegress_mqtt_sessions_fill_ratio`',
    ],
    [
      'time that a session outlives its connection',
      `${limits.maxSessionExpirySeconds / 86_400} days`,
      '`sessions.maxExpiry`',
      'the session ends',
    ],
    [
      'subscriptions of a session',
      count(limits.maxSubscriptions),
      '`sessions.maxSubscriptions`',
      'new subscriptions are refused',
    ],
    [
      'undelivered messages of a session; their size',
      `${count(limits.maxQueuedMessages)}; ${size(limits.maxQueuedBytes)}`,
      '`sessions.maxQueuedMessages`, `sessions.maxQueuedBytes`',
      `${full}; \`easegress_mqtt_messages_dropped_total\``,
    ],
    [
      'size of all queues, subscriptions and wills',
      size(limits.maxSessionBytes),
      '`sessions.maxBytes`',
      '[backlogs stop growing first](mqtt-broker.md#memory); `easegress_mqtt_session_bytes_fill_ratio`',
    ],
    [
      'retained messages; their size',
      `${count(limits.maxRetainedMessages)}; ${size(limits.maxRetainedBytes)}`,
      '`retained.maxCount`, `retained.maxBytes`',
      'retained messages for new topics are refused; `easegress_mqtt_retained_messages`',
    ],
    [
      'file of `store.sqlite`',
      'follows the two sizes above',
      '`sessions.maxBytes`, `retained.maxBytes`',
      '[on a full disk, clients are refused](../operations/mqtt-storage.md#what-is-lost-when); `easegress_mqtt_store_file_bytes`',
    ],
    ['levels of a topic or filter', count(MAX_TOPIC_LEVELS), 'none', 'the topic or filter is invalid'],
  ];
}
