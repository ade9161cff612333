// Warns about the order of an HTTPServer's paths: those that earlier ones hide, and address lists whose refused clients
// reach the same backend by another path. What is cached only depends on the server's own spec.

import { getOrInsert } from '#proxy/common/primitives/collections.ts';
import { sameValue } from '#proxy/common/primitives/same-value.ts';
import type { Finding } from '#operator/resources/validation/finding.ts';
import type { HttpServerSpec, PathSpec, RuleSpec } from '#operator/resources/http-server/http-server.ts';
import type { PathText } from './path-texts.ts';
import { type HostGroup, type Route, RouteIndex, routesOf } from './route-index.ts';

type IpFilter = PathSpec['ipFilter'];

interface Search {
  readonly isRadix: boolean;
  readonly hosts: readonly (readonly HostGroup[])[];
  /** The remaining budget of lookups and comparisons. The search stops when it is used up. */
  steps: number;
}

/** The most findings for one object. Further ones appear once these are fixed. */
const maxFindings = 32;

/** These budgets keep the work proportional to the size of a rule. A typical path needs about ten steps. */
const stepsPerRule = 10_000;
const stepsPerPath = 50;

interface Suspicion extends Finding {
  /** The warning only applies if the different backends of these paths lead to the same servers. */
  readonly between?: readonly [open: PathSpec, listed: PathSpec];
}

interface Checked {
  readonly isRadix: boolean;
  /** The rules that it was compared with, by group. */
  readonly peers: readonly (readonly RuleSpec[])[];
  readonly findings: readonly Suspicion[];
}

const findingsBySpec = new WeakMap<HttpServerSpec, readonly Suspicion[]>();
const checkedRules = new WeakMap<RuleSpec, Checked>();

export function routeWarnings(
  spec: HttpServerSpec,
  sameServers: (open: PathSpec, listed: PathSpec) => boolean,
): Finding[] {
  const found: Finding[] = [];
  for (const suspicion of suspicionsOf(spec)) {
    if (found.length === maxFindings) break;
    const { code, path, message, between } = suspicion;
    if (code === found.at(-1)?.code && sameValue(path, found.at(-1)?.path)) continue;
    if (between === undefined || sameServers(...between)) found.push({ code, path, message });
  }
  return found;
}

function suspicionsOf(spec: HttpServerSpec): readonly Suspicion[] {
  const { rules, routerKind } = spec;
  if (rules.length < 2 && (rules[0]?.paths.length ?? 0) < 2) return [];
  return getOrInsert(findingsBySpec, spec, () => {
    const isRadix = routerKind === 'RadixTree';
    const index = new RouteIndex(rules, isRadix);
    return rules.flatMap((rule) => ofRule(rule, index.groupsOf(rule), isRadix));
  });
}

/** After an edit, only the rules that share hosts with a changed one are checked again. */
function ofRule(rule: RuleSpec, hosts: Search['hosts'], isRadix: boolean): readonly Suspicion[] {
  const peers = [...new Set(hosts.flat())].map(({ rules }) => rules);
  const known = checkedRules.get(rule);
  if (known?.isRadix === isRadix && samePeers(known.peers, peers)) return known.findings;
  const routes = routesOf(rule, isRadix);
  const search = { isRadix, hosts, steps: stepsPerRule + stepsPerPath * routes.length };
  const hiders = routes.map((route) => hiderOf(route, search));
  const reached = routes.filter((_, at) => hiders[at] === null);
  const findings = [
    ...hidden(rule, routes, hiders),
    ...bypassed(reached, search, 'rule'),
    ...bypassed(reached, search, 'path'),
  ];
  checkedRules.set(rule, { isRadix, peers, findings });
  return findings;
}

function samePeers(before: Checked['peers'], now: Checked['peers']): boolean {
  return (
    before.length === now.length &&
    before.every(
      (rules, group) => rules.length === now[group]?.length && rules.every((rule, at) => rule === now[group]?.[at]),
    )
  );
}

function* hidden(rule: RuleSpec, routes: readonly Route[], hiders: readonly (Route | null)[]): Generator<Finding> {
  const isWhole = routes.length > 1 && routes.length === rule.paths.length && !hiders.includes(null);
  for (const [at, route] of routes.entries()) {
    const hider = hiders[at] ?? null;
    if (hider === null) continue;
    const what = isWhole ? 'rule' : 'path';
    const hasList = restricts(rule.ipFilter) || restricts(route.path.ipFilter);
    const effect = hasList ? ' and its `ipFilter` has no effect' : '';
    const message = `this ${what} gets no requests${effect}, because earlier paths such as ${titleOf(hider)} match all of them; move it up, or narrow those paths`;
    yield { code: 'RouteNeverMatches', path: placeOf(route, what), message };
    if (isWhole) return;
  }
}

/** One of the earlier routes that together take all requests of `route`. Null if some request gets through. */
function hiderOf(route: Route, search: Search): Route | null {
  const { methods } = route.path;
  let hider: Route | null = null;
  for (const groups of search.hosts) {
    for (const text of route.texts) {
      const lists = covering(route, { groups, text }, search);
      for (const method of methods.length === 0 ? anyMethod : methods) {
        hider = firstBefore(route, lists, method, search);
        if (hider === null) return null;
      }
    }
  }
  return hider;
}

const anyMethod = [''];

function firstBefore(route: Route, lists: readonly (readonly Route[])[], method: string, search: Search): Route | null {
  for (const list of lists) {
    for (const other of list) {
      if (other.order >= route.order || !spend(search, costOf(other))) break;
      // Within a rule, RadixTree prefers the more specific path.
      if (search.isRadix && other.rule === route.rule && other.path.path !== route.path.path) continue;
      const admits = isImplied(other.rule.ipFilter, route) && isImplied(other.path.ipFilter, route);
      if (admits && takes(other.path, method) && asksNoMore(other.path, route.path)) return other;
    }
  }
  return null;
}

function* bypassed(routes: readonly Route[], search: Search, level: 'rule' | 'path'): Generator<Suspicion> {
  for (const route of routes) {
    if (search.steps < 0) return;
    if (!restricts(route[level].ipFilter)) continue;
    const takers = search.hosts.flatMap((groups) =>
      route.texts.map((text) => nextTaker(route, { groups, text, level }, search)),
    );
    for (const open of new Set(takers)) {
      if (open === undefined || !servesAlike(open.path, route.path)) continue;
      const isSame = backendFields.every((field) => sameValue(open.path[field], route.path[field]));
      const message = `clients that this \`ipFilter\` refuses go on to ${titleOf(open)}, which ${isSame ? 'has the same backend' : 'leads to the same servers'}; add a path for the same requests right after this ${level}, whose pipeline answers 403`;
      const finding = { code: 'AddressListBypassed', path: [...placeOf(route, level), 'ipFilter'], message } as const;
      yield isSame ? finding : { ...finding, between: [open.path, route.path] };
    }
  }
}

/** One host and one text of a route. */
interface Part {
  readonly groups: readonly HostGroup[];
  readonly text: PathText;
}

interface Refusal extends Part {
  /** The level whose `ipFilter` refused the client. */
  readonly level: 'rule' | 'path';
}

/** The route that gets all requests of refused clients. A route that takes only some is an intended exception. */
function nextTaker(route: Route, refusal: Refusal, search: Search): Route | undefined {
  const { level } = refusal;
  const { isRadix } = search;
  const refusing = route[level].ipFilter;
  const passed = level === 'path' ? route.rule.ipFilter : undefined;
  const admits = (filter: IpFilter): boolean =>
    !restricts(filter) ||
    (!sameValue(filter, refusing) && (sameValue(filter, passed) || (isAllowList(refusing) && !isAllowList(filter))));
  const methods = route.path.methods.length === 0 ? anyMethod : route.path.methods;
  const isTaker = (other: Route): boolean =>
    (other.order > route.order || (isRadix && other.rule === route.rule)) &&
    admits(other.rule.ipFilter) &&
    admits(other.path.ipFilter) &&
    methods.every((method) => takes(other.path, method)) &&
    asksNoMore(other.path, route.path);
  const specificity = ({ texts: [first] }: Route): number =>
    isRadix && first !== undefined ? first.start.length * 2 + (first.kind === 'prefix' ? 0 : 1) : 0;
  return covering(route, refusal, search)
    .flatMap((list) => {
      const found = list.find((other) => !spend(search, costOf(other)) || isTaker(other));
      return found === undefined ? [] : [found];
    })
    .toSorted((a, b) => a.rule.index - b.rule.index || specificity(b) - specificity(a) || a.order - b.order)
    .find(() => search.steps >= 0);
}

const backendFields = ['backend', 'backendPool', 'meshService', 'mqttProxy'] as const;

/** If the paths treat requests differently, the address list selects between them, so it does have an effect. */
function servesAlike(open: PathSpec, listed: PathSpec): boolean {
  const fields = ['setHeaders', 'clientMaxBodySize', 'accessLog'] as const;
  return (
    fields.every((field) => sameValue(open[field], listed[field])) &&
    (open.rewriteTarget === '' || open.rewriteTarget === listed.rewriteTarget)
  );
}

function restricts(filter: IpFilter): boolean {
  return isAllowList(filter) || (filter?.blockIPs.length ?? 0) > 0;
}

function isAllowList(filter: IpFilter): boolean {
  return filter !== undefined && (filter.blockByDefault || filter.allowIPs.length > 0);
}

function isImplied(filter: IpFilter, { rule, path }: Route): boolean {
  return !restricts(filter) || sameValue(filter, rule.ipFilter) || sameValue(filter, path.ipFilter);
}

function takes({ methods }: PathSpec, method: string): boolean {
  return methods.length === 0 || methods.some((each) => each === method);
}

/** Whether the headers and queries that satisfy `narrow` also satisfy `wide`. */
function asksNoMore(wide: PathSpec, narrow: PathSpec): boolean {
  return (
    (wide.headers.length === 0 ||
      (wide.matchAllHeader === narrow.matchAllHeader && sameValue(wide.headers, narrow.headers))) &&
    (wide.queries.length === 0 ||
      (wide.matchAllQuery === narrow.matchAllQuery && sameValue(wide.queries, narrow.queries)))
  );
}

/** Comparing long lists costs more. */
function costOf({ rule, path }: Route): number {
  const addresses = (filter: IpFilter): number => (filter?.allowIPs.length ?? 0) + (filter?.blockIPs.length ?? 0);
  const values = (sum: number, condition: PathSpec['headers'][number]): number => sum + 4 + condition.values.length;
  const conditions = path.headers.reduce(values, 0) + path.queries.reduce(values, 0);
  return 1 + conditions + addresses(rule.ipFilter) + addresses(path.ipFilter);
}

function spend(search: Search, steps: number): boolean {
  search.steps -= steps;
  return search.steps >= 0;
}

/** Lists of the routes that match every request that `route` matches by `text`. */
function covering({ path }: Route, { groups, text }: Part, search: Search): (readonly Route[])[] {
  // Only CONNECT and `OPTIONS *` have no leading slash.
  const isRooted = text.start === '' && !path.methods.some((method) => method === 'CONNECT' || method === 'OPTIONS');
  const lists: (readonly Route[])[] = [];
  for (const group of groups) {
    if (search.steps < 0) return [];
    spend(search, group.covering(isRooted ? { ...text, start: '/' } : text, lists));
  }
  return lists;
}

function placeOf({ rule, path }: Route, level: 'rule' | 'path'): Finding['path'] {
  return ['spec', 'rules', rule.index, ...(level === 'path' ? ['paths', path.index] : [])];
}

function titleOf({ rule, path }: Route): string {
  const text = path.path || path.pathPrefix || path.pathRegexp;
  return `rules[${rule.index}].paths[${path.index}] (${text === '' ? 'any path' : JSON.stringify(text.slice(0, 80))})`;
}
