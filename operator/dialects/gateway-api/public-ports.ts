// A Gateway with an address of its own listens on ports that the leader allocates. Users know the ports of its Service.

import { isGatewayService } from './resources/placement.ts';
import type { ReadOptions } from '#operator/resources/kind.ts';
import type { RawObject } from '#operator/resources/object.ts';
import { serviceSchema } from '#operator/resources/builtin/service.ts';

/** Maps each port on the proxies to the port that clients use. */
export function gatewayPublicPorts(
  objects: readonly RawObject[],
  { gateways }: ReadOptions,
): ReadonlyMap<number, number> {
  const ports = objects
    .filter((one) => one.kind === 'Service' && one.namespace === gateways?.servicesIn && isGatewayService(one))
    .flatMap(({ spec }) => serviceSchema.safeParse(spec).data?.ports ?? []);
  return new Map(ports.flatMap(({ port, targetPort }) => (typeof targetPort === 'number' ? [[targetPort, port]] : [])));
}
