// The rows of docs/reference/limits.md for the connections of an MQTTProxy.

import { maxHeldBytes } from '#proxy/toolkit/kafka/batches.ts';
import { maxHashCosts } from '#proxy/common/contract/mosquitto-files.ts';
import { maxWaitingChecks } from '#proxy/features/mqtt/access/passwords.ts';
import { defaultBrokerSettings as defaults, fixedLimits as fixed } from '#proxy/features/mqtt/broker-settings.ts';
import { maxRunMs, maxWaitingBytes, runOverheadBytes } from '#proxy/features/mqtt/packet-pipelines.ts';

type Format = (value: number) => string;

const closed = (reason: string): string => `the connection is closed with the reason \`${reason}\``;

export function mqttConnectionRows(count: Format, size: Format): (readonly [string, string, string, string])[] {
  return [
    ['size of a packet', size(defaults.maxPacketBytes), '`maxPacketSize`', closed('packetTooLarge')],
    ['size of CONNECT', size(fixed.connectBytes), 'none', closed('packetTooLarge')],
    ['time until a client is admitted', `${defaults.connectTimeoutMs / 1000} s`, 'none', closed('connectTimeout')],
    ['time in which a client reads nothing', `${defaults.writeTimeoutMs / 1000} s`, 'none', closed('slowReader')],
    [
      'unacknowledged messages in each direction',
      count(defaults.receiveMaximum),
      'none',
      '[further messages wait](mqtt-broker.md#flow-control)',
    ],
    [
      'time of a packet in its pipeline',
      `${maxRunMs / 1000} s`,
      'none',
      '[the packet is refused](../guides/mqtt.md#verdicts)',
    ],
    [
      `packets of one type that wait in their pipeline; each counts ${size(runOverheadBytes)} more than its topic and payload`,
      size(maxWaitingBytes),
      'none',
      '[further packets are refused](../guides/mqtt.md#verdicts)',
    ],
    [
      'messages that wait in a Kafka or KafkaMQTT filter',
      `${size(maxHeldBytes)}; up to as much again while some partitions are stalled`,
      'none',
      'further messages are refused; `easegress_filter_events_total` with the event `full`',
    ],
    [
      'clients that wait for the check of their password against `passwordFile`, per broker and proxy',
      count(maxWaitingChecks),
      'none',
      'further clients are refused; `easegress_mqtt_connects_refused_total` with the reason `unavailable`',
    ],
    [
      'cost of a hash in `passwordFile`',
      `${count(maxHashCosts.iterations)} iterations; for Argon2, ${size(maxHashCosts.memoryKiB * 1024)} and ${maxHashCosts.passes} passes`,
      'none',
      'the user cannot log in; `MQTTUserSkipped`',
    ],
    ['topic aliases of a client', count(defaults.topicAliasMaximum), 'none', closed('protocolError')],
    ['topic filters in a packet', count(fixed.filtersInPacket), 'none', closed('protocolError')],
    ['user properties in a packet', count(fixed.userProperties), 'none', closed('protocolError')],
    [
      `incomplete packets of all clients; each may always hold ${size(fixed.alwaysBufferedBytes)}`,
      size(fixed.bufferedBytes),
      'none',
      closed('overloaded'),
    ],
  ];
}
