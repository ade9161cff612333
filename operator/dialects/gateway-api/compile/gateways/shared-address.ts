// Warns of Gateways that ask for different addresses but share one, such as an internal and a public Gateway. A Gateway
// with `spec.addresses` needs no warning, because it is not served on a shared address at all.

import { type CellKind, levels, type Reader } from '#operator/compile/engine/graph.ts';
import { diagnostic, type Diagnostic } from '#proxy/common/contract/diagnostics.ts';
import type { Origin } from '#proxy/common/contract/units/units.ts';
import { canonicalJson } from '#proxy/common/primitives/canonical.ts';
import { sameValue } from '#proxy/common/primitives/same-value.ts';
import { selectsAddress } from '../../resources/placement.ts';
import { allGateways } from '../claims.ts';
import { classOf } from './classes.ts';
import { findGateway } from './port-settings.ts';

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
  const { spec, annotations } = findGateway(read, gateway)?.object ?? {};
  if (spec === undefined || spec.addresses.some(({ value }) => value !== '')) return null;
  const found = classOf(read, spec.gatewayClassName);
  if (found.state !== 'ours' || found.placement.kind !== 'shared') return null;
  if (found.wantsOwnAddress === true) return gateway;
  const configured = Object.entries({
    ...annotations,
    ...spec.infrastructure?.labels,
    ...spec.infrastructure?.annotations,
  });
  return canonicalJson([spec.gatewayClassName, Object.fromEntries(configured.filter(([key]) => selectsAddress(key)))]);
}
