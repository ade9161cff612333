// The field `service` of the filters that call an identity provider. The Service becomes an upstream, like that of a pool.

import type { z } from 'zod';
import type { PoolUse } from '#proxy/common/contract/filter-schema.ts';
import { unbracketed } from '#proxy/common/primitives/net/address.ts';
import { poolSchema, serviceRefSchema } from '../pools/pool-schema.ts';

export function providerServiceField(description: string) {
  return serviceRefSchema.meta({ description }).optional();
}

/** `path` is the place of `service` in the spec, and `url` the provider's public URL. */
export function providerPools(
  path: string,
  service: z.infer<typeof serviceRefSchema> | undefined,
  url = '',
): PoolUse[] {
  const publicUrl = URL.parse(url);
  if (service === undefined || publicUrl === null) return [];
  // Another Service gets another unit, so that a filter's former build never sends its secret to the new Service.
  const id = `${path}-${[service.namespace ?? '', service.name, service.port].map(encodeURIComponent).join('-')}`;
  const pool = poolSchema.parse({ service });
  return [
    { path, id, role: 'provider', pool, verifies: true, fromUrl: true, serverName: unbracketed(publicUrl.hostname) },
  ];
}
