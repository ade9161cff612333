import { expect, it } from 'vitest';
import { manifestOf } from './manifest.ts';
import { serviceOptionsSchema } from './options.ts';

const wanted = { fleet: 'default', ports: [], addresses: [], labels: {}, annotations: {} };

it.each([
  [{}, 'Local'],
  [{ externalTrafficPolicy: 'Cluster' }, 'Cluster'],
  [{ type: 'NodePort' }, 'Cluster'],
])("gives a Gateway's Service with the options %j the external traffic policy %s", (options, externalTrafficPolicy) => {
  const fleet = serviceOptionsSchema.shape.fleets.valueType.parse({ selector: { app: 'proxy' }, ...options });
  const { spec } = manifestOf('Gateway/shop/web', { release: 'easegress', wanted, fleet, ports: [] });
  expect(spec).toMatchObject({ externalTrafficPolicy });
});
