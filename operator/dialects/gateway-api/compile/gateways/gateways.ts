// Validates a Gateway and its listeners, and the listeners of each of its ListenerSets. Routes attach to the results
// (attach.ts), and gateway-units.ts and listener-set-units.ts turn them into units and facts. The results depend neither
// on routes nor on the content of a valid certificate.

import { diagnostic, type Diagnostic } from '#proxy/common/contract/diagnostics.ts';
import type { Origin } from '#proxy/common/contract/units/units.ts';
import { sameValue } from '#proxy/common/primitives/same-value.ts';
import type { GatewayListener, GatewaySpec } from '#operator/dialects/gateway-api/resources/gateway.ts';
import { ingressOptions } from '#operator/dialects/ingress/compile/options.ts';
import { keyOf } from '#operator/resources/object.ts';
import { objects } from '#operator/compile/engine/inputs.ts';
import { fleetInput } from '#operator/compile/listeners/fleet.ts';
import { listenerOf } from '#proxy/common/contract/units/names.ts';
import type { Fault, GatewayFacts, ListenerFacts, ListenerRefusal } from '../facts.ts';
import { type CellKind, type Reader, levels } from '#operator/compile/engine/graph.ts';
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
  hasFilters,
  hasTls,
  routabilityObstacle,
  streamModeOf,
  terminatesTls,
  managerOf,
} from './listener-rules.ts';
import { admits, gatewayBehind, listenerOrder, maxSetListeners } from './listener-sets.ts';
import { gatewayOptions } from '../options.ts';
import { findGateway } from './port-settings.ts';
import { allocatedPort, sharedPort, wantedPort, type WantedPort } from './ports.ts';
import { privacyObstacle } from './shared-address.ts';
import { earlierRivals, hasRivalsBelow, overLimitCell, setsTerminateTls } from './set-rivals.ts';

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

/** The listeners of a Gateway or of a ListenerSet. */
export interface HolderState extends Pick<GatewayFacts, 'unserved'> {
  readonly listeners: readonly ListenerState[];
  readonly diagnostics: readonly Diagnostic[];
}

export interface GatewayState extends HolderState, Pick<GatewayFacts, 'refused'> {
  readonly placement: Placement;
  /** The `controllerName` of the Gateway's class, unless it is the operator's own. */
  readonly controller?: string;
}

interface Holder extends Listeners {
  readonly origin: Origin;
  readonly diagnostics: Diagnostic[];
  readonly conflictOf: (listener: GatewayListener, index: number) => Conflict | null;
  readonly isOverLimit: (index: number) => boolean;
}

/** What the listeners of a Gateway and of its ListenerSets have in common. */
interface ValidationContext extends Pick<GatewayFacts, 'refused'> {
  readonly read: Reader;
  /** `namespace/name`. */
  readonly gateway: string;
  readonly origin: Origin;
  readonly spec: GatewaySpec;
  readonly placement: Placement;
  readonly obstacle: GatewayFacts['unserved'];
  /** False if a fault of the Gateway keeps all listeners from being served. */
  readonly isOpen: boolean;
  /**
   * True with strict tenancy on shared ports, where a listener of one tenant must not take a host from another tenant's
   * routes.
   */
  readonly isolatesTenants: boolean;
  /** The findings about the Gateway. */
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
    const validation = validateGateway(read, key);
    if (validation === null) return null;
    const { origin, spec, placement, refused, diagnostics } = validation;
    const own = validateListeners(validation, {
      origin,
      diagnostics,
      listeners: spec.listeners,
      conflictOf: (listener) => conflictOf(listener, spec),
      isOverLimit: () => false,
    });
    return { placement, refused, ...own, ...adoptedControllerOf(read, spec.gatewayClassName) };
  },
};

/**
 * The validated listeners of a ListenerSet. Null unless one of our Gateways admits the ListenerSet. Key: its object
 * key.
 */
export const setStateCell: CellKind<HolderState | null> = {
  name: 'listener-set-state',
  level: levels.objects,
  same: sameValue,
  compute(key, read) {
    const { object: set, source } = read.get(objects, key) ?? {};
    const gateway = gatewayBehind(read, key);
    if (set?.kind !== 'ListenerSet' || source === undefined || gateway === null) return null;
    const parent = findGateway(read, gateway)?.object ?? null;
    const validation = parent !== null && admits(read, parent, set) ? validateGateway(read, gateway) : null;
    if (validation === null) return null;
    const overLimit = read.get(overLimitCell, gateway);
    return validateListeners(validation, {
      origin: source.origin,
      diagnostics: [],
      listeners: set.spec.listeners,
      conflictOf(listener, index) {
        const own = { order: listenerOrder(set, index), namespace: set.namespace, listener };
        const earlier = earlierRivals(read, gateway, own, validation.isolatesTenants);
        return conflictWithEarlier(listener, { listeners: [...validation.spec.listeners, ...earlier] });
      },
      isOverLimit: (index) => overLimit !== null && listenerOrder(set, index) >= overLimit,
    });
  },
};

/** Validates everything but the listeners. Null if the Gateway does not exist or is not ours. */
function validateGateway(read: Reader, gateway: string): ValidationContext | null {
  const parsed = findGateway(read, gateway);
  if (parsed === null || parsed.object === null) return null;
  const { spec } = parsed.object;
  const { origin } = parsed.source;
  const found = classOf(read, spec.gatewayClassName);
  if (found.state !== 'ours' && found.state !== 'refused') return null;
  const placement: Placement = found.state === 'ours' ? placed(read, found.placement, gateway) : { kind: 'shared' };
  const refusal = found.state === 'ours' ? gatewayRefusal(spec) : classRefusal(spec, found.finding);
  const obstacle =
    refusal === null
      ? (routabilityObstacle(spec, placement.kind === 'separate') ??
        obstacleOf(read, spec, placement) ??
        privacyObstacle(read, parsed.object, placement))
      : null;
  const diagnostics = [refusal ?? obstacle].flatMap((fault) =>
    fault === null ? [] : [diagnostic('GatewayNotAccepted', origin, fault.field, fault.message)],
  );
  const refused = spec.fault === null ? faultOf(refusal) : { reason: 'Invalid' as const, message: spec.fault };
  return {
    read,
    gateway,
    origin,
    spec,
    placement,
    refused,
    obstacle: faultOf(obstacle),
    isOpen: refused === undefined && obstacle === null,
    isolatesTenants: placement.kind === 'shared' && isStrict(read),
    diagnostics,
    validations: new Map(),
  };
}

/**
 * When files are checked, no Service gives a separate Gateway its address. A fleet per Gateway keeps their ports apart.
 */
function placed(read: Reader, placement: Placement, gateway: string): Placement {
  const isAssumed = placement.kind === 'separate' && read.get(gatewayOptions, '').assumesChart === true;
  return isAssumed ? { kind: 'separate', fleet: gateway.replace('/', '.') } : placement;
}

export function isAccepted({ facts }: ListenerState): boolean {
  return facts.refused === undefined && facts.conflict === undefined;
}

/** Returns the reason `Pending` while a Gateway's own Service lacks the port of an accepted listener. */
export function waitingForPorts(placement: Placement, listeners: readonly ListenerState[]): GatewayFacts['unserved'] {
  const isWaiting =
    placement.kind === 'separate' && listeners.some((each) => isAccepted(each) && each.bindPort === null);
  return isWaiting
    ? { reason: 'Pending', message: 'the Service of the Gateway does not have all of its ports yet' }
    : undefined;
}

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

function validateListeners(validation: ValidationContext, holder: Holder): HolderState {
  const { placement, isOpen, obstacle } = validation;
  const listeners = holder.listeners.map((listener, index) => validateListener(validation, holder, listener, index));
  const unserved = isOpen ? waitingForPorts(placement, listeners) : obstacle;
  return { unserved, listeners, diagnostics: holder.diagnostics };
}

function validateListener(
  validation: ValidationContext,
  holder: Holder,
  listener: GatewayListener,
  index: number,
): ListenerState {
  const { read, gateway, placement, isolatesTenants } = validation;
  const { origin, diagnostics } = holder;
  const at = `spec.listeners[${index}]`;
  const { name, port, hostname = '' } = listener;
  const stream = streamModeOf(listener);
  const terminates = terminatesTls(listener);
  const clients = terminates ? validationOf(validation, port) : noValidation;
  const isOverLimit = holder.isOverLimit(index);
  const conflict = isOverLimit ? null : holder.conflictOf(listener, index);
  const rivals = isolatesTenants ? holder : validation.spec;
  const unsupported = conflict !== null && origin.kind === 'ListenerSet' ? null : listenerRefusal(listener);
  const unusable = unsupported ?? (lacksAuthority(clients) ? noAuthority : portClash(validation, rivals, listener));
  const invalid = isOverLimit ? tooMany : unusable;
  const bound =
    invalid === null && conflict === null
      ? bind(validation, wantedPort(listener, validation.origin.namespace, clients))
      : unbound;
  const refused = invalid ?? bound.refused;
  const kinds = kindsOf(listener);
  for (const [code, fault] of [
    ['ListenerNotAccepted', refused],
    ['ListenerConflict', conflict],
    ['ListenerReferenceInvalid', kinds.fault],
  ] as const) {
    const facts = fault === noAuthority ? { causePath: 'spec.tls.frontend' } : undefined;
    if (fault !== null) diagnostics.push(diagnostic(code, origin, `${at}.${fault.field}`, { ...fault, facts }));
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
          gateway,
          parent: keyOf(origin),
          name: origin.kind === 'Gateway' ? name : `${keyOf(origin)}/${name}`,
          placement,
          unit,
          port,
          scheme: hasTls(listener) ? 'https' : 'http',
          ...(stream === undefined ? {} : { stream }),
          hostname,
          narrower: narrowerThan(listener, rivals),
          ...(!isolatesTenants && hasRivalsBelow(read, gateway, listener) && { yieldsToSets: true }),
          ...(hasFilters(listener) && { hasFilters: true }),
          ...(validation.spec.hasEnvoyOrder === true && { hasEnvoyOrder: true }),
        };
  return { spec: listener, facts, served, bindPort, clients, secrets };
}

/** Listeners that the specification allows on one port, but that one port of ours cannot serve together. */
function portClash(
  validation: ValidationContext,
  rivals: Listeners,
  listener: GatewayListener,
): FieldFault<ListenerRefusal> | null {
  const { port } = listener;
  const stream = streamModeOf(listener);
  if (stream !== 'udp' && stream !== 'passthrough') return null;
  const isTerminated =
    rivals.listeners.some((other) => other.port === port && terminatesTls(other)) ||
    (!validation.isolatesTenants && setsTerminateTls(validation.read, validation.gateway, port));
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
