// Decides what the status of an object of the Gateway API should be, and how long that may be transient.
// writer.ts does the waiting and the writing.

import { shortDigest } from '#proxy/common/primitives/crypto/digest.ts';
import { type Mapping, mappingsIn } from '#proxy/common/primitives/mapping.ts';
import type { Fault } from '../compile/facts.ts';
import type { Observed } from '#operator/kubernetes/watch/read-object.ts';
import { keyOf } from '#operator/resources/object.ts';
import { type Condition, conditionTypes } from '#operator/control/status/conditions.ts';
import {
  classBody,
  type Controllers,
  entriesBody,
  type GatewayAddress,
  gatewayBody,
  listenerSetBody,
  type Stored,
} from './body.ts';
import { type GatewayDetails, unless } from './describe.ts';
import { assignAddresses, type AvailableAddresses } from './addresses.ts';
import { supportedFeatures } from './features.ts';
import { withFindings } from './findings.ts';
import type { ObjectStatus } from '#operator/control/status/object-status.ts';
import type { PublishedAddress } from '#operator/control/status/writing/addresses.ts';
import type { BundleWatch } from './bundle-watch.ts';
import { aboutProxies } from '#operator/control/status/writing/shared-conditions.ts';

/** The addresses of Gateways that have a Service of their own, by object key. */
export interface GatewayAddresses {
  /** Some namespaces get a Service for each Gateway. */
  readonly hasAliases?: boolean;
  addressesOf(gateway: string): readonly PublishedAddress[];
  clusterIpsOf(gateway: string): readonly string[];
  /** Why the Gateway lacks an address that it needs, if the cause is known. */
  faultOf(gateway: string): Fault<'AddressNotAssigned' | 'AddressNotUsable' | 'NoResources'> | null;
  onChange(listener: (gateway: string) => void): () => void;
}

export interface GatewayApiOptions extends Controllers {
  readonly ownAddresses?: GatewayAddresses | undefined;
  readonly bundle?: Pick<BundleWatch, 'verdict'>;
}

interface GatewayApiDeps extends GatewayApiOptions {
  /** The addresses that Ingresses get. */
  readonly sharedAddresses: readonly PublishedAddress[];
  /** False if the CRD is too old for `supportedFeatures`. */
  readonly listsFeatures: boolean;
  /** Milliseconds since 1970. */
  readonly now: number;
}

export interface GatewayApiWrite {
  /** Null releases the fields that we have written. */
  readonly body: Mapping | null;
  /** The same for equal statuses, ignoring timestamps. */
  readonly id: string;
  /**
   * `pending`: acks or a Service are expected shortly. `missing`: the status is based on the absence of proxies,
   * addresses or objects, which a new leader may not have seen yet.
   */
  readonly doubt: 'none' | 'pending' | 'missing';
}

/** Null if the object already has the status. `owned`: our field manager has written to it. */
export function gatewayApiWrite(
  status: ObjectStatus,
  { status: present, owned }: Pick<Observed, 'status'> & { readonly owned: boolean },
  deps: GatewayApiDeps,
): GatewayApiWrite | null {
  const { gatewayApi: details, object } = status;
  const listeners = details !== undefined && 'listeners' in details ? details.listeners : [];
  const ofListeners = listeners.flatMap((listener) => listener.conditions);
  const conditions = withFindings(status.conditions, status.diagnostics, ofListeners);
  const stored = { present, now: deps.now };
  if (details?.kind === 'gateway') return gatewayWrite({ ...status, conditions }, details, { ...stored, owned }, deps);
  if (details?.kind === 'listenerSet') {
    return writeOf(listenerSetBody(conditions, details.listeners, stored), doubtAbout(conditions));
  }
  if (details?.kind === 'class') {
    const generation = conditions[0]?.observedGeneration ?? 0;
    const verdict = deps.bundle === undefined ? 'unknown' : deps.bundle.verdict;
    if (verdict === 'reading') return null;
    const version = verdict === 'unknown' ? [] : [unless(verdict.fault, 'SupportedVersion', generation)];
    const hasAliases = deps.ownAddresses?.hasAliases === true;
    const has17 = verdict !== 'unknown' && verdict.channel17 !== undefined;
    const features = deps.listsFeatures
      ? supportedFeatures({ ownAddresses: details.ownAddresses, hasAliases, has17 })
      : null;
    return writeOf(classBody([...conditions, ...version], features, stored), 'none');
  }
  if (['Gateway', 'GatewayClass', 'ListenerSet'].includes(object.kind)) {
    return owned ? { body: null, id: '', doubt: 'missing' } : null;
  }
  const list = object.kind === 'BackendTLSPolicy' ? 'ancestors' : 'parents';
  const entries = details?.entries ?? [];
  const body = entriesBody(list, entries, { ...deps, present });
  return writeOf(body, entries.length === 0 ? 'missing' : doubtAbout(conditions));
}

function gatewayWrite(
  { object, conditions }: ObjectStatus,
  details: GatewayDetails,
  stored: Stored & { readonly owned: boolean },
  deps: GatewayApiDeps,
): GatewayApiWrite | null {
  const key = keyOf(object);
  const before = stored.owned ? mappingsIn(stored.present['addresses']) : [];
  const refused = conditions.some(({ type, status }) => type === conditionTypes.accepted && status === 'False');
  // Compile sets this reason if the class cannot provide the requested routability. Such a Gateway gets no address.
  const isClosed = refused || conditions.some(({ reason }) => reason === noAddress.reason);
  const available = isClosed ? { defaults: [], clusterIps: [] } : availableAddresses(key, details, before, deps);
  const assignment = hasRoutability(details, stored.present, deps)
    ? assignAddresses(details.addressRequests, available, conditions[0]?.observedGeneration ?? 0)
    : null;
  const addresses = assignment?.addresses ?? available.defaults;
  const notices = assignment === null ? details.notices : [...details.notices, assignment.condition];
  const serviceFault = details.ownAddresses && !isClosed ? (deps.ownAddresses?.faultOf(key) ?? undefined) : undefined;
  const lacksAddress = details.ownAddresses && addresses.length === 0;
  const fault =
    lacksAddress && details.addressRequests !== undefined && serviceFault !== undefined
      ? { ...serviceFault, reason: noAddress.reason }
      : (serviceFault ?? (lacksAddress ? noAddress : undefined));
  const withAddress = conditions.map((condition) => {
    const replaced =
      condition.type === conditionTypes.programmed && (condition.status === 'True' || serviceFault !== undefined);
    return replaced ? unless(fault, 'Programmed', condition.observedGeneration) : condition;
  });
  const body = gatewayBody({ ...details, conditions: withAddress, addresses, notices }, stored);
  if (!isClosed && addresses.length === 0 && before.length > 0) return writeOf(body, 'missing');
  const doubt = doubtAbout(withAddress);
  return writeOf(body, doubt === 'none' && !isClosed && fault === noAddress ? 'pending' : doubt);
}

/** `stored`: the addresses that we have written before. */
function availableAddresses(
  gateway: string,
  details: GatewayDetails,
  stored: readonly Mapping[],
  { ownAddresses, sharedAddresses }: GatewayApiDeps,
): AvailableAddresses {
  if (details.ownAddresses) {
    const defaults = (ownAddresses?.addressesOf(gateway) ?? []).map(addressOf);
    return { defaults, clusterIps: ownAddresses?.clusterIpsOf(gateway) ?? [] };
  }
  // As on an Ingress, the stored shared address stays while the current one is unknown. Without an address,
  // external-dns deletes the hosts.
  const kept = stored.map(({ type, value }): GatewayAddress => ({
    type: type === 'Hostname' ? type : 'IPAddress',
    value: String(value),
  }));
  return { defaults: sharedAddresses.length === 0 ? kept : sharedAddresses.map(addressOf), clusterIps: [] };
}

/**
 * Whether the CRD has the field `routability`. This matters because the API server refuses a status with an unknown
 * field. A Gateway that already uses the field proves it too, even before the CRD has been read.
 */
function hasRoutability({ addressRequests }: GatewayDetails, present: Mapping, { bundle }: GatewayApiDeps): boolean {
  if (addressRequests !== undefined) return true;
  if (typeof bundle?.verdict === 'object' && bundle.verdict.channel17 === 'experimental') return true;
  return mappingsIn(present['addresses']).some((address) => 'routability' in address);
}

const noAddress = { reason: 'AddressNotAssigned', message: "The Gateway's Service has no address yet." } as const;

function addressOf(address: PublishedAddress): GatewayAddress {
  return 'ip' in address ? { type: 'IPAddress', value: address.ip } : { type: 'Hostname', value: address.hostname };
}

function doubtAbout(conditions: readonly Condition[]): GatewayApiWrite['doubt'] {
  const programmed = conditions.find(({ type }) => type === conditionTypes.programmed);
  if (programmed === undefined || !aboutProxies.has(programmed.reason)) return 'none';
  return programmed.reason === 'Pending' ? 'pending' : 'missing';
}

function writeOf(body: Mapping | null, doubt: GatewayApiWrite['doubt']): GatewayApiWrite | null {
  if (body === null) return null;
  const timeless = JSON.stringify(body, (name, value: unknown) => (name === 'lastTransitionTime' ? undefined : value));
  return { body, id: shortDigest(timeless), doubt };
}
