// The settings that come with a move from Envoy Gateway: what `diff` says of them, and which values are refused.

import { expect, it } from 'vitest';
import { readFleetPorts } from '#operator/resources/http-server/fleet-port.ts';
import type { Mapping } from '#proxy/common/primitives/mapping.ts';
import { gatewayApiObject, hostRoute } from '#test/support/fixtures/envoy-manifests.ts';
import { service } from '#test/support/fixtures/ingress-manifests.ts';
import { manifest, pipeline, route, server } from '#test/support/fixtures/manifests.ts';
import { diff } from '#test/support/gateway/diff-manifests.ts';
import { runCommand } from '#test/support/gateway/run-command.ts';
import { validate } from '../validate.ts';

const port = (fields: Mapping) => [
  server('web', 80, [route('/', 'p')], fields),
  pipeline('p', [{ name: 'mock', kind: 'Mock', rules: [{ code: 200 }] }]),
];
const hops = (trustedHops: number) => ({ realIpFrom: ['10.0.0.0/8'], trustedHops });
const ordered = (order: string) => [
  gatewayApiObject(
    'Gateway',
    'edge',
    { gatewayClassName: 'easegress', listeners: [{ name: 'http', protocol: 'HTTP', port: 80 }] },
    { annotations: { 'easegress.megaease.com/match-order': order } },
  ),
  hostRoute('shop'),
  ...service('app', 8080),
];

it.each([
  [{}, hops(1), 'realIpFrom lets more peers'],
  [hops(1), hops(2), 'trustedHops believes more'],
  [hops(1), hops(0), 'trustedHops believes more'],
  [hops(1), { ...hops(1), trustForwardedProto: true }, 'trustForwardedProto lets peers'],
  [{}, { optionalProxyProtocolFrom: ['10.0.0.0/8'] }, 'optionalProxyProtocolFrom lets more peers'],
])('calls the change from %j to %j wider, but not the reverse', async (narrow, wide, text) => {
  expect((await diff(port(narrow), port(wide))).out).toContain(text);
  expect((await diff(port(wide), port(narrow))).out).not.toContain(text);
});

it('reports the order of matches', async () => {
  expect((await diff(ordered('default'), ordered('envoy-gateway'))).out).toMatch(/match-order.*envoy-gateway/);
});

it.each([
  ['expected `envoy-gateway` or `default`', ordered('envoy')],
  ['list your load balancers in `realIpFrom`', port({ trustedHops: 1 })],
  ['no peer may state the protocol', port({ trustForwardedProto: true })],
])('refuses a setting with: %s', async (text, objects) => {
  const { code, out, err } = await runCommand(validate, ['-f', '-'], manifest(...objects));
  expect([code, out + err]).toEqual([1, expect.stringContaining(text)]);
});

it('refuses an optional PROXY header on a TCP port', () => {
  const ports = [{ name: 'mail', port: 25, stream: 'tcp', optionalProxyProtocolFrom: ['10.0.0.0/8'] }];
  expect(readFleetPorts(JSON.stringify(ports))).toEqual({ faults: [expect.stringContaining('speak first')] });
});
