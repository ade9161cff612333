// What compile knows about Gateway API objects, as data for their status (operator/dialects/gateway-api/status). The cell with the
// object's key returns them as `facts` in its Output. An object without facts is not ours.
//
// Facts record only faults, each with the specification's reason: if a fault is absent, its condition holds. Status
// adds generations, times, addresses and Programmed, which depends on the proxies.

import type { AddressRequest } from '../resources/routability.ts';
import { gatewayApiKinds } from '../resources/shared.ts';
import type { CompileDelta } from '#operator/compile/result.ts';

/** Why a condition does not hold. The message comes from the corresponding finding. */
export interface Fault<Reason extends string> {
  readonly reason: Reason;
  readonly message: string;
}

export type GatewayApiFacts = ClassFacts | GatewayFacts | ListenerSetFacts | RouteFacts | PolicyFacts;

export interface ClassFacts {
  readonly kind: 'class';
  readonly refused?: Fault<'InvalidParameters' | 'Unsupported'> | undefined;
  /** Whether its Gateways get a Service of their own. Some features need one. */
  readonly ownAddresses: boolean;
}

export interface GatewayFacts {
  readonly kind: 'gateway';
  /** Faults of the Gateway itself. Status derives ListenersNotValid from the listeners. */
  readonly refused?: Fault<'Invalid' | 'InvalidParameters' | 'UnsupportedAddress' | 'ListenersNotValid'> | undefined;
  /** The client certificate for backends. Status derives ListenersNotResolved from the listeners. */
  readonly unresolved?: Fault<'InvalidClientCertificateRef' | 'RefNotPermitted'> | undefined;
  /** It is valid but cannot be served, for example because its Service does not exist yet. */
  readonly unserved?: Fault<'Pending' | 'NoResources' | 'AddressNotAssigned' | 'AddressNotUsable'> | undefined;
  /** Whether it has a Service of its own. If not, its addresses are those that Ingresses get. */
  readonly ownAddresses: boolean;
  /** `spec.addresses`, if one of them has a `routability`. */
  readonly addressRequests?: readonly AddressRequest[];
  /** The desired Service. Absent while the Gateway is refused; an existing Service is then left unchanged. */
  readonly service?: WantedService | undefined;
  /** Some port accepts clients without a valid certificate (AllowInsecureFallback). */
  readonly insecureFrontend?: boolean | undefined;
  /** In the order of the spec. */
  readonly listeners: readonly ListenerFacts[];
  /** The number of accepted ListenerSets, if there are any. */
  readonly attachedSets?: number;
}

export interface ListenerSetFacts extends Pick<GatewayFacts, 'unserved' | 'listeners'> {
  readonly kind: 'listenerSet';
  /** Status derives ListenersNotValid from the listeners. */
  readonly refused?: Fault<ListenerSetRefusal> | undefined;
}

export type ListenerSetRefusal = 'Invalid' | 'NotAllowed' | 'ParentNotAccepted';

/** The Service that a Gateway needs. The leader creates it (operator/dialects/gateway-api/services). */
export interface WantedService {
  /** The audience of the proxies behind it; `default` for the release's own. */
  readonly fleet: string;
  readonly ports: readonly number[];
  /** Those of `ports` that serve HTTP/3 or UDPRoutes. */
  readonly udpPorts?: readonly number[];
  /** Those of `udpPorts` without TCP. */
  readonly udpOnly?: readonly number[];
  /** The values in `spec.addresses`, all of type IPAddress. Entries without a value are left out. */
  readonly addresses: readonly string[];
  /** The requested cluster IP, from an address with `routability: Cluster`. It is not listed in `addresses`. */
  readonly clusterIp?: string;
  /** All addresses have `routability: Cluster`, so the Service is of type ClusterIP whatever its fleet configures. */
  readonly isClusterOnly?: true;
  /** From `spec.infrastructure`. */
  readonly labels: Readonly<Record<string, string>>;
  readonly annotations: Readonly<Record<string, string>>;
}

export interface ListenerFacts {
  readonly name: string;
  /** Kinds of routes in the Gateway API's group, such as `HTTPRoute`. */
  readonly supportedKinds: readonly string[];
  readonly attachedRoutes: number;
  /** The listener unit that serves it, or null. It is Programmed once the proxies run that unit. */
  readonly unit: string | null;
  readonly refused?: Fault<ListenerRefusal> | undefined;
  /** Also makes Accepted false. */
  readonly conflict?: Fault<'HostnameConflict' | 'ProtocolConflict'> | undefined;
  readonly unresolved?: Fault<ListenerReference> | undefined;
  /** Its hostnames or certificates overlap with those of another listener on the port. It is served nevertheless. */
  readonly overlap?: Fault<'OverlappingHostnames' | 'OverlappingCertificates'> | undefined;
}

/** A ListenerSet is accepted if it has such a listener. */
export function isUsable({ refused, conflict, unresolved, unit }: ListenerFacts): boolean {
  return refused === undefined && conflict === undefined && (unresolved === undefined || unit !== null);
}

export type ListenerRefusal =
  | 'PortUnavailable'
  | 'TooManyListeners'
  | 'UnsupportedProtocol'
  | 'NoValidCACertificate'
  | 'InvalidListenerFilter'
  | 'UnsupportedValue';

export type ListenerReference =
  | 'InvalidCertificateRef'
  | 'InvalidRouteKinds'
  | 'InvalidListenerFilterRef'
  | 'RefNotPermitted'
  | 'InvalidCACertificateRef'
  | 'InvalidCACertificateKind';

export interface RouteFacts {
  readonly kind: 'route';
  /** Only the parentRefs that name one of our Gateways or a mesh service. */
  readonly parents: readonly ParentFacts[];
  /** The route is invalid as a whole. It applies to every parent that has no refusal of its own. */
  readonly refused?: Fault<RouteRefusal> | undefined;
  /** The first unresolved reference. */
  readonly unresolved?: Fault<RouteReference> | undefined;
  /** Only some rules are invalid. The specification requires the message to start with "Dropped Rule". */
  readonly dropped?: Fault<'UnsupportedValue' | 'IncompatibleFilters'> | undefined;
}

export interface ParentFacts {
  /** The position in `spec.parentRefs`. Status copies the reference from there. */
  readonly index: number;
  /** `namespace/name` of the Gateway, if the parent is a ListenerSet. */
  readonly gateway?: string;
  /** The `controllerName` of the Gateway's class, if it is not the operator's own. */
  readonly controller?: string;
  /** The route serves no request on this parent's listeners. */
  readonly idle?: true;
  readonly refused?: Fault<RouteRefusal> | undefined;
}

export type RouteRefusal =
  | 'NotAllowedByListeners'
  | 'NoMatchingListenerHostname'
  | 'NoMatchingParent'
  | 'UnsupportedValue'
  | 'IncompatibleFilters';

export type RouteReference = 'RefNotPermitted' | 'InvalidKind' | 'BackendNotFound' | 'UnsupportedProtocol';

/** Every BackendTLSPolicy has facts. Status finds its ancestors: our Gateways with a route to one of its targets. */
export interface PolicyFacts {
  readonly kind: 'policy';
  readonly refused?: Fault<'Conflicted' | 'Invalid' | 'TargetNotFound' | 'NoValidCACertificate'> | undefined;
  readonly unresolved?: Fault<'InvalidCACertificateRef' | 'InvalidKind' | 'RefNotPermitted'> | undefined;
}

/** The facts that a compile has changed, by object key; null = the object is no longer ours. */
export function gatewayFactsIn(delta: CompileDelta | undefined): Map<string, GatewayApiFacts | null> {
  const own = [...(delta?.facts ?? [])].filter(([key]) => gatewayApiKinds.has(key.slice(0, key.indexOf('/'))));
  // Type-safe because the cells of this dialect make the facts of its kinds.
  return new Map(own as [string, GatewayApiFacts | null][]);
}
