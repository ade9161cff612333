// Real calls between sidecars, with a BackendPolicy and a route's timeout.

import { expect, it } from 'vitest';
import { asYaml, ownManifest, serviceRoute } from '#test/support/fixtures/mesh-manifests.ts';
import { startMesh } from '#test/support/gateway/mesh.ts';

it("retries by the policy of a Service, and gives up at the timeout of a route's rule", async () => {
  const backendRefs = [{ name: 'stock', port: 80 }];
  await using mesh = await startMesh(
    asYaml([
      ownManifest('ServiceMesh', 'default/shop', { services: [{ name: 'orders' }, { name: 'stock' }] }),
      { apiVersion: 'v1', kind: 'Service', metadata: { name: 'stock' }, spec: { ports: [{ port: 80 }] } },
      ownManifest('BackendPolicy', 'default/stock', {
        targetRefs: [{ kind: 'Service', name: 'stock' }],
        retry: { waitDuration: '0s' },
      }),
      serviceRoute('default/stock', { name: 'stock' }, [
        { backendRefs },
        { backendRefs, matches: [{ path: { value: '/silent' } }], timeouts: { request: '50ms' } },
      ]),
    ]),
  );
  let calls = 0;
  await mesh.instance('stock', {
    handler: ({ url }, response) => {
      if (url !== '/silent') response.writeHead(++calls < 3 ? 500 : 200).end();
    },
  });
  const orders = await mesh.instance('orders');
  expect([(await orders.call('stock')).status, calls]).toEqual([200, 3]);
  expect((await orders.call('stock', '/silent')).status).toBe(504);
});
