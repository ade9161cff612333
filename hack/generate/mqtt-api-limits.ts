// The rows of the limits page for the HTTP interface for MQTT.

import { mqttApiLimits as most } from '#proxy/contract/mqtt-questions.ts';

type Row = readonly [what: string, most: string, setting: string, above: string];

export function mqttApiRows(size: (bytes: number) => string): Row[] {
  const sizes = [most.bodyBytes, most.payloadBytes, most.propertyBytes].map((bytes) => size(bytes));
  return [
    ['body of a request; payload; properties', sizes.join('; '), 'none', '413'],
    ['sessions on a page, or ended by one request', most.sessions.toLocaleString('en'), 'none', '400'],
    ['subscriptions of a session in a list', String(most.listedSubscriptions), 'none', 'the rest is only counted'],
    ['requests in progress for one MQTTProxy, per operator', String(most.requests), 'none', '429'],
  ];
}
