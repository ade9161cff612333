// The rows of docs/limits.md for the connections of an MQTTProxy.

import { defaultBrokerSettings as defaults, fixedLimits as fixed } from '#proxy/mqtt/broker-settings.ts';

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
      '[further messages wait](mqtt-protocol.md#flow-control)',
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
