// Finds filters of a Pipeline or GlobalFilter that never run, that can only refuse a request after a server has received
// it, or that read a namespace that no node uses. If such a filter authenticates or checks addresses, that is an error.
// Also collects the warnings about misplaced filters and changing cache keys.

import { diagnostic, type Diagnostic } from '#proxy/common/contract/diagnostics.ts';
import { copiesIn, isCheck } from '#proxy/common/contract/units/copies.ts';
import { nodeName, successPath } from '#proxy/common/contract/units/flow.ts';
import { mappingOf, listOf } from '#proxy/common/primitives/mapping.ts';
import { isOn } from '#proxy/common/primitives/schema/dependency.ts';
import { nearest } from '#proxy/common/primitives/text/nearest.ts';
import { changingKeys } from './changing-keys.ts';
import { placementOf } from './filter-order.ts';
import {
  facts,
  type Filters,
  type KnownFilter,
  namesIn,
  type Node,
  type Visit,
  walkFlow,
  type WrittenPipeline,
} from './flow-walk.ts';
import type { FlowContent } from './flow.ts';
import type { Place } from '../engine/inputs.ts';
import { misplacedFilters } from './misplaced-filters.ts';

export function flowWarnings({ flow, names, filters, stage }: WrittenPipeline, { object, path }: Place): Diagnostic[] {
  // A Pipeline may be attached to a route. Routes that use it as their backend also ask lateLoginsOfBackend().
  const copies = copyNodes(flow, filters, true);
  const all = walkFlow(flow, filters, stage === 'after' ? facts.served : 0, { copies });
  const visited = Map.groupBy(all, ({ name }) => name);
  const namespaces = new Set(['DEFAULT', ...all.map(({ namespace }) => namespace)]);
  const ofFilters = names.flatMap((name, index) => {
    const at = `${path}.filters[${index}]`;
    const visits = visited.get(name);
    if (filters.get(name)?.schema.rendersErrors === true) return [];
    if (visits === undefined) {
      const message = namesIn(flow).includes(name)
        ? `filter ${name} never runs, because every request ends or jumps before it; move it up, or lead a \`jumpIf\` to it`
        : `filter ${name} never runs, because \`flow\` does not name it; add \`{filter: ${name}}\` to \`flow\``;
      const isLost = checksClients(filters.get(name)) && !isOutOfService(all, filters);
      return [
        isLost ? lostAuthentication({ object, path: at }, message) : diagnostic('FilterNeverRuns', object, at, message),
      ];
    }
    // An `afterPipeline` also sees the namespaces of the routes' pipelines.
    const unknown = stage === 'after' ? [] : unknownNamespaces(filters.get(name), namespaces, { object, path: at });
    if (hidesErrors(name, flow, filters)) return unknown;
    const isLost = visits.every((visit) => isLateAuthentication(visit, all));
    if (!isLost && !visits.every(isLateGuard)) return [...unknown, ...idleCaches(visits, all, { object, path: at })];
    const remedy = stage === 'after' ? 'move it to `beforePipeline`' : 'run it before the filter that calls the server';
    const message = `${visits[0]?.filter?.schema.kind ?? 'filter'} ${name} can only refuse a request after a server has had it; ${remedy}`;
    const place = { object, path: at };
    return [
      ...unknown,
      isLost ? lostAuthentication(place, message) : diagnostic('FilterRefusesTooLate', object, at, message),
    ];
  });
  return [
    ...ofFilters,
    ...misplacedFilters({ flow, names, filters, stage }, { object, path }),
    ...changingKeys(flow, names, filters, { object, path }),
  ];
}

/** The logins that only run after a queue has had the request. Where no backend follows, that queue is what they guard. */
export function lateLoginsOfBackend(flow: FlowContent, filters: Filters): string[] {
  const all = walkFlow(flow, filters, 0, { copies: copyNodes(flow, filters, false) });
  return [...Map.groupBy(all, ({ name }) => name)].flatMap(([name, visits]) =>
    visits.every((visit) => isLateAuthentication(visit, all)) ? name : [],
  );
}

/** The guards of copies, and the messages for queues that a backend makes copies. */
function copyNodes(flow: FlowContent, filters: Filters, backendFollows: boolean): Set<Node> {
  const { messages, trailing } = copiesIn(flow, (name) => filters.get(name));
  const guards = trailing.values().filter(({ filter }) => isCheck(filters.get(filter)));
  const queued = messages.keys().filter((node) => backendFollows && messages.get(node)?.includes('request'));
  return new Set([...guards, ...queued]);
}

function lostAuthentication({ object, path }: Place, message: string): Diagnostic {
  return diagnostic(
    'AuthenticationWithoutEffect',
    object,
    path,
    `${message}, or remove the filter to leave the route open`,
  );
}

function checksClients(filter: KnownFilter | undefined): boolean {
  return (filter?.schema.role === 'guard' && filter.schema.identifies === true) || checksAddresses(filter);
}

function checksAddresses(filter: KnownFilter | undefined): boolean {
  return filter?.schema.checksAddresses?.(filter.spec) === true;
}

/** Whether it is an address check for failed calls only, which shows their errors to the office and hides them from others. */
function hidesErrors(name: string, flow: FlowContent, filters: Filters): boolean {
  if (!checksAddresses(filters.get(name)) || namesIn([...successPath(flow)]).includes(name)) return false;
  const afterFailures = flow
    .filter(({ filter }) => filters.get(filter)?.schema.role === 'forwarder')
    .flatMap(({ jumpIf }) => Object.entries(jumpIf).flatMap(([result, target]) => (result === '' ? [] : target)));
  return flow.some((node) => node.filter === name && afterFailures.includes(nodeName(node)));
}

/** Whether a fixed response, such as a maintenance page, keeps all requests from the servers of the pipeline. */
function isOutOfService(all: readonly Visit[], filters: Filters): boolean {
  const isCall = (filter: KnownFilter | undefined): boolean => filter?.schema.role === 'forwarder';
  const { role, folderField, decorates } = all.at(-1)?.filter?.schema ?? {};
  const isFixed = role === 'responder' && folderField === undefined && decorates === undefined;
  return isFixed && !all.some(({ filter }) => isCall(filter)) && [...filters.values()].some(isCall);
}

/**
 * Unlike for other guards, only a call counts as something that is left to protect, and not a copy or a user's code. A
 * check that follows a template for request headers may be meant to judge the response.
 */
function isLateAuthentication(visit: Visit, all: readonly Visit[]): boolean {
  if (!checksClients(visit.filter) || !isLateGuard({ ...visit, serverFollows: false })) return false;
  const index = all.indexOf(visit);
  const isCall = ({ filter }: Visit): boolean =>
    filter === undefined || (filter.schema.role === 'forwarder' && placementOf(filter).sendsCopy !== true);
  const passesResponseOn = ({ filter, facts: known }: Visit): boolean =>
    (known & facts.served) !== 0 && filter?.schema.printsRequestHeaders === true && isOn(filter.spec['template']);
  return !(visit.serverFollows && all.slice(index + 1).some(isCall)) && !all.slice(0, index).some(passesResponseOn);
}

function unknownNamespaces(
  filter: KnownFilter | undefined,
  known: ReadonlySet<string>,
  { object, path }: Place,
): Diagnostic[] {
  const unknown = (filter?.schema.namespacesRead?.(filter.spec) ?? []).filter(([, namespace]) => !known.has(namespace));
  return unknown.slice(0, maxUnknown).map(([field, namespace]) => {
    const near = nearest(namespace, known);
    const remedy = near === null ? 'set it as `namespace` of a node in `flow`' : `did you mean ${near}?`;
    const message = `no node of this pipeline runs in the namespace ${namespace.slice(0, 80)}, so it is empty unless an earlier pipeline fills it; ${remedy}`;
    return diagnostic('SuspiciousValue', object, `${path}.${field}`, message);
  });
}

const maxUnknown = 4;

/** An `expiration` is for servers that send no `Cache-Control`, but behind a login only `public` responses are stored. */
function idleCaches([visit]: readonly Visit[], all: readonly Visit[], { object, path }: Place): Diagnostic[] {
  const login = all.find(({ filter }) => filter?.schema.identifies === true && filter.schema.role === 'guard');
  if (visit?.filter === undefined || login === undefined) return [];
  const { schema, spec } = visit.filter;
  const holders = [{ path: '', pool: spec }, ...(schema.pools?.(spec) ?? [])];
  return holders.flatMap(({ path: inner, pool }) => {
    const { expiration, shareAuthenticated, keyHeaders } = mappingOf(pool['memoryCache']);
    if (expiration === undefined || shareAuthenticated === true) return [];
    const perUser =
      listOf(keyHeaders).length > 0 ? '' : ', and list the header that tells them apart in `keyHeaders` if they do not';
    const message = `behind the filter ${login.name}, this cache only stores responses with \`Cache-Control: public\`; set \`shareAuthenticated: true\` if all users get the same responses${perUser}`;
    return [diagnostic('SuspiciousValue', object, [path, inner, 'memoryCache'].filter(Boolean).join('.'), message)];
  });
}

/** A guard between two servers protects the second. A guard of packets also protects the broker, which acts last. */
function isLateGuard({ filter, facts: known, serverFollows, isCopy }: Visit): boolean {
  if (filter === undefined || !isCheck(filter) || serverFollows || isCopy) return false;
  return (known & (filter.schema.forPackets ? facts.delivered : facts.served)) !== 0;
}
