// HTTPRoutes and GRPCRoutes whose parent is a service of the mesh (GEP-1294). They replace the default routing of that
// service for all of its callers. Their rules run in the callers' sidecars, so they cannot use Pipelines or functions,
// whose Secrets would go there too. Parents that are not in the mesh may belong to another one, and are ignored.

import { diagnostic, type Diagnostic } from '#proxy/common/contract/diagnostics.ts';
import { openPath } from '#proxy/common/contract/units/open-path.ts';
import type { Origin, PathContent } from '#proxy/common/contract/units/units.ts';
import { sameValue } from '#proxy/common/primitives/same-value.ts';
import { type ParentRef, isService } from '#operator/dialects/gateway-api/resources/shared.ts';
import { keyOf } from '#operator/resources/object.ts';
import type { Source } from '#operator/compile/engine/emit.ts';
import type { ParentFacts, RouteReference } from '#operator/dialects/gateway-api/compile/facts.ts';
import type { BackendReference } from '#operator/dialects/gateway-api/compile/routes/backends.ts';
import type { ServiceParents } from '#operator/dialects/gateway-api/compile/hooks.ts';
import { type Match, matchesOf } from '#operator/dialects/gateway-api/compile/routes/matches.ts';
import {
  RuleActions,
  type RuleBackend,
  type RuleTarget,
} from '#operator/dialects/gateway-api/compile/routes/rule-actions.ts';
import { type CellKind, type Reader, levels } from '#operator/compile/engine/graph.ts';
import { find, objects, type Parsed } from '#operator/compile/engine/inputs.ts';
import { meshService } from './claims.ts';
import { targetCell } from './target.ts';

interface ServiceRoute {
  readonly source: Source;
  readonly matches: readonly { readonly conditions: Match['conditions']; readonly targets: readonly RuleTarget[] }[];
}

interface MeshRoute extends ServiceParents {
  /** By the name of each parent that accepts it. */
  readonly byService: Readonly<Record<string, ServiceRoute>>;
}

const place = { scheme: 'http', port: 80, gateway: '' } as const;

/** Null if no parent is a service of the mesh. Key: the route's object key. */
export const meshRouteCell: CellKind<MeshRoute | null> = {
  name: 'mesh-route',
  level: levels.servers,
  same: sameValue,
  compute(key, read) {
    const parsed = read.get(objects, key) as Parsed<'HTTPRoute'> | Parsed<'GRPCRoute'> | null;
    if (parsed === null || parsed.object === null) return null;
    const { object: route, source } = parsed;
    const parents: ParentFacts[] = [];
    const findings: Diagnostic[] = [];
    const accepting = new Set<string>();
    for (const [index, reference] of route.spec.parentRefs.entries()) {
      if (!isService(reference)) continue;
      if (meshService(read, reference.namespace ?? route.namespace, reference.name) === null) continue;
      const refused = refusalOf(read, reference, route.namespace);
      parents.push(refused === undefined ? { index } : { index, refused });
      if (refused === undefined) accepting.add(reference.name);
      else findings.push(diagnostic('RouteNotAttached', source.origin, `spec.parentRefs[${index}]`, refused.message));
    }
    if (parents.length === 0) return null;
    const served = [...accepting].map((parent) => {
      const backend = (ref: BackendReference, path: string) =>
        backendOf(read, ref, { route: source.origin, parent, path });
      const actions = new RuleActions(read, parsed, { backend, limitsIn: 'the ServiceMesh' });
      const matches = matchesOf(route).matches.map(({ rule, conditions }) => ({
        conditions,
        targets: actions.of(rule, place),
      }));
      return { parent, actions, matches };
    });
    return {
      parents,
      byService: Object.fromEntries(served.map(({ parent, matches }) => [parent, { source, matches }])),
      pipelines: served.flatMap(({ actions }) => actions.units),
      findings: [...findings, ...served.flatMap(({ actions }) => actions.diagnostics)],
      problems: served.flatMap(({ actions }) => actions.problems),
    };
  },
};

function refusalOf(
  read: Reader,
  { namespace, name, port, sectionName }: ParentRef,
  home: string,
): ParentFacts['refused'] {
  if ((namespace ?? home) !== home) {
    const message = `Service ${namespace}/${name} is in another namespace, and consumer routes are not supported; move the route there`;
    return { reason: 'UnsupportedValue', message };
  }
  const ports = find(read, 'Service', home, name)?.object?.spec.ports;
  const isNamed = ports?.some((each) => (port ?? each.port) === each.port && (sectionName ?? each.name) === each.name);
  if (isNamed !== false || (port ?? sectionName) === undefined) return undefined;
  const message = `Service ${home}/${name} has no port ${sectionName ?? port}; correct it, or remove \`port\` and \`sectionName\``;
  return { reason: 'NoMatchingParent', message };
}

interface BackendUse {
  readonly route: Origin;
  readonly parent: string;
  readonly path: string;
}

/** A Service that is not in the mesh itself selects some instances of the parent. */
function backendOf(read: Reader, ref: BackendReference, { route, parent, path }: BackendUse): RuleBackend {
  const { namespace } = route;
  const invalid = (reason: RouteReference, field: string, message: string): RuleBackend => {
    const code = reason === 'BackendNotFound' ? 'ServiceNotFound' : 'BackendInvalid';
    const diagnostics = [diagnostic(code, route, `${path}${field}`, message)];
    return { type: 'invalid', status: 500, unresolved: { reason, message }, diagnostics };
  };
  if (path.endsWith('.requestMirror.backendRef')) {
    return invalid(
      'InvalidKind',
      '',
      'routes of the mesh cannot mirror requests, so no copies are sent; remove the filter',
    );
  }
  if (!isService({ group: ref.group ?? '', kind: ref.kind ?? 'Service' })) {
    return invalid(
      'InvalidKind',
      '.kind',
      `routes of the mesh cannot use a ${ref.kind}; use it in a route of a Gateway`,
    );
  }
  if ((ref.namespace ?? namespace) !== namespace) {
    const message = `Service ${ref.namespace}/${ref.name} is in another namespace; routes of the mesh only have backends in ${namespace}`;
    return invalid('RefNotPermitted', '.namespace', message);
  }
  const isMember = meshService(read, namespace, ref.name) !== null;
  if (!isMember && find(read, 'Service', namespace, ref.name) === null) {
    const message = `Service ${namespace}/${ref.name} does not exist; create it or correct the name`;
    return invalid('BackendNotFound', '.name', message);
  }
  const { pipeline } = read.get(
    targetCell,
    isMember ? `${namespace}/${ref.name}` : `${namespace}/${parent}/${ref.name}`,
  );
  if (pipeline === null) return { type: 'invalid', status: 503, unresolved: null, diagnostics: [] };
  return { type: 'pipeline', name: pipeline, diagnostics: [] };
}

/** The paths of routes that are listed oldest first, in the order of precedence of the Gateway API. */
export function orderedPaths(routes: readonly ServiceRoute[]): PathContent[] {
  const matches = routes
    .flatMap((route) => route.matches.map((match) => ({ ...match, tracing: { route: keyOf(route.source.origin) } })))
    .map((match) => ({ ...match, rank: rankOf(match.conditions) }));
  return matches
    .toSorted((a, b) => b.rank.map((value, at) => value - (a.rank[at] ?? 0)).find((step) => step !== 0) ?? 0)
    .flatMap(({ conditions, targets, tracing }) => {
      const path = { ...openPath, ...conditions, ...byElements(conditions), matchAllHeader: true, matchAllQuery: true };
      return targets.map((target) => ({ ...path, ...target, tracing }));
    });
}

/** Higher ranks come first. Expressions come after all prefixes except `/`. */
function rankOf({ path, pathPrefix, methods, headers, queries }: Match['conditions']): number[] {
  const length = pathPrefix === undefined ? 1 : pathPrefix.replace(/\/$/, '').length;
  return [path === undefined ? length : Number.MAX_SAFE_INTEGER, methods.length, headers.length, queries.length];
}

/** `/a` is a prefix of `/a` and `/a/b`, but not of `/ab`. */
function byElements({ pathPrefix }: Match['conditions']): Partial<PathContent> {
  const path = pathPrefix?.replace(/\/$/, '');
  return path === undefined ? {} : { path, pathPrefix: `${path}/` };
}
