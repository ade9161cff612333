// Applies operator/compile/routes/lost-restrictions.ts to the matches of an HTTPRoute or GRPCRoute.

import type { Diagnostic } from '#proxy/common/contract/diagnostics.ts';
import { sameValue } from '#proxy/common/primitives/same-value.ts';
import { type CellKind, levels, type Reader } from '#operator/compile/engine/graph.ts';
import { objects } from '#operator/compile/engine/inputs.ts';
import { meantPaths } from '#operator/compile/routes/literal-start.ts';
import {
  admitsNobody,
  bypassOf,
  expressionFor,
  lostRestriction,
  newBudget,
  restrictionsIn,
  type ServedPath,
} from '#operator/compile/routes/lost-restrictions.ts';
import {
  certainStart,
  type PathText,
  plainText,
  regexpText,
  segmentTexts,
} from '#operator/compile/routes/path-texts.ts';
import { anyHost } from '#operator/dialects/ingress/compile/claims.ts';
import { ingressPortCell } from '#operator/dialects/ingress/compile/listeners.ts';
import { ingressPaths } from '#operator/dialects/ingress/compile/lost-paths.ts';
import { titleOf } from '#operator/resources/object.ts';
import type { RouteFilter } from '../../resources/route-filters.ts';
import { widerHostnames } from '../hostnames.ts';
import { attachmentCell } from './attach.ts';
import type { ServedListener } from './attachment.ts';
import { routesFor } from './ingress-findings.ts';
import { hostVerdict } from './route-hosts.ts';
import { type Match, matchesOf, type RouteObject } from './matches.ts';

/** On a Gateway, expressions come after exact paths and before all prefixes (proxy/router/match-index.ts). */
const gatewayExpressionRank = 2 ** 17;

interface Surroundings {
  readonly served: () => readonly ServedPath[];
  readonly expressionRank: number;
}

/** The conditions of the paths that refuse requests in place of restricted matches. Adds their errors to `found`. */
export function closedMatches(
  read: Reader,
  route: RouteObject,
  { served, expressionRank }: Surroundings,
  found: Diagnostic[],
): Match['conditions'][] {
  const { kind, namespace, name } = route;
  const budget = newBudget();
  let others: readonly ServedPath[] | undefined;
  return matchesOf(route).lost.flatMap(({ rule, field, type, value, conditions }) => {
    const { texts, length } = meantPaths(value, type === 'RegularExpression');
    // A single path without a pattern has two texts: itself, and what is below it.
    const exact = type === 'Exact' && texts.length === 2 ? texts.find((text) => text.kind === 'exact') : undefined;
    const lost = {
      texts: exact === undefined ? texts : [exact],
      rank: exact !== undefined ? Infinity : type === 'RegularExpression' ? expressionRank : length,
      conditions: conditionTexts(conditions),
      restrictions: () => restrictionsOf(read, route, rule),
    };
    const bypass = bypassOf(lost, () => (others ??= served()), budget);
    if (bypass === undefined) return [];
    found.push(lostRestriction({ object: { kind, namespace, name }, path: field }, lost, bypass));
    const place =
      exact === undefined
        ? { pathRegexp: expressionFor(texts), pathLength: Math.max(bypass.rank, 1) }
        : { path: exact.start };
    return [{ ...conditions, ...place }];
  });
}

/** What competes for a hostname on one listener. */
export function onListener(read: Reader, listener: ServedListener, hostname: string): Surroundings {
  const hasIngresses = read.get(ingressPortCell, listener.scheme) === listener.unit;
  const pathsOf = (name: string): ServedPath[] => [
    ...routePaths(read, name, [listener.unit]),
    ...(hasIngresses ? ingressPaths(read, name || anyHost) : []),
  ];
  const served = (): ServedPath[] => [
    ...pathsOf(hostname),
    ...widerHostnames(hostname).flatMap(pathsOf).map(asLastResort),
  ];
  return { served, expressionRank: gatewayExpressionRank };
}

/** The matches of the routes that get requests for a host of Ingresses. */
export function pathsOnHost(read: Reader, host: string): ServedPath[] {
  const hostname = host === anyHost ? '' : host;
  const units = [read.get(ingressPortCell, 'http'), read.get(ingressPortCell, 'https')];
  const wider = widerHostnames(hostname).flatMap((other) => routePaths(read, other, units));
  return [...routePaths(read, hostname, units), ...wider.map(asLastResort)];
}

/** A path of a wider hostname only gets the requests that no path of the host matches. */
function asLastResort(path: ServedPath): ServedPath {
  return { ...path, rank: -2 };
}

function routePaths(read: Reader, hostname: string, units: readonly (string | null)[]): ServedPath[] {
  const keys = new Set(units.flatMap((unit) => (unit === null ? [] : read.get(hostRoutesCell, `${unit} ${hostname}`))));
  return [...keys].flatMap((key) => pathsOfRoute(read, key, gatewayExpressionRank));
}

/** The object keys of the routes that are served for a hostname. Key: the listener unit, a space, and the hostname. */
const hostRoutesCell: CellKind<readonly string[]> = {
  name: 'routes-of-hostname',
  level: levels.servers,
  same: sameValue,
  compute(key, read) {
    const [unit, hostname = ''] = key.split(' ');
    return [...routesFor(read, hostname)].filter((other) => {
      const { object: route, source } = read.get(objects, other) ?? {};
      if (source === undefined || (route?.kind !== 'HTTPRoute' && route?.kind !== 'GRPCRoute')) return false;
      // A route that may not use the host must not be able to close a path of another namespace.
      const isAllowed = (listener: ServedListener): boolean =>
        hostVerdict(read, { route, origin: source.origin, listener, hostname }).share !== null;
      const { listeners } = read.get(attachmentCell, other);
      return listeners.some(
        ({ listener, hostnames }) => listener.unit === unit && hostnames.includes(hostname) && isAllowed(listener),
      );
    });
  },
};

export function pathsOfRoute(read: Reader, key: string, expressionRank: number): ServedPath[] {
  const route = read.get(objects, key)?.object;
  if (route?.kind !== 'HTTPRoute' && route?.kind !== 'GRPCRoute') return [];
  return matchesOf(route).matches.map(({ rule, field, conditions }) => {
    const { path, pathPrefix, pathLength = expressionRank } = conditions;
    const redirects = route.spec.rules[rule]?.filters.some(({ type }) => type === 'RequestRedirect') === true;
    return {
      title: `\`${field}\` of ${titleOf(route)}`,
      texts: textsOf(conditions),
      rank: path === undefined ? (pathPrefix?.replace(/\/$/, '').length ?? pathLength) : Infinity,
      conditions: conditionTexts(conditions),
      restrictions: () => (redirects ? [admitsNobody] : restrictionsOf(read, route, rule)),
    };
  });
}

function conditionTexts({ methods, headers, queries }: Match['conditions']): string[] {
  return Object.entries({ methods, headers, queries }).flatMap(([field, list]) =>
    list.map((one) => JSON.stringify([field, one])),
  );
}

function textsOf({ path, pathPrefix, pathRegexp = '' }: Match['conditions']): PathText[] {
  if (path !== undefined) return [plainText('exact', path)];
  if (pathPrefix !== undefined) return segmentTexts(pathPrefix);
  const source = pathRegexp.replace(/^\^\(\?:\^?(.*?)(?:(?<!\\)\$)?\)\$$/s, '$1').replace(/^\^/, '');
  const text = regexpText(`^${source}$`);
  return [text.kind === 'pattern' ? { ...text, start: certainStart(source) } : text];
}

function restrictionsOf(read: Reader, { namespace, spec }: RouteObject, index: number): string[] {
  const rule = spec.rules[index];
  if (rule === undefined) return [];
  const { filters, backendRefs } = rule.unread ?? rule;
  const all: RouteFilter[] = [filters, ...backendRefs.map((ref) => ref.filters)].flat();
  const extensions = all.flatMap(({ extensionRef }) => extensionRef ?? []);
  // A rule without a backend or a redirect refuses everybody.
  const isBlock = rule.fault === null && backendRefs.length + filters.length === 0;
  return [
    ...(isBlock || rule.unread?.hasInvalidCheck === true ? [admitsNobody] : []),
    ...all.flatMap(({ externalAuth }) => (externalAuth === undefined ? [] : JSON.stringify([namespace, externalAuth]))),
    // What the filter of another controller does is unknown.
    ...extensions.flatMap(({ kind, name }) => (kind === 'Pipeline' || kind === 'Filter' ? [] : `${kind} ${name}`)),
    ...restrictionsIn(read, namespace, [...extensions, ...backendRefs]),
  ];
}
