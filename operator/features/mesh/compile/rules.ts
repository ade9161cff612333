// The routing rule for calls to a mesh service, with its host names and routes. All callers share it.

import type { Diagnostic } from '#proxy/common/contract/diagnostics.ts';
import { openPath } from '#proxy/common/contract/units/open-path.ts';
import type { HostMatch, PathContent } from '#proxy/common/contract/units/units.ts';
import { ownValue } from '#proxy/common/primitives/mapping.ts';
import { emit, type Output, sameOutput, type Source } from '#operator/compile/engine/emit.ts';
import { type CellKind, levels } from '#operator/compile/engine/graph.ts';
import { isTooLarge, sizeFinding } from '#operator/compile/engine/unit-size.ts';
import { meshUnit } from '#proxy/common/contract/units/names.ts';
import { meshRoutes, meshService } from './claims.ts';
import { answer, compileFilters } from './pipeline.ts';
import { meshRouteCell, orderedPaths } from './routes.ts';
import { meshPipeline } from './target.ts';

interface MeshRule extends Output {
  /** The finding for the ServiceMesh if the service's routes are too large, in which case it responds with 503. */
  readonly excess?: Diagnostic;
}

/** Key: `namespace/service/local`, or `…/remote` for callers in other namespaces, which cannot use the short name. */
export const meshRuleCell: CellKind<MeshRule> = {
  name: 'mesh-rule',
  level: levels.routes,
  same: (before, after) => sameOutput(before, after) && before.excess?.message === after.excess?.message,
  compute(key, read) {
    const [namespace = '', name = '', reach] = key.split('/');
    const source = meshService(read, namespace, name)?.source;
    if (source === undefined) return { units: [], diagnostics: [] };
    const service = `${namespace}/${name}`;
    const keys = Array.from(read.get(meshRoutes, service)?.entries() ?? [], ([, route]) => route);
    const routes = keys.flatMap((route) => ownValue(read.get(meshRouteCell, route)?.byService, name) ?? []);
    const rule = (paths: PathContent[], sources: [Source, ...Source[]]) =>
      emit(
        'rule',
        meshUnit('rule', key),
        { hosts: hostsOf(namespace, name, reach === 'local'), ipFilter: null, paths },
        sources,
      );
    if (routes.length === 0) {
      const path = { ...openPath, pipeline: meshPipeline(read, namespace, name) };
      return { units: [rule([path], [source])], diagnostics: [] };
    }
    // Without this last path, a request that only lacks a header would get 400.
    const unmatched = compileFilters(read, [answer(404, `No route of service ${service} matches the request.`)], {
      key: `${service}/unmatched/${reach}`,
      title: `${service}#unmatched`,
      source,
    });
    const paths = [...orderedPaths(routes), { ...openPath, pipeline: unmatched.name }];
    const whole = rule(paths, [source, ...routes.map((route) => route.source)]);
    if (!isTooLarge(whole)) return { units: [whole, ...unmatched.units], diagnostics: [] };
    const wording = { what: `the rule for all routes of service ${name}`, remedy: 'use fewer matches or backends' };
    const excess = sizeFinding(whole, { object: source.origin, path: '' }, wording);
    return { units: [rule([openPath], [source])], diagnostics: [], excess };
  },
};

/**
 * The first is the name under which sidecars list the service in their registry. Names of single Pods, such as
 * `stock-0.stock.shop.svc`, must not match: their requests would go to any instance.
 */
function hostsOf(namespace: string, name: string, isLocal: boolean): HostMatch[] {
  const long = `${name}.${namespace}.svc`;
  const exact = [...(isLocal ? [name] : []), `${name}.${namespace}`, long, `_tcp.${long}.cluster.local`];
  return [...exact.map((value): HostMatch => ({ kind: 'exact', value })), { kind: 'prefix', value: `${long}.` }];
}
