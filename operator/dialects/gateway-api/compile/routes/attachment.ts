// What a route learns about its parents. attach.ts computes it from the listeners of gateways.ts.

import type { Diagnostic } from '#proxy/common/contract/diagnostics.ts';
import type { StreamContent } from '#proxy/common/contract/units/stream-unit.ts';

/**
 * `shared`: the listeners are ports that Ingresses and HTTPServers also use. `separate`: the Gateway has ports of its own on
 * the proxies of `fleet`, behind its own Service.
 */
export type Placement = { readonly kind: 'shared' } | { readonly kind: 'separate'; readonly fleet: string };

/** A listener of a Gateway that serves requests. Its unit and its certificates are emitted with the Gateway. */
export interface ServedListener {
  /** `namespace/name` of the Gateway. */
  readonly gateway: string;
  /** The object key of the Gateway or ListenerSet that has the listener. */
  readonly parent: string;
  /** Unique within the Gateway, for the names of units. */
  readonly name: string;
  readonly placement: Placement;
  /** Name of the listener unit. Listeners on the same port have the same unit. */
  readonly unit: string;
  /** The port as clients see it. */
  readonly port: number;
  /** `https` if the port has TLS. */
  readonly scheme: 'http' | 'https';
  /** Absent for HTTP and HTTPS. */
  readonly stream?: StreamContent['mode'];
  /** In lower case. `*.a.io` stands for one or more labels, and `` for any host. */
  readonly hostname: string;
  /**
   * The more specific hostnames of the Gateway's own listeners on this port, including listeners that are not served.
   * With strict tenancy on a shared port, the hostnames come from the Gateway or ListenerSet that has this listener.
   */
  readonly narrower: readonly string[];
  /**
   * Set if listeners of ListenerSets have more specific hostnames too. There may be thousands, so set-rivals.ts looks
   * them up on demand.
   */
  readonly yieldsToSets?: true;
  /** Requests must pass the listener's filters before a route is chosen (gateways/listener-filters.ts). */
  readonly hasFilters?: true;
  /** Matches are ordered as in Envoy Gateway (envoy-order.ts). */
  readonly hasEnvoyOrder?: true;
}

export interface AttachedListener {
  readonly listener: ServedListener;
  /** The intersection of the route's hostnames with the listener's, written like `hostname`. Never empty. */
  readonly hostnames: readonly string[];
}

export type ParentReason = 'Accepted' | 'NoMatchingParent' | 'NotAllowedByListeners' | 'NoMatchingListenerHostname';

/** The verdict on one entry of `parentRefs` that names one of our Gateways, or one of its ListenerSets. */
export interface ParentVerdict {
  /** Position in `spec.parentRefs`. */
  readonly index: number;
  /** `namespace/name` of the Gateway. */
  readonly gateway: string;
  /** The object key of the Gateway or ListenerSet. */
  readonly parent: string;
  /** The `controllerName` of the Gateway's class, unless it is the operator's own. */
  readonly controller: string | undefined;
  readonly reason: ParentReason;
  readonly message: string;
  /** Names of the listeners that accept the route, served or not. Empty unless the reason is `Accepted`. */
  readonly sections: readonly string[];
}

export interface RouteAttachment {
  /** Empty if the route belongs to other controllers. */
  readonly parents: readonly ParentVerdict[];
  /** Where the route is served. Each listener appears once. */
  readonly listeners: readonly AttachedListener[];
  readonly diagnostics: readonly Diagnostic[];
}
