// Ports of a fleet. In a cluster many teams share ports 80 and 443, so their settings come from the fleet and not from
// objects. All ports listen from the start, and respond with 404 and the default certificate until an object uses them.
// An HTTPServer with different settings is refused (listeners.ts). Folders of manifests have no fleet; there the first
// HTTPServer decides.

import { type FleetPort, isHttpPort } from '#operator/resources/http-server/fleet-port.ts';
import type { InputKind, Reader } from '../engine/graph.ts';

/** Constant for the lifetime of a compiler. */
export interface FleetSettings {
  readonly ports: readonly FleetPort[];
  /** `namespace/name` of the Secret with the default certificate, for hosts that have none. */
  readonly defaultCertificate: string | null;
  /** Use the operator's own certificate if `defaultCertificate` is null. */
  readonly selfMade: boolean;
  /** All ports with TLS also serve HTTP/3. */
  readonly http3?: boolean;
}

/** Null for a folder of manifests. Key: ``. */
export const fleetInput: InputKind<FleetSettings | null> = { name: 'fleet', level: 0, absent: null };

/** HTTP ports only. */
export function fleetPort(read: Reader, port: string): FleetPort | undefined {
  return read.get(fleetInput, '')?.ports.find((each) => String(each.port) === port && isHttpPort(each));
}

/** Has no namespace, so that no object of a cluster can have the same key. */
export const selfMadeSecret = { kind: 'Secret', namespace: '', name: 'self-made' };
