import { expect, it } from 'vitest';
import { rawObject } from '#test/support/fixtures/objects.ts';
import { whyNotOurs } from '#operator/admin/explain/not-ours.ts';
import { optionsOf } from '#test/support/extensions.ts';

it('counts a route as ours if a ServiceMesh has its parent', () => {
  const why = whyNotOurs([rawObject('ServiceMesh', 'shop', { services: [{ name: 'stock' }] })], optionsOf());
  const route = (name: string) =>
    rawObject('HTTPRoute', 'split', { parentRefs: [{ group: '', kind: 'Service', name }] });
  expect(why(route('stock'))).toBeNull();
  expect(why(route('rates'))).toContain('Service default/rates, which no ServiceMesh has');
});

it('does not send the routes of an internal class to the shared address without a word', () => {
  const gateway = rawObject('Gateway', 'a', { gatewayClassName: 'envoy-internal' });
  const server = rawObject('HTTPServer', 'a', { className: 'private' });
  const why = whyNotOurs([gateway, server], optionsOf());
  expect(why(gateway)).toContain('`gatewayClassName: easegress-separate`');
  expect(why(server)).toContain('as private as');
});
