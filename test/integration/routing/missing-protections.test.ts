// What requests get before a protection arrives, while it exists, and after it is deleted. The table "When a protection is
// missing" in docs/guides/attach-filters.md states these results.

import { afterAll, expect, it } from 'vitest';
import { edge, edgeGateway, edgeRoute, globalFilter, keyCheck, ourClass } from '#test/support/fixtures/attached.ts';
import { hostRule, ingress, service } from '#test/support/fixtures/ingress-manifests.ts';
import { manifest, object } from '#test/support/fixtures/manifests.ts';
import { startWorld } from '#test/support/gateway/world.ts';
import { reservePort } from '#test/support/ports.ts';
import { startEchoUpstream } from '#test/support/servers/echo-upstream.ts';
import { faultOfUnit } from '#operator/admin/traffic/fault.ts';

const [port, securePort] = [await reservePort(), await reservePort()];
const origin = await startEchoUpstream('origin');
const annotations = { 'easegress.megaease.com/required-filters': 'two=sso' };
const world = await startWorld({
  graceMs: 0,
  operatorFlags: { 'ingress-ports': `${port},${securePort}`, 'required-filters': 'login' },
  manifests: {
    'routes.yaml': manifest(
      ...service('app', origin.port),
      object('Filter', 'check', keyCheck),
      ingress('web', { rules: [hostRule('web', { '/': 'app' })] }),
      { ...edgeGateway(port), metadata: { name: 'edge', annotations } },
      edgeRoute('route'),
    ),
  },
});
afterAll(async () => {
  await world[Symbol.asyncDispose]();
  await origin[Symbol.asyncDispose]();
});

const policy = (apiVersion: string, kind: string, spec: object) => ({
  apiVersion,
  kind,
  metadata: { name: 'policy' },
  spec,
});
const backendTls = policy('gateway.networking.k8s.io/v1', 'BackendTLSPolicy', {
  targetRefs: [{ group: '', kind: 'Service', name: 'app' }],
  validation: { wellKnownCACertificates: 'System', hostname: 'app.test' },
});
const foreignLogin = policy('gateway.envoyproxy.io/v1alpha1', 'SecurityPolicy', {
  targetRefs: [{ group: 'gateway.networking.k8s.io', ...edge }],
  basicAuth: { users: { name: 'staff' } },
});
const adminRoute = edgeRoute('admin', {
  matches: [{ path: { value: '/admin' } }],
  filters: [{ type: 'ExtensionRef', extensionRef: { group: 'easegress.megaease.com', kind: 'Filter', name: 'check' } }],
});

it.each([
  ['the required filter of a class', 'web', globalFilter('login', [ourClass]), { without: 503, present: 400 }],
  ['the required filter of a listener', 'two', globalFilter('sso', [edge]), { without: 503, present: 400 }],
  ['a filter that is not required', 'one', globalFilter('sso', [edge]), { without: 200, present: 400 }],
  ['a BackendTLSPolicy for a server without TLS', 'one', backendTls, { without: 200, present: 502 }],
  ['the policy of another controller', 'one', foreignLogin, { without: 200, present: 503 }],
  ['a route for a part of the host', 'one', adminRoute, { without: 200, present: 400 }],
])('%s', async (_, host, protection, { without, present }) => {
  const status = async () => (await world.get(port, '/admin', host)).status;
  const before = await status();
  await world.write('protection.yaml', manifest(protection));
  const during = await status();
  await world.remove('protection.yaml');
  expect({ before, during, after: await status() }).toEqual({ before: without, during: present, after: without });
});

it('the metric names each missing filter', async () => {
  const { body } = await world.get(world.operatorAdminPort, '/metrics');
  expect(body.match(/(?<=^easegress_operator_required_filter_missing_routes).*/gm)?.toSorted()).toEqual([
    '{object_namespace="default",name="login"} 1',
    '{object_namespace="default",name="sso"} 1',
  ]);
});

it('the cause that the console and `top` give for a closed HTTPRoute names the filter', () => {
  const { compiler, statuses } = world.control;
  const fault = faultOfUnit(compiler.units(), statuses.all, 'rule/HTTPRoute/default/route/default/edge/two');
  expect(fault).toContain('requires GlobalFilter default/sso');
});
