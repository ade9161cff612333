// Attaches a route to the listeners of its parents. Each entry of `parentRefs` selects listeners by name and port; these must
// allow the route's kind and namespace, and share a hostname with it. Parents of other controllers are ignored.

import { diagnostic, type Diagnostic } from '#proxy/common/contract/diagnostics.ts';
import type { Origin } from '#proxy/common/contract/units/units.ts';
import { sameValue } from '#proxy/common/primitives/same-value.ts';
import type { ParentRef } from '#operator/dialects/gateway-api/resources/shared.ts';
import { type CellKind, type Reader, levels } from '#operator/compile/engine/graph.ts';
import { objects, watchedNamespaces } from '#operator/compile/engine/inputs.ts';
import { notFound } from '#operator/compile/tenancy/references.ts';
import { isRoute } from '../../resources/shared.ts';
import type { AttachedListener, ParentReason, ParentVerdict, RouteAttachment } from './attachment.ts';
import { parentOf } from '../claims.ts';
import { gatewayStateCell, type ListenerState, setStateCell } from '../gateways/gateways.ts';
import { intersect } from '../hostnames.ts';
import { gatewayBehind } from '../gateways/listener-sets.ts';
import { allowsNamespace } from '../gateways/namespaces.ts';

const unattached: RouteAttachment = { parents: [], listeners: [], diagnostics: [] };

/** Key: the object key of a route. */
export const attachmentCell: CellKind<RouteAttachment> = {
  name: 'gateway-attachment',
  level: levels.pipelines,
  same: sameValue,
  compute(key, read) {
    const { object, source } = read.get(objects, key) ?? {};
    if (source === undefined || !isRoute(object)) return unattached;
    const { origin } = source;
    const { parentRefs, hostnames } = object.spec;
    const parents: ParentVerdict[] = [];
    const listeners = new Map<string, AttachedListener>();
    const diagnostics: Diagnostic[] = [];
    for (const [index, reference] of parentRefs.entries()) {
      const parent = parentOf(reference, origin.namespace);
      if (parent === null) continue;
      const path = `spec.parentRefs[${index}]`;
      const title = parent.replace('/', ' ');
      const offer = read.get(offerCell, JSON.stringify([origin.kind, origin.namespace, reference]));
      if (offer === 'missing') diagnostics.push(parentNotFound(origin, path, parent));
      if (typeof offer === 'string') continue;
      const { gateway, controller, isPending } = offer;
      const { accepting, reason, message } = withHostnames(offer, hostnames, title);
      const sections = accepting.map(({ name }) => name);
      parents.push({ index, gateway, parent, controller, reason, message, sections });
      if (reason !== 'Accepted') diagnostics.push(diagnostic('RouteNotAttached', origin, path, message));
      else if (accepting.every(({ served }) => served === null) && !isPending) {
        const text = `no listener of ${title} that accepts the route is served; correct the errors of the ${reference.kind}`;
        diagnostics.push(diagnostic('ParentNotServed', origin, path, text));
      }
      for (const { name, served: listener } of accepting) {
        if (listener === null) continue;
        listeners.set(`${parent} ${name}`, { listener, hostnames: intersect(listener.hostname, hostnames) });
      }
    }
    if (parentRefs.length === 0) {
      const message = 'the route has no parent, so it is not served; name a Gateway';
      diagnostics.push(diagnostic('ParentNotServed', origin, 'spec.parentRefs', message));
    }
    return { parents, listeners: [...listeners.values()], diagnostics };
  },
};

interface Offer extends Selection, Pick<ParentVerdict, 'gateway' | 'controller'> {
  readonly isPending: boolean;
}

/**
 * The listeners that a parent offers to routes, before their hostnames are compared. Routes share this cell, so that
 * an edit of another listener or of a namespace's labels compiles none of them. `foreign` = the parent is not ours. Key:
 * the kind and the namespace of the route, and the entry of its `parentRefs`, as JSON.
 */
const offerCell: CellKind<Offer | 'missing' | 'foreign'> = {
  name: 'gateway-offer',
  level: levels.parents,
  same: sameValue,
  compute(key, read) {
    // Type-safe because only attachmentCell makes these keys.
    const [kind, namespace, reference] = JSON.parse(key) as [string, string, ParentRef];
    const parent = parentOf(reference, namespace) ?? '';
    const gateway = gatewayBehind(read, parent);
    const state = gateway === null ? null : read.get(gatewayStateCell, gateway);
    if (gateway === null || state === null) return isMissing(read, parent) ? 'missing' : 'foreign';
    const holder = parent.startsWith('Gateway/') ? state : read.get(setStateCell, parent);
    const offered = holder?.listeners ?? [];
    const selection = select(read, { kind, namespace }, { title: parent.replace('/', ' '), offered, reference });
    return { ...selection, gateway, controller: state.controller, isPending: holder?.unserved?.reason === 'Pending' };
  },
};

export function isMissingGateway(read: Reader, gateway: string): boolean {
  return isMissing(read, `Gateway/${gateway}`);
}

/** An object in a namespace that is not watched may exist. */
function isMissing(read: Reader, key: string): boolean {
  const namespaces = read.get(watchedNamespaces, '');
  return read.get(objects, key) === null && (namespaces.length === 0 || namespaces.includes(key.split('/')[1] ?? ''));
}

function parentNotFound(route: Origin, path: string, key: string): Diagnostic {
  const fault = notFound(key, { remedy: 'create it, or correct `name` and `namespace`' });
  return diagnostic('ParentNotServed', route, path, fault);
}

interface Parent {
  /** Kind and `namespace/name`. */
  readonly title: string;
  readonly offered: readonly ListenerState[];
  readonly reference: ParentRef;
}

interface Selection {
  readonly accepting: readonly (Pick<ListenerState, 'served'> & { readonly name: string; readonly hostname: string })[];
  readonly reason: ParentReason;
  readonly message: string;
}

function select(read: Reader, origin: Omit<Origin, 'name'>, { title, offered, reference }: Parent): Selection {
  const { sectionName, port } = reference;
  const named = offered.filter(
    ({ spec }) => (sectionName ?? spec.name) === spec.name && (port ?? spec.port) === spec.port,
  );
  if (offered.length === 0) return refuse('NoMatchingParent', `${title} is not accepted; correct it`);
  if (named.length === 0) {
    const wanted = `${sectionName === undefined ? '' : ` named ${sectionName}`}${port === undefined ? '' : ` on port ${port}`}`;
    const present = listed(offered.map(({ spec }) => `${spec.name} (port ${spec.port})`));
    return refuse('NoMatchingParent', `${title} has no listener${wanted}; use one of ${present}`);
  }
  const ofKind = named.filter(({ facts }) => facts.supportedKinds.includes(origin.kind));
  const namespaces = { own: reference.namespace ?? origin.namespace, other: origin.namespace };
  const allowing = ofKind.filter(({ spec }) => allowsNamespace(read, spec.allowedRoutes.namespaces, namespaces));
  if (allowing.length === 0) {
    const [what, field] =
      ofKind.length === 0 ? [`${origin.kind}s`, 'kinds'] : [`routes from namespace ${origin.namespace}`, 'namespaces'];
    const message = `no selected listener of ${title} allows ${what}; change \`allowedRoutes.${field}\` there, or use another parent`;
    return refuse('NotAllowedByListeners', message);
  }
  const accepting = allowing.map(({ spec, served }) => ({ name: spec.name, hostname: spec.hostname ?? '', served }));
  return { accepting, reason: 'Accepted', message: '' };
}

/** Keeps the listeners that share a hostname with the route. */
function withHostnames(offer: Selection, hostnames: readonly string[], title: string): Selection {
  if (offer.reason !== 'Accepted') return offer;
  const accepting = offer.accepting.filter(({ hostname }) => intersect(hostname, hostnames).length > 0);
  if (accepting.length > 0) return { accepting, reason: 'Accepted', message: '' };
  const theirs = listed(offer.accepting.map(({ hostname }) => hostname));
  const message = `no listener of ${title} matches ${listed(hostnames)}; use a hostname that matches ${theirs}`;
  return refuse('NoMatchingListenerHostname', message);
}

function refuse(reason: ParentReason, message: string): Selection {
  return { accepting: [], reason, message };
}

const maxListed = 8;

function listed(all: readonly string[]): string {
  const texts = [...new Set(all)];
  return `${texts.slice(0, maxListed).join(', ')}${texts.length > maxListed ? ` and ${texts.length - maxListed} more` : ''}`;
}
