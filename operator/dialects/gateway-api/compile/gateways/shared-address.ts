// Finds Gateways that do not get the address that they ask for. One that asks for an internal load balancer is not served
// on another. Gateways that only ask for different addresses, but share one, get a warning.

import { type CellKind, levels, type Reader } from '#operator/compile/engine/graph.ts';
import { diagnostic, type Diagnostic } from '#proxy/common/contract/diagnostics.ts';
import type { Origin } from '#proxy/common/contract/units/units.ts';
import { canonicalJson } from '#proxy/common/primitives/canonical.ts';
import { sameValue } from '#proxy/common/primitives/same-value.ts';
import { fleetInput } from '#operator/compile/listeners/fleet.ts';
import type { TypedObject } from '#operator/resources/typed-object.ts';
import { formatPath } from '#operator/resources/validation/finding.ts';
import { asksForPrivateAddress, selectsAddress } from '../../resources/placement.ts';
import { gatewayOptions } from '../options.ts';
import type { Placement } from '../routes/attachment.ts';
import type { FieldFault } from './listener-rules.ts';
import { allGateways } from '../claims.ts';
import { classOf } from './classes.ts';
import { findGateway } from './port-settings.ts';

/** Null if the Gateway asks for no internal load balancer, or gets one. A folder has no load balancers, and ignores the wish. */
export function privacyObstacle(
  read: Reader,
  { spec, annotations }: TypedObject<'Gateway'>,
  placement: Placement,
): FieldFault<'AddressNotUsable'> | null {
  if (read.get(fleetInput, '') === null && read.get(gatewayOptions, '').assumesChart !== true) return null;
  const wishIn = (all: Readonly<Record<string, string>> = {}): string | undefined =>
    Object.entries(all).find(([key, value]) => asksForPrivateAddress(key, value))?.[0];
  const ofService = wishIn(spec.infrastructure?.annotations);
  const key = ofService ?? wishIn(annotations);
  const isShared = placement.kind === 'shared';
  if (key === undefined || (!isShared && ofService !== undefined)) return null;
  const [problem, remedy] = isShared
    ? [
        `Gateways of class ${spec.gatewayClassName} share one address`,
        'use a GatewayClass with the placement `separate`',
      ]
    : ['only `spec.infrastructure.annotations` reach the Service', 'move the annotation there'];
  const field = formatPath([
    ...(ofService === undefined ? ['metadata'] : ['spec', 'infrastructure']),
    'annotations',
    key,
  ]);
  const message = `this Gateway asks for an internal load balancer, but ${problem}; ${remedy}, or remove the annotation if the present address is right`;
  return { reason: 'AddressNotUsable', field, message };
}

export function sharedAddressFindings(read: Reader, origin: Origin): Diagnostic[] {
  const own = wantedAddress(read, `${origin.namespace}/${origin.name}`);
  const other = own === null ? undefined : read.get(differingCell, '').find(([wanted]) => wanted !== own)?.[1];
  if (other === undefined) return [];
  const message = `this Gateway and Gateway ${other} ask for different addresses but share one, so the clients of each reach the routes of both; in a cluster, use a GatewayClass with the placement \`separate\`, and otherwise a process for each`;
  return [diagnostic('GatewaysShareAddress', origin, 'spec.gatewayClassName', message)];
}

/** The first two Gateways on the shared address that want different ones. Key: ``. */
const differingCell: CellKind<readonly (readonly [wanted: string, gateway: string])[]> = {
  name: 'gateway-wanted-addresses',
  level: levels.lookups,
  same: sameValue,
  compute(_, read) {
    const found = new Map<string, string>();
    for (const [, gateway] of read.get(allGateways, '')?.entries() ?? []) {
      const wanted = wantedAddress(read, gateway);
      if (wanted !== null && !found.has(wanted) && found.set(wanted, gateway).size === 2) break;
    }
    return [...found];
  },
};

/** Null unless the Gateway is served on the shared address. */
function wantedAddress(read: Reader, gateway: string): string | null {
  const object = findGateway(read, gateway)?.object ?? null;
  if (object === null || object.spec.addresses.some(({ value }) => value !== '')) return null;
  const { spec, annotations } = object;
  const found = classOf(read, spec.gatewayClassName);
  if (found.state !== 'ours' || found.placement.kind !== 'shared') return null;
  if (privacyObstacle(read, object, found.placement) !== null) return null;
  if (found.wantsOwnAddress === true) return gateway;
  const configured = Object.entries({
    ...annotations,
    ...spec.infrastructure?.labels,
    ...spec.infrastructure?.annotations,
  });
  return canonicalJson([spec.gatewayClassName, Object.fromEntries(configured.filter(([key]) => selectsAddress(key)))]);
}
