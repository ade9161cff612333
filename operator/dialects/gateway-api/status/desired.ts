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
import { withFindings } from './findings.ts';
import type { ObjectStatus } from '#operator/control/status/status.ts';
import type { PublishedAddress } from '#operator/control/status/writing/addresses.ts';
import type { BundleWatch } from './bundle-watch.ts';
import { aboutProxies } from '#operator/control/status/writing/status-body.ts';

/** The addresses of Gateways that have a Service of their own, by object key. */
export interface GatewayAddresses {
  /** Some namespaces get a Service for each Gateway. */
  readonly hasAliases?: boolean;
  addressesOf(gateway: string): readonly PublishedAddress[];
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
    const features = deps.listsFeatures
      ? supportedFeatures(details.ownAddresses, deps.ownAddresses?.hasAliases === true)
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
  const known = details.ownAddresses ? (deps.ownAddresses?.addressesOf(key) ?? []) : deps.sharedAddresses;
  const refused = conditions.some(({ type, status }) => type === conditionTypes.accepted && status === 'False');
  // As on an Ingress, the stored shared address stays while the current one is unknown. Without an address,
  // external-dns deletes the hosts.
  const kept = known.length === 0 && !details.ownAddresses ? before : known.map(addressOf);
  const addresses = refused ? [] : kept;
  const stated = details.ownAddresses && !refused ? (deps.ownAddresses?.faultOf(key) ?? undefined) : undefined;
  const fault = stated ?? (details.ownAddresses && known.length === 0 ? noAddress : undefined);
  const withAddress = conditions.map((condition) => {
    const replaced =
      condition.type === conditionTypes.programmed && (condition.status === 'True' || stated !== undefined);
    return replaced ? unless(fault, 'Programmed', condition.observedGeneration) : condition;
  });
  const body = gatewayBody({ ...details, conditions: withAddress, addresses }, stored);
  if (!refused && addresses.length === 0 && before.length > 0) return writeOf(body, 'missing');
  const doubt = doubtAbout(withAddress);
  return writeOf(body, doubt === 'none' && !refused && fault === noAddress ? 'pending' : doubt);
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

// The features that a GatewayClass lists in its status. The conformance suite runs the tests of each one listed.
const ofEveryClass = [
  'BackendTLSPolicy',
  'BackendTLSPolicySANValidation',
  'GRPCRoute',
  'GRPCRouteNamedRouteRule',
  'Gateway',
  'GatewayBackendClientCertificate',
  'GatewayFrontendClientCertificateValidation',
  'GatewayFrontendClientCertificateValidationInsecureFallback',
  'GatewayHTTPListenerIsolation',
  'GatewayHTTPSListenerDetectMisdirectedRequests',
  'HTTPRoute',
  'HTTPRoute303RedirectStatusCode',
  'HTTPRoute307RedirectStatusCode',
  'HTTPRoute308RedirectStatusCode',
  'HTTPRouteBackendProtocolH2C',
  'HTTPRouteBackendProtocolWebSocket',
  'HTTPRouteBackendRequestHeaderModification',
  'HTTPRouteBackendTimeout',
  'HTTPRouteCORS',
  'HTTPRouteDestinationPortMatching',
  'HTTPRouteHostRewrite',
  'HTTPRouteMethodMatching',
  'HTTPRouteNamedRouteRule',
  'HTTPRouteParentRefPort',
  'HTTPRoutePathRedirect',
  'HTTPRoutePathRewrite',
  'HTTPRoutePortRedirect',
  'HTTPRouteQueryParamMatching',
  'HTTPRouteRequestMirror',
  'HTTPRouteRequestMultipleMirrors',
  'HTTPRouteRequestPercentageMirror',
  'HTTPRouteRequestTimeout',
  'HTTPRouteResponseHeaderModification',
  'HTTPRouteRetry',
  'HTTPRouteRetryBackendTimeout',
  'HTTPRouteRetryConnectionError',
  'HTTPRouteSchemeRedirect',
  'ListenerSet',
  'ReferenceGrant',
  'TCPRoute',
  'TLSRoute',
  'TLSRouteModeMixed',
  'TLSRouteModeTerminate',
  'UDPRoute',
];

/** These need a Service for each Gateway. */
const withOwnAddresses = ['GatewayAddressEmpty', 'GatewayPort8080', 'GatewayStaticAddresses'];

/** Sorted by name, as the specification requires. */
function supportedFeatures(ownAddresses: boolean, hasAliases: boolean): readonly string[] {
  const own = [...withOwnAddresses, ...(hasAliases ? ['GatewayInfrastructure'] : [])];
  return [...ofEveryClass, ...(ownAddresses ? own : [])].toSorted();
}
