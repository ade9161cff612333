// Turns the facts about an object of the Gateway API into its conditions. Pure. Each object also gets a summary in the
// form of our own kinds, which the terminal, `top` and the console show.

import type { Mapping } from '#proxy/common/primitives/mapping.ts';
import {
  type ClassFacts,
  type Fault,
  type GatewayFacts,
  isUsable,
  type ListenerFacts,
  type ListenerSetFacts,
  type ParentFacts,
  type PolicyFacts,
  type RouteFacts,
} from '../compile/facts.ts';
import {
  type Condition,
  type ConditionInput,
  conditionReasons,
  conditionTypes,
  programmed,
} from '#operator/control/status/conditions.ts';
import type { WantedUnits } from '#operator/control/status/unit-index.ts';
import type { Ancestor } from './ancestors.ts';
import { concerns, withFindings } from './findings.ts';

export type GatewayApiStatus =
  | { readonly kind: 'class'; readonly ownAddresses: boolean }
  | GatewayDetails
  | { readonly kind: 'listenerSet'; readonly listeners: readonly ListenerStatus[] }
  /** The entries of a route or a policy, in a list that other controllers write to as well. */
  | { readonly kind: 'parents' | 'ancestors'; readonly entries: readonly EntryStatus[] };

type HolderFacts = GatewayFacts | ListenerSetFacts;

export interface GatewayDetails extends Pick<GatewayFacts, 'attachedSets' | 'addressRequests'> {
  readonly kind: 'gateway';
  readonly ownAddresses: boolean;
  /** Conditions besides those of the summary. */
  readonly notices: readonly Condition[];
  readonly listeners: readonly ListenerStatus[];
}

export interface ListenerStatus extends Pick<ListenerFacts, 'name' | 'supportedKinds' | 'attachedRoutes'> {
  readonly conditions: readonly Condition[];
}

export interface EntryStatus {
  readonly ref: Mapping;
  /** For a route: the position in `spec.parentRefs`. */
  readonly parent?: number;
  /** The `controllerName` to report. Absent if it is the operator's own. */
  readonly controller?: string | undefined;
  readonly conditions: readonly Condition[];
}

export interface Description {
  readonly conditions: readonly Condition[];
  readonly gatewayApi: GatewayApiStatus;
}

export function describeClass({ refused, ownAddresses }: ClassFacts, generation: number): Description {
  return { conditions: [unless(refused, 'Accepted', generation)], gatewayApi: { kind: 'class', ownAddresses } };
}

export function describeGateway(facts: GatewayFacts, input: ConditionInput): Description {
  const { generation } = input;
  const listeners = facts.listeners.map((listener) => describeListener(listener, facts, input));
  const accepted = gatewayAccepted(facts, generation);
  const unresolved = facts.unresolved ?? aboutListeners(facts, 'ListenersNotResolved', (each) => each.unresolved);
  const notices =
    facts.insecureFrontend === true ? [condition('InsecureFrontendValidationMode', 'True', insecure, generation)] : [];
  const requests = facts.addressRequests === undefined ? {} : { addressRequests: facts.addressRequests };
  const sets = facts.attachedSets === undefined ? {} : { attachedSets: facts.attachedSets };
  return {
    conditions: [accepted, unless(unresolved, 'ResolvedRefs', generation), gatewayProgrammed(facts, listeners, input)],
    gatewayApi: { kind: 'gateway', ownAddresses: facts.ownAddresses, notices, listeners, ...sets, ...requests },
  };
}

/**
 * Unlike a Gateway, a ListenerSet needs a listener with a certificate. If it is refused, Programmed repeats the reason.
 */
export function describeListenerSet(facts: ListenerSetFacts, input: ConditionInput): Description {
  const { generation } = input;
  const listeners = facts.listeners.map((listener) => describeListener(listener, facts, input));
  const invalid = aboutListeners(facts, 'ListenersNotValid', (each) =>
    isUsable(each) ? undefined : (refusalOf(each) ?? each.unresolved),
  );
  const refused = facts.refused ?? (facts.listeners.some(isUsable) ? undefined : invalid);
  const accepted =
    refused === undefined && invalid !== undefined
      ? condition('Accepted', 'True', invalid, generation)
      : unless(refused, 'Accepted', generation);
  const runs =
    refused === undefined ? gatewayProgrammed(facts, listeners, input) : unless(refused, 'Programmed', generation);
  return { conditions: [accepted, runs], gatewayApi: { kind: 'listenerSet', listeners } };
}

const insecure = {
  reason: 'ConfigurationChanged',
  message: 'The mode AllowInsecureFallback accepts clients without a valid certificate.',
};

function describeListener(listener: ListenerFacts, gateway: HolderFacts, input: ConditionInput): ListenerStatus {
  const { name, supportedKinds, attachedRoutes, conflict, overlap, unresolved } = listener;
  const { generation } = input;
  const conditions = [
    unless(refusalOf(listener), 'Accepted', generation),
    unless(unresolved, 'ResolvedRefs', generation),
    listenerProgrammed(listener, gateway, input),
    conflict === undefined
      ? condition('Conflicted', 'False', { reason: 'NoConflicts', message: '' }, generation)
      : condition('Conflicted', 'True', conflict, generation),
    ...(overlap === undefined ? [] : [condition('OverlappingTLSConfig', 'True', overlap, generation)]),
  ];
  return { name, supportedKinds, attachedRoutes, conditions };
}

function refusalOf({ refused, conflict }: ListenerFacts): Fault<string> | undefined {
  return refused ?? conflict;
}

function listenerProgrammed(listener: ListenerFacts, gateway: HolderFacts, input: ConditionInput): Condition {
  const { unit, conflict } = listener;
  if (gateway.kind === 'listenerSet' && conflict !== undefined) return unless(conflict, 'Programmed', input.generation);
  const fault = gateway.refused ?? refusalOf(listener) ?? (unit === null ? listener.unresolved : undefined);
  if (fault !== undefined) return notServed(fault.message, input.generation);
  if (unit !== null) return running(new Map([[unit, input.units.get(unit) ?? null]]), input);
  const { message = 'The listener has no port on the proxies yet.' } = gateway.unserved ?? {};
  return unless({ reason: 'Pending', message }, 'Programmed', input.generation);
}

function gatewayAccepted(facts: GatewayFacts, generation: number): Condition {
  const invalid = aboutListeners(facts, 'ListenersNotValid', refusalOf);
  if (facts.refused !== undefined || invalid === undefined) return unless(facts.refused, 'Accepted', generation);
  const someValid = facts.listeners.some((listener) => refusalOf(listener) === undefined);
  return condition('Accepted', someValid ? 'True' : 'False', invalid, generation);
}

/** The first fault among the listeners, as a fault of the Gateway. */
function aboutListeners(
  { listeners }: HolderFacts,
  reason: string,
  faultOf: (listener: ListenerFacts) => Fault<string> | undefined,
): Fault<string> | undefined {
  const [first, ...more] = listeners.filter((listener) => faultOf(listener) !== undefined);
  if (first === undefined) return undefined;
  const others = more.length === 0 ? '' : ` (also: ${more.map(({ name }) => name).join(', ')})`;
  return { reason, message: `Listener ${first.name}: ${faultOf(first)?.message}${others}` };
}

/** One running listener is enough, because the others have their own conditions. */
function gatewayProgrammed(facts: HolderFacts, listeners: readonly ListenerStatus[], input: ConditionInput): Condition {
  if (facts.refused !== undefined) return notServed(facts.refused.message, input.generation);
  const all = listeners.flatMap(({ conditions }) =>
    conditions.filter(({ type }) => type === conditionTypes.programmed),
  );
  const valid = all.filter(
    ({ reason }, at) => reason !== conditionReasons.refused && facts.listeners[at]?.conflict === undefined,
  );
  const [first] = valid;
  if (first === undefined) return notServed('None of the listeners can be served.', input.generation);
  if (facts.unserved !== undefined) return unless(facts.unserved, 'Programmed', input.generation);
  // The units other than the ports carry the certificates.
  const ports = new Set(facts.listeners.map(({ unit }) => unit));
  const own = running(new Map([...input.units].filter(([unit]) => !ports.has(unit))), input);
  if (own.status === 'False' && own.reason !== conditionReasons.noProxy) return own;
  const pending = [...valid, own].find(({ status }) => status === 'Unknown');
  return pending ?? valid.find(({ status }) => status === 'True') ?? first;
}

function running(units: WantedUnits, input: ConditionInput): Condition {
  const found = programmed({ ...input, units, diagnostics: [] }, []);
  if (found.reason !== conditionReasons.unused) return found;
  return { ...found, reason: conditionReasons.noProxy, message: 'No proxy of this Gateway is connected.' };
}

export function describeRoute(facts: RouteFacts, parentRefs: readonly Mapping[], input: ConditionInput): Description {
  const { generation } = input;
  const resolved = unless(facts.unresolved, 'ResolvedRefs', generation);
  const isService = ({ index }: ParentFacts): boolean => parentRefs[index]?.['kind'] === 'Service';
  const isOfMesh = facts.parents.every(isService);
  const partly = facts.dropped === undefined ? [] : [partiallyInvalid(facts.dropped, generation)];
  const entries = facts.parents.flatMap(
    ({ index, controller, idle = false, refused = facts.refused }): EntryStatus[] => {
      const ref = parentRefs[index];
      if (ref === undefined) return [];
      const diagnostics = input.diagnostics.filter(({ path }) => concerns(path, index));
      const served =
        refused === undefined
          ? [forParent(routeProgrammed({ ...input, diagnostics, idle }, isOfMesh), ref), ...partly]
          : [];
      const conditions = withFindings([unless(refused, 'Accepted', generation), resolved, ...served], diagnostics);
      return [{ ref, parent: index, controller, conditions }];
    },
  );
  const refusal = facts.parents.find(({ refused }) => refused !== undefined)?.refused ?? facts.refused;
  const accepting = facts.refused === undefined ? facts.parents.filter(({ refused }) => refused === undefined) : [];
  const runs =
    accepting.length > 0
      ? routeProgrammed({ ...input, idle: accepting.every(({ idle }) => idle) }, isOfMesh)
      : notServed(`No ${isOfMesh ? 'service' : 'Gateway'} accepts the route.`, generation);
  return {
    conditions: [unless(refusal, 'Accepted', generation), resolved, runs],
    gatewayApi: { kind: 'parents', entries },
  };
}

/**
 * While a route is not in use, its status for a parent has this condition with the value False, instead of Programmed.
 */
export const inUseType = 'easegress.megaease.com/InUse';

/**
 * Replaces Programmed by InUse for a route that gets no requests, because other routes take them or no sidecar calls
 * the service. That state is no fault and may never end, but tools such as Argo CD would wait for Programmed to become
 * True.
 */
function forParent(runs: Condition, parentRef: Mapping): Condition {
  const lacksCallers = parentRef['kind'] === 'Service' && runs.reason === conditionReasons.noProxy;
  const isUnused = runs.reason === conditionReasons.unused || lacksCallers;
  return isUnused ? condition(inUseType, 'False', runs, runs.observedGeneration) : runs;
}

function routeProgrammed(input: ConditionInput, isOfMesh: boolean): Condition {
  // Errors that keep the whole route from being served come before the faults of its rules.
  const errors = input.diagnostics
    .filter(({ severity }) => severity === 'error')
    .toSorted((a, b) => Number(a.path.startsWith('spec.rules')) - Number(b.path.startsWith('spec.rules')));
  const idle = input.idle === true || input.units.size === 0;
  const found = programmed({ ...input, idle }, errors);
  if (isOfMesh && (found.reason === conditionReasons.unused || found.reason === conditionReasons.noProxy)) {
    return {
      ...found,
      reason: conditionReasons.noProxy,
      message: "No sidecar that calls the route's services is connected.",
    };
  }
  if (found.reason !== conditionReasons.unused) return found;
  return idle
    ? { ...found, message: 'None of the listeners that the route is attached to serves it.' }
    : { ...found, reason: conditionReasons.noProxy, message: "No proxy of the route's Gateways is connected." };
}

function partiallyInvalid({ reason, message }: Fault<string>, generation: number): Condition {
  return condition('PartiallyInvalid', 'True', { reason, message: `Dropped Rule: ${message}` }, generation);
}

export function describePolicy(facts: PolicyFacts, ancestors: readonly Ancestor[], input: ConditionInput): Description {
  const { generation } = input;
  const conditions = [
    unless(facts.refused, 'Accepted', generation),
    unless(facts.unresolved, 'ResolvedRefs', generation),
  ];
  const entries = ancestors.map((each) => ({ ...each, conditions: withFindings(conditions, input.diagnostics) }));
  return { conditions, gatewayApi: { kind: 'ancestors', entries } };
}

/** An object that is not ours is neither accepted nor refused. */
export function describeForeign(generation: number): Pick<Description, 'conditions'> {
  const fault = { reason: conditionReasons.unused, message: 'It does not belong to a GatewayClass of this gateway.' };
  return { conditions: [unless(fault, 'Programmed', generation)] };
}

function notServed(message: string, generation: number): Condition {
  return unless({ reason: conditionReasons.refused, message }, 'Programmed', generation);
}

/** A condition that is True unless there is a fault. While True, its reason equals its type. */
export function unless(fault: Fault<string> | undefined, type: string, generation: number): Condition {
  return fault === undefined
    ? condition(type, 'True', { reason: type, message: '' }, generation)
    : condition(type, 'False', fault, generation);
}

function condition(type: string, status: Condition['status'], why: Fault<string>, generation: number): Condition {
  const reason = conditionReasons.named(why.reason);
  // The brand only keeps types and reasons apart.
  return { type: type as Condition['type'], status, reason, message: why.message, observedGeneration: generation };
}
