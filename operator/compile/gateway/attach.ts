// Attaches a route to the listeners of its parents. Each entry of `parentRefs` selects listeners by name and port; these must
// allow the route's kind and namespace, and share a hostname with it. Parents of other controllers are ignored.

import { diagnostic, type Diagnostic } from '#proxy/contract/diagnostics.ts';
import type { Origin } from '#proxy/contract/units.ts';
import { sameValue } from '#proxy/primitives/same-value.ts';
import type { LabelSelector } from '#operator/resources/gateway/gateway.ts';
import type { ParentRef } from '#operator/resources/gateway/shared.ts';
import type { CellKind, Reader } from '../graph.ts';
import { ingressOptions } from '../ingress/options.ts';
import { namespaceLabels, objects } from '../inputs.ts';
import type { AttachedListener, ParentReason, ParentVerdict, RouteAttachment } from './attachment.ts';
import { gatewayOf } from './claims.ts';
import { type GatewayState, gatewayStateCell, type ListenerState } from './gateways.ts';
import { intersect } from './hostnames.ts';
import { findGateway } from './port-settings.ts';

const unattached: RouteAttachment = { parents: [], listeners: [], diagnostics: [] };

/** Key: the object key of an HTTPRoute or a GRPCRoute. */
export const attachmentCell: CellKind<RouteAttachment> = {
  name: 'gateway-attachment',
  level: 3,
  same: sameValue,
  compute(key, read) {
    const { object, source } = read.get(objects, key) ?? {};
    if (source === undefined || (object?.kind !== 'HTTPRoute' && object?.kind !== 'GRPCRoute')) return unattached;
    const { origin } = source;
    const { parentRefs, hostnames } = object.spec;
    const parents: ParentVerdict[] = [];
    const listeners = new Map<ListenerState, AttachedListener>();
    const diagnostics: Diagnostic[] = [];
    for (const [index, reference] of parentRefs.entries()) {
      const gateway = gatewayOf(reference, origin.namespace);
      if (gateway === null) continue;
      const path = `spec.parentRefs[${index}]`;
      const state = read.get(gatewayStateCell, gateway);
      if (state === null) {
        if (isMissing(read, gateway)) diagnostics.push(parentNotFound(origin, path, gateway));
        continue;
      }
      const { accepting, reason, message } = select(read, { origin, hostnames }, { gateway, state, reference });
      parents.push({ index, gateway, reason, message, sections: accepting.map(({ spec }) => spec.name) });
      if (reason !== 'Accepted') diagnostics.push(diagnostic('RouteNotAttached', origin, path, message));
      else if (accepting.every(({ served }) => served === null) && state.unserved?.reason !== 'Pending') {
        const text = `no listener of Gateway ${gateway} that accepts the route is served; correct the errors of the Gateway`;
        diagnostics.push(diagnostic('ParentNotServed', origin, path, text));
      }
      for (const each of accepting) {
        const { served: listener } = each;
        if (listener !== null) listeners.set(each, { listener, hostnames: intersect(listener.hostname, hostnames) });
      }
    }
    if (parentRefs.length === 0) {
      const message = 'the route has no parent, so it is not served; name a Gateway';
      diagnostics.push(diagnostic('ParentNotServed', origin, 'spec.parentRefs', message));
    }
    return { parents, listeners: [...listeners.values()], diagnostics };
  },
};

/** A Gateway in a namespace that is not watched may exist. */
function isMissing(read: Reader, gateway: string): boolean {
  const { namespaces } = read.get(ingressOptions, '');
  return findGateway(read, gateway) === null && (namespaces.length === 0 || namespaces.includes(namespaceOf(gateway)));
}

function parentNotFound(route: Origin, path: string, gateway: string): Diagnostic {
  const message = `Gateway ${gateway} does not exist; create it, or correct \`name\` and \`namespace\``;
  return diagnostic('ParentNotServed', route, path, message);
}

interface Route {
  readonly origin: Origin;
  readonly hostnames: readonly string[];
}

interface Parent {
  readonly gateway: string;
  readonly state: GatewayState;
  readonly reference: ParentRef;
}

interface Selection {
  readonly accepting: readonly ListenerState[];
  readonly reason: ParentReason;
  readonly message: string;
}

function select(read: Reader, { origin, hostnames }: Route, { gateway, state, reference }: Parent): Selection {
  const { sectionName, port } = reference;
  const named = state.listeners.filter(
    ({ spec }) => (sectionName ?? spec.name) === spec.name && (port ?? spec.port) === spec.port,
  );
  if (state.listeners.length === 0) return refuse('NoMatchingParent', `Gateway ${gateway} is invalid; correct it`);
  if (named.length === 0) {
    const wanted = `${sectionName === undefined ? '' : ` named ${sectionName}`}${port === undefined ? '' : ` on port ${port}`}`;
    const present = listed(state.listeners.map(({ spec }) => `${spec.name} (port ${spec.port})`));
    return refuse('NoMatchingParent', `Gateway ${gateway} has no listener${wanted}; use one of ${present}`);
  }
  const ofKind = named.filter(({ facts }) => facts.supportedKinds.includes(origin.kind));
  const allowing = ofKind.filter((listener) => allowsNamespace(read, gateway, listener, origin.namespace));
  if (allowing.length === 0) {
    const [what, field] =
      ofKind.length === 0 ? [`${origin.kind}s`, 'kinds'] : [`routes from namespace ${origin.namespace}`, 'namespaces'];
    const message = `no selected listener of Gateway ${gateway} allows ${what}; change \`allowedRoutes.${field}\` there, or use another parent`;
    return refuse('NotAllowedByListeners', message);
  }
  const accepting = allowing.filter(({ spec }) => intersect(spec.hostname ?? '', hostnames).length > 0);
  if (accepting.length > 0) return { accepting, reason: 'Accepted', message: '' };
  const theirs = listed(allowing.map(({ spec }) => spec.hostname ?? ''));
  const message = `no listener of Gateway ${gateway} matches ${listed(hostnames)}; use a hostname that matches ${theirs}`;
  return refuse('NoMatchingListenerHostname', message);
}

function refuse(reason: ParentReason, message: string): Selection {
  return { accepting: [], reason, message };
}

const mostListed = 8;

function listed(all: readonly string[]): string {
  const texts = [...new Set(all)];
  return `${texts.slice(0, mostListed).join(', ')}${texts.length > mostListed ? ` and ${texts.length - mostListed} more` : ''}`;
}

function allowsNamespace(read: Reader, gateway: string, { spec }: ListenerState, namespace: string): boolean {
  const { from, selector } = spec.allowedRoutes.namespaces;
  if (from === 'Selector') return selector !== undefined && selects(selector, namespaceLabels(read, namespace));
  return from === 'All' || namespace === namespaceOf(gateway);
}

function selects({ matchLabels, matchExpressions }: LabelSelector, labels: Readonly<Record<string, string>>): boolean {
  const valueOf = (key: string): string | undefined => (Object.hasOwn(labels, key) ? labels[key] : undefined);
  return (
    Object.entries(matchLabels).every(([key, value]) => valueOf(key) === value) &&
    matchExpressions.every(({ key, operator, values }) => {
      const value = valueOf(key);
      const isListed = value !== undefined && values.includes(value);
      return { In: isListed, NotIn: !isListed, Exists: value !== undefined, DoesNotExist: value === undefined }[
        operator
      ];
    })
  );
}

function namespaceOf(gateway: string): string {
  return gateway.slice(0, gateway.indexOf('/'));
}
