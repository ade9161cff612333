// The rows of the limits page for the HTTP interface for MQTT.

import { mqttApiLimits as limits } from '#proxy/common/contract/reports/mqtt-questions.ts';

type Row = readonly [what: string, limits: string, setting: string, above: string];

export function mqttApiRows(size: (bytes: number) => string): Row[] {
  const sizes = [limits.bodyBytes, limits.payloadBytes, limits.propertyBytes].map((bytes) => size(bytes));
  return [
    ['body of a request; payload; properties', sizes.join('; '), 'none', '413'],
    ['sessions on a page, or ended by one request', limits.sessions.toLocaleString('en'), 'none', '400'],
    ['subscriptions of a session in a list', String(limits.listedSubscriptions), 'none', 'the rest is only counted'],
    ['requests in progress for one MQTTProxy, per operator', String(limits.requests), 'none', '429'],
  ];
}
