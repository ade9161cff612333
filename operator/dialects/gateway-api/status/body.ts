// Builds the `status` of an object of the Gateway API and compares it with the stored one. Pure; the time is passed in.
//
//   GatewayClass           {conditions, supportedFeatures}
//   Gateway                {conditions, addresses, attachedListenerSets, listeners: [{name, supportedKinds, attachedRoutes, conditions}]}
//   ListenerSet            {conditions, listeners}
//   routes                 {parents: [{parentRef, controllerName, conditions}]}
//   BackendTLSPolicy       {ancestors: [{ancestorRef, controllerName, conditions}]}
//
// The API server merges `conditions` by type and `listeners` by name, so only ours are sent. It replaces `parents` and
// `ancestors` as a whole, so the entries of other controllers are sent back unchanged.

import { type Mapping, mappingsIn } from '#proxy/common/primitives/mapping.ts';
import { sameValue } from '#proxy/common/primitives/same-value.ts';
import { gatewayGroup } from '../resources/shared.ts';
import { type Condition, conditionReasons, conditionTypes, shortened } from '#operator/control/status/conditions.ts';
import { type EntryStatus, type GatewayDetails, inUseType, type ListenerStatus } from './describe.ts';

export interface Stored {
  readonly present: Mapping;
  /** Milliseconds since 1970. */
  readonly now: number;
}

export interface Controllers {
  readonly controllerName: string;
  /** A further controller whose classes are served. */
  readonly adoptedController?: string | null;
}

export interface GatewayAddress {
  readonly type: 'IPAddress' | 'Hostname';
  readonly value: string;
  /** Only the experimental CRDs of Gateway API 1.7 and later have this field. */
  readonly routability?: string;
}

/** The `status` to apply, or null if it is up to date. `features` is null if the CRD has no such field. */
export function classBody(
  conditions: readonly Condition[],
  features: readonly string[] | null,
  { present, now }: Stored,
): Mapping | null {
  const written = timed(conditions, present, now);
  if (features === null) return hasConditions(present, written) ? null : { conditions: written };
  const supportedFeatures = features.map((name) => ({ name }));
  const same = hasConditions(present, written) && sameValue(present['supportedFeatures'], supportedFeatures);
  return same ? null : { conditions: written, supportedFeatures };
}

/** The CRD's limit. */
const maxAddresses = 16;

export function gatewayBody(
  gateway: GatewayDetails & { readonly conditions: readonly Condition[]; readonly addresses: readonly object[] },
  { present, now }: Stored,
): Mapping | null {
  const conditions = timed([...gateway.conditions.map(inTermsOfGateways), ...gateway.notices], present, now);
  const addresses = gateway.addresses.slice(0, maxAddresses);
  const { listeners, isStored } = listenersBody(gateway.listeners, { present, now });
  const { attachedSets = 0 } = gateway;
  // CRDs without ListenerSet lack the field.
  const sets = attachedSets === 0 ? {} : { attachedListenerSets: attachedSets };
  const same =
    isStored &&
    hasConditions(present, conditions) &&
    sameValue(mappingsIn(present['addresses']), addresses) &&
    (present['attachedListenerSets'] ?? 0) === attachedSets;
  return same ? null : { conditions, addresses, listeners, ...sets };
}

export function listenerSetBody(
  given: readonly Condition[],
  statuses: readonly ListenerStatus[],
  stored: Stored,
): Mapping | null {
  const conditions = timed(given.map(inTermsOfGateways), stored.present, stored.now);
  const { listeners, isStored } = listenersBody(statuses, stored);
  // A ListenerSet loses its listeners without a new generation if the Gateway no longer allows it.
  const same =
    isStored &&
    hasConditions(stored.present, conditions) &&
    mappingsIn(stored.present['listeners']).length === listeners.length;
  return same ? null : { conditions, listeners };
}

function listenersBody(statuses: readonly ListenerStatus[], { present, now }: Stored) {
  const before = new Map(mappingsIn(present['listeners']).map((listener) => [listener['name'], listener]));
  const listeners = statuses.map((listener) => ({
    name: listener.name,
    supportedKinds: listener.supportedKinds.map((kind) => ({ group: gatewayGroup, kind })),
    attachedRoutes: listener.attachedRoutes,
    conditions: timed(listener.conditions.map(inTermsOfGateways), before.get(listener.name) ?? {}, now),
  }));
  // A listener that is gone from the spec needs no check: its removal changed the generation of every condition.
  const isStored = listeners.every((listener) => {
    const stored = before.get(listener.name) ?? {};
    return (
      stored['attachedRoutes'] === listener.attachedRoutes &&
      sameValue(mappingsIn(stored['supportedKinds']), listener.supportedKinds) &&
      hasConditions(stored, listener.conditions)
    );
  });
  return { listeners, isStored };
}

const ownReasons: ReadonlySet<string> = new Set([
  'Programmed',
  'Pending',
  'NoResources',
  'AddressNotAssigned',
  'AddressNotUsable',
  // Only ListenerSets and their listeners have these.
  'NotAllowed',
  'ParentNotAccepted',
  'ListenersNotValid',
  'HostnameConflict',
  'ProtocolConflict',
]);

/** The specification has fewer reasons for Programmed than we have. The message keeps the detail. */
function inTermsOfGateways(condition: Condition): Condition {
  if (condition.type !== conditionTypes.programmed || ownReasons.has(condition.reason)) return condition;
  const reason = condition.reason === conditionReasons.noProxy ? 'Pending' : 'Invalid';
  return { ...condition, reason: conditionReasons.named(reason) };
}

/** The field of an entry's reference, and the CRD's limit for the list. */
const lists = {
  parents: { ref: 'parentRef', maxEntries: 32 },
  ancestors: { ref: 'ancestorRef', maxEntries: 16 },
} as const;

export function entriesBody(
  list: keyof typeof lists,
  entries: readonly EntryStatus[],
  { present, now, ...controllers }: Stored & Controllers,
): Mapping | null {
  const { ref: field, maxEntries } = lists[list];
  const all = mappingsIn(present[list]);
  const foreign = all.filter((entry) => !isOurs(entry, controllers));
  const before = all.filter((entry) => isOurs(entry, controllers));
  const ours = entries.slice(0, Math.max(0, maxEntries - foreign.length)).map(({ ref, controller, conditions }) => {
    const stored = before.find((entry) => sameValue(entry[field], ref)) ?? {};
    // Other controllers, such as those of policies, may add conditions to our entry.
    const added = mappingsIn(stored['conditions']).filter(({ type }) => !ourTypes.has(type));
    const merged = [...timed(conditions, stored, now), ...added].slice(0, maxConditions);
    return { [field]: ref, controllerName: controller ?? controllers.controllerName, conditions: merged };
  });
  const same =
    before.length === ours.length &&
    ours.every((entry) =>
      before.some(
        (stored) =>
          stored['controllerName'] === entry.controllerName &&
          sameValue(stored[field], entry[field]) &&
          hasConditions(stored, entry.conditions),
      ),
    );
  return same ? null : { [list]: [...foreign, ...ours] };
}

function isOurs({ controllerName: given }: Mapping, { controllerName, adoptedController }: Controllers): boolean {
  return given === controllerName || given === (adoptedController ?? controllerName);
}

const maxConditions = 8;

/** The condition types that we write. One that is stored but no longer wanted must be removed. */
const ourTypes: ReadonlySet<unknown> = new Set([
  'Accepted',
  'ResolvedRefs',
  'Programmed',
  'Conflicted',
  'OverlappingTLSConfig',
  'PartiallyInvalid',
  'InsecureFrontendValidationMode',
  'SupportedVersion',
  'AddressesAssigned',
  inUseType,
]);

/** `holder` is a status, a listener or an entry. */
function hasConditions(holder: Mapping, wanted: readonly Mapping[]): boolean {
  const stored = mappingsIn(holder['conditions']);
  return (
    wanted.every((condition) => stored.some((each) => sameValue(each, condition))) &&
    stored.every(({ type }) => !ourTypes.has(type) || wanted.some((condition) => condition['type'] === type))
  );
}

/** A condition keeps its transition time as long as its status is unchanged. */
function timed(conditions: readonly Condition[], holder: Mapping, now: number): readonly Mapping[] {
  const stored = mappingsIn(holder['conditions']);
  const time = `${new Date(now).toISOString().slice(0, 19)}Z`;
  return conditions.map((condition) => {
    const former = stored.find(({ type, status }) => type === condition.type && status === condition.status);
    const lastTransitionTime = former?.['lastTransitionTime'] ?? time;
    return { ...condition, message: shortened(condition.message), lastTransitionTime };
  });
}

/** The part of a stored status that has our Programmed condition. */
export function programmedHolder(status: Mapping, controllers: Controllers): Mapping {
  const isProgrammed = ({ type }: Mapping): boolean => type === conditionTypes.programmed;
  const entry = mappingsIn(status['parents']).find(
    (each) => isOurs(each, controllers) && mappingsIn(each['conditions']).some(isProgrammed),
  );
  return entry ?? status;
}
