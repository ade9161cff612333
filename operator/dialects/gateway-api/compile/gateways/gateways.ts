// Validates a Gateway, its listeners and the listeners of its ListenerSets. Routes attach to the result (attach.ts),
// and gateway-units.ts turns it into units and facts. The result depends neither on routes nor on the content of a
// valid certificate.

import { diagnostic, type Diagnostic } from '#proxy/common/contract/diagnostics.ts';
import type { Origin } from '#proxy/common/contract/units/units.ts';
import { sameValue } from '#proxy/common/primitives/same-value.ts';
import type { GatewayListener, GatewaySpec } from '#operator/dialects/gateway-api/resources/gateway.ts';
import { ingressOptions } from '#operator/dialects/ingress/compile/options.ts';
import { keyOf } from '#operator/resources/object.ts';
import type { TypedObject } from '#operator/resources/typed-object.ts';
import { fleetInput } from '#operator/compile/listeners/fleet.ts';
import type { Fault, GatewayFacts, ListenerFacts, ListenerRefusal } from '../facts.ts';
import { type CellKind, type Reader, levels } from '#operator/compile/engine/graph.ts';
import { listenerOf } from '#operator/compile/listeners/port-settings.ts';
import { isStrict } from '#operator/compile/tenancy/hosts.ts';
import type { Placement, ServedListener } from '../routes/attachment.ts';
import { adoptedControllerOf, classOf } from './classes.ts';
import { type ClientValidation, clientValidationOf, lacksAuthority, noValidation } from './client-validation.ts';
import { secretsOf } from './listener-certificates.ts';
import {
  type Conflict,
  conflictOf,
  conflictWithEarlier,
  type FieldFault,
  gatewayRefusal,
  kindsOf,
  listenerRefusal,
  type Listeners,
  narrowerThan,
  overlapOf,
  hasTls,
  streamModeOf,
  terminatesTls,
  managerOf,
} from './listener-rules.ts';
import { admittedSets, maxSetListeners } from './listener-sets.ts';
import { gatewayOptions } from '../options.ts';
import { findGateway } from './port-settings.ts';
import { allocatedPort, sharedPort, type WantedPort } from './ports.ts';

export interface ListenerState {
  readonly spec: GatewayListener;
  readonly facts: Omit<ListenerFacts, 'attachedRoutes' | 'unit'>;
  readonly served: ServedListener | null;
  /** The port on the proxy Pods, for a Gateway with ports of its own. */
  readonly bindPort: number | null;
  readonly clients: ClientValidation;
  /** `namespace/name` of its certificates. */
  readonly secrets: readonly string[];
}

export interface GatewayState extends Pick<GatewayFacts, 'refused' | 'unserved'> {
  readonly placement: Placement;
  /** The `controllerName` of the Gateway's class, unless it is the operator's own. */
  readonly controller?: string;
  readonly listeners: readonly ListenerState[];
  readonly diagnostics: readonly Diagnostic[];
  /** The ListenerSets that it admits, by object key. */
  readonly sets: Readonly<Record<string, SetState>>;
}

export type SetState = Pick<GatewayState, 'listeners' | 'diagnostics'>;

interface Holder extends Listeners {
  readonly origin: Origin;
  readonly diagnostics: Diagnostic[];
  /** The listeners that can take hosts from this holder's listeners. */
  readonly rivals: Listeners;
  readonly conflictOf: (listener: GatewayListener) => Conflict | null;
  /** How many of its listeners are within the Gateway's limit. */
  readonly room: number;
}

interface ValidationContext {
  readonly read: Reader;
  readonly origin: Origin;
  readonly spec: GatewaySpec;
  readonly placement: Placement;
  /** False if a fault of the Gateway keeps all listeners from being served. */
  readonly isOpen: boolean;
  readonly diagnostics: Diagnostic[];
  /** By port, because listeners on one port share the result and its findings. */
  readonly validations: Map<number, ClientValidation>;
}

/** Null if the Gateway does not exist or is not ours. Key: `namespace/name`. */
export const gatewayStateCell: CellKind<GatewayState | null> = {
  name: 'gateway-state',
  level: levels.objects,
  same: sameValue,
  compute(key, read) {
    const parsed = findGateway(read, key);
    if (parsed === null || parsed.object === null) return null;
    const { spec } = parsed.object;
    const { origin } = parsed.source;
    const found = classOf(read, spec.gatewayClassName);
    if (found.state !== 'ours' && found.state !== 'refused') return null;
    const placement: Placement = found.state === 'ours' ? placed(read, found.placement, key) : { kind: 'shared' };
    const refusal = found.state === 'ours' ? gatewayRefusal(spec) : classRefusal(spec, found.finding);
    const obstacle = refusal === null ? obstacleOf(read, spec, placement) : null;
    const diagnostics = [refusal ?? obstacle].flatMap((fault) =>
      fault === null ? [] : [diagnostic('GatewayNotAccepted', origin, fault.field, fault.message)],
    );
    const refused = spec.fault === null ? faultOf(refusal) : { reason: 'Invalid' as const, message: spec.fault };
    const isOpen = refused === undefined && obstacle === null;
    const validation: ValidationContext = {
      read,
      origin,
      spec,
      placement,
      isOpen,
      diagnostics,
      validations: new Map(),
    };
    const { listeners, sets } = validateAllListeners(validation, admittedSets(read, parsed.object));
    const isWaiting =
      isOpen &&
      placement.kind === 'separate' &&
      allListeners({ listeners, sets }).some((each) => isAccepted(each) && each.bindPort === null);
    const unserved = isWaiting ? waiting : faultOf(obstacle);
    return {
      placement,
      refused,
      unserved,
      listeners,
      sets,
      diagnostics,
      ...adoptedControllerOf(read, spec.gatewayClassName),
    };
  },
};

/**
 * When files are checked, no Service gives a separate Gateway its address. A fleet per Gateway keeps their ports apart.
 */
function placed(read: Reader, placement: Placement, gateway: string): Placement {
  const isAssumed = placement.kind === 'separate' && read.get(gatewayOptions, '').assumesChart === true;
  return isAssumed ? { kind: 'separate', fleet: gateway.replace('/', '.') } : placement;
}

/** The Gateway's own listeners come first. */
export function allListeners({ listeners, sets }: Pick<GatewayState, 'listeners' | 'sets'>): ListenerState[] {
  return [...listeners, ...Object.values(sets).flatMap((set) => set.listeners)];
}

export function isAccepted({ facts }: ListenerState): boolean {
  return facts.refused === undefined && facts.conflict === undefined;
}

const waiting = {
  reason: 'Pending',
  message: 'the Service of the Gateway does not have all of its ports yet',
} as const;

function classRefusal({ gatewayClassName }: GatewaySpec, { message }: Diagnostic): FieldFault<'InvalidParameters'> {
  const text = `GatewayClass ${gatewayClassName} is not accepted: ${message}`;
  return { reason: 'InvalidParameters', field: 'spec.gatewayClassName', message: text };
}

/** Why a valid Gateway cannot be served. */
function obstacleOf(
  read: Reader,
  { gatewayClassName, addresses }: GatewaySpec,
  placement: Placement,
): FieldFault<'NoResources' | 'AddressNotUsable'> | null {
  if (placement.kind === 'separate') {
    const { servicesIn, assumesChart } = read.get(gatewayOptions, '');
    if (servicesIn !== null || assumesChart === true) return null;
    const message = `Gateways of class ${gatewayClassName} need a Service of their own, which the operator may not create; set \`gatewayAPI.separate.enabled\` in the values of the chart`;
    return { reason: 'NoResources', field: 'spec.gatewayClassName', message };
  }
  // The address may be meant to keep the Gateway private, so it is not served on another one.
  const index = addresses.findIndex(({ value }) => value !== '');
  if (index === -1) return null;
  const remedy =
    read.get(fleetInput, '') === null
      ? 'set `address` in an HTTPServer on the same port instead, or in a cluster use a GatewayClass with the placement `separate`'
      : 'use a GatewayClass with the placement `separate`';
  const message = `Gateways of class ${gatewayClassName} share one address, so this one cannot have ${addresses[index]?.value}; ${remedy}`;
  return { reason: 'AddressNotUsable', field: `spec.addresses[${index}].value`, message };
}

function validateAllListeners(
  validation: ValidationContext,
  admitted: readonly TypedObject<'ListenerSet'>[],
): Pick<GatewayState, 'listeners' | 'sets'> {
  const { read, origin, spec, placement, diagnostics } = validation;
  // With strict tenancy, a listener of one tenant must not take a host from the routes of another.
  const isApart = placement.kind === 'shared' && admitted.length > 0 && isStrict(read);
  const { winners, conflicts } = settle(validation, admitted, isApart);
  const validated = (holder: Omit<Holder, 'rivals'>): ListenerState[] => {
    const whole = { ...holder, rivals: isApart ? holder : winners };
    return holder.listeners.map((listener, index) => validateListener(validation, whole, listener, index));
  };
  const own = { origin, diagnostics, listeners: spec.listeners, room: Infinity };
  const listeners = validated({ ...own, conflictOf: (listener) => conflictOf(listener, spec) });
  const sets: Record<string, SetState> = {};
  let room = maxSetListeners;
  for (const { kind, namespace, name, spec: stated } of admitted) {
    const set = { origin: { kind, namespace, name }, diagnostics: [], listeners: stated.listeners, room };
    const states = validated({ ...set, conflictOf: (listener) => conflicts.get(listener) ?? null });
    sets[keyOf(set.origin)] = { listeners: states, diagnostics: set.diagnostics };
    room -= states.length;
  }
  return { listeners, sets };
}

/** Finds the conflicts of ListenerSets. `winners` hold their port and hostname, in order of precedence. */
function settle(
  { read, origin, spec, placement }: ValidationContext,
  admitted: readonly TypedObject<'ListenerSet'>[],
  isApart: boolean,
): { readonly winners: Listeners; readonly conflicts: ReadonlyMap<GatewayListener, Conflict | null> } {
  const winners = [...spec.listeners];
  const tenants = new Map<GatewayListener, string>();
  const conflicts = new Map<GatewayListener, Conflict | null>();
  const all = admitted.flatMap((set) => set.spec.listeners.map((listener) => [listener, set.namespace] as const));
  for (const [listener, namespace] of all.slice(0, maxSetListeners)) {
    // Between tenants, the holder of a hostname wins (gateway-units.ts), even if its ListenerSet is newer.
    const earlier = isApart ? winners.filter((other) => (tenants.get(other) ?? namespace) === namespace) : winners;
    const conflict = conflictWithEarlier(listener, { listeners: earlier });
    conflicts.set(listener, conflict);
    // A listener with the wrong protocol for a shared port must not keep others from that port.
    const wanted = wantedPort(listener, origin, noValidation);
    if (conflict !== null || (placement.kind === 'shared' && 'unavailable' in sharedPort(read, wanted))) continue;
    winners.push(listener);
    if (listener.hostname !== undefined) tenants.set(listener, namespace);
  }
  return { winners: { listeners: winners }, conflicts };
}

function validateListener(
  validation: ValidationContext,
  holder: Holder,
  listener: GatewayListener,
  index: number,
): ListenerState {
  const { read, placement } = validation;
  const { origin, diagnostics } = holder;
  const at = `spec.listeners[${index}]`;
  const { name, port, hostname = '' } = listener;
  const stream = streamModeOf(listener);
  const terminates = terminatesTls(listener);
  const clients = terminates ? validationOf(validation, port) : noValidation;
  const conflict = holder.conflictOf(listener);
  const unsupported = conflict !== null && origin.kind === 'ListenerSet' ? null : listenerRefusal(listener);
  const unusable = unsupported ?? (lacksAuthority(clients) ? noAuthority : portClash(validation, holder, listener));
  const invalid = index >= holder.room ? tooMany : unusable;
  const bound =
    invalid === null && conflict === null
      ? bind(validation, wantedPort(listener, validation.origin, clients))
      : unbound;
  const refused = invalid ?? bound.refused;
  const kinds = kindsOf(listener);
  for (const [code, fault] of [
    ['ListenerNotAccepted', refused],
    ['ListenerConflict', conflict],
    ['ListenerReferenceInvalid', kinds.fault],
  ] as const) {
    if (fault !== null) diagnostics.push(diagnostic(code, origin, `${at}.${fault.field}`, fault.message));
  }
  const { secrets, unresolved } = terminates ? secretsOf(read, origin, listener, at) : { secrets: [], unresolved: [] };
  diagnostics.push(...unresolved.map(({ finding }) => finding));
  const [first] = [...clients.unresolved, ...unresolved];
  const facts = {
    name,
    supportedKinds: kinds.supported,
    refused: faultOf(refused),
    conflict: faultOf(conflict),
    unresolved: first === undefined ? faultOf(kinds.fault) : { reason: first.reason, message: first.finding.message },
    overlap: conflict === null ? overlapOf(listener, holder) : undefined,
  };
  const { unit, bindPort } = bound;
  const served: ServedListener | null =
    unit === null || (terminates && secrets.length === 0 && managerOf(listener) === null)
      ? null
      : {
          gateway: `${validation.origin.namespace}/${validation.origin.name}`,
          parent: keyOf(origin),
          name: origin.kind === 'Gateway' ? name : `${keyOf(origin)}/${name}`,
          placement,
          unit,
          port,
          scheme: hasTls(listener) ? 'https' : 'http',
          ...(stream === undefined ? {} : { stream }),
          hostname,
          narrower: narrowerThan(listener, holder.rivals),
        };
  return { spec: listener, facts, served, bindPort, clients, secrets };
}

function wantedPort(listener: GatewayListener, { namespace }: Origin, clients: ClientValidation): WantedPort {
  return { port: listener.port, https: hasTls(listener), stream: streamModeOf(listener), clients, namespace };
}

/** Listeners that the specification allows on one port, but that one port of ours cannot serve together. */
function portClash(
  validation: ValidationContext,
  { rivals }: Holder,
  listener: GatewayListener,
): FieldFault<ListenerRefusal> | null {
  const { port } = listener;
  const stream = streamModeOf(listener);
  const isTerminated = rivals.listeners.some((other) => other.port === port && terminatesTls(other));
  const taken = (why: string) =>
    ({ reason: 'PortUnavailable', field: 'port', message: `port ${port} ${why}; choose another port` }) as const;
  if (!isTerminated) return null;
  if (stream === 'udp' && validation.read.get(ingressOptions, '').http3) return taken('serves HTTP/3');
  const verifies = stream === 'passthrough' && validationOf(validation, port).clientAuth !== 'none';
  return verifies ? taken('verifies client certificates') : null;
}

const tooMany: FieldFault<ListenerRefusal> = {
  reason: 'TooManyListeners',
  field: 'name',
  message: `older ListenerSets of the Gateway already have ${maxSetListeners} listeners, which is the limit; use another Gateway`,
};

const noAuthority: FieldFault<ListenerRefusal> = {
  reason: 'NoValidCACertificate',
  field: 'port',
  message: 'no CA for the client certificates of this port is usable; correct the references in `spec.tls.frontend`',
};

function validationOf(
  { read, origin, spec, validations, diagnostics }: ValidationContext,
  port: number,
): ClientValidation {
  const known = validations.get(port);
  if (known !== undefined) return known;
  const clients = clientValidationOf(read, origin, spec, port);
  validations.set(port, clients);
  for (const { finding } of clients.unresolved) {
    if (!diagnostics.some(({ path }) => path === finding.path)) diagnostics.push(finding);
  }
  return clients;
}

interface Bound {
  readonly unit: string | null;
  readonly bindPort: number | null;
  readonly refused: FieldFault<ListenerRefusal> | null;
}

const unbound: Bound = { unit: null, bindPort: null, refused: null };

function bind({ read, origin, placement, isOpen }: ValidationContext, wanted: WantedPort): Bound {
  if (!isOpen) return unbound;
  if (placement.kind === 'separate') {
    const bindPort = allocatedPort(read, origin, wanted.port);
    const scope =
      wanted.stream === 'tcp' || wanted.stream === 'udp' ? `${placement.fleet}/${wanted.stream}` : placement.fleet;
    return bindPort === null ? unbound : { ...unbound, unit: listenerOf(bindPort, '', scope), bindPort };
  }
  const found = sharedPort(read, wanted);
  if ('unit' in found) return { ...unbound, unit: found.unit };
  return { ...unbound, refused: { reason: 'PortUnavailable', field: 'port', message: found.unavailable } };
}

function faultOf<Reason extends string>(fault: FieldFault<Reason> | null): Fault<Reason> | undefined {
  return fault === null ? undefined : { reason: fault.reason, message: fault.message };
}
