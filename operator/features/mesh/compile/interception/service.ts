// How sidecars that intercept call a Service, port by port. A port is in the mesh if one of its Pods has a sidecar, or if it
// has a route. Callers in most namespaces share the same units. A namespace gets separate units if it has its own
// routes for the Service. So does the Service's namespace, if its routes run Pipelines that other namespaces must not get.

import { emit, type Output, sameOutput, type Source } from '#operator/compile/engine/emit.ts';
import { type CellKind, levels, type Reader } from '#operator/compile/engine/graph.ts';
import { find } from '#operator/compile/engine/inputs.ts';
import { isTooLarge } from '#operator/compile/engine/unit-size.ts';
import type { CompiledUnit } from '#operator/compile/result.ts';
import { ownerContent } from '#operator/compile/routes/owner-content.ts';
import { portsWith } from '#operator/compile/tenancy/references.ts';
import { anyOutgoingListener, type MeshPart } from '#proxy/common/contract/units/mesh-unit.ts';
import { openPath } from '#proxy/common/contract/units/open-path.ts';
import type { PathContent } from '#proxy/common/contract/units/units.ts';
import { sameValue } from '#proxy/common/primitives/same-value.ts';
import { ownValue } from '#proxy/common/primitives/mapping.ts';
import { unitName, meshUnit } from '#proxy/common/contract/units/names.ts';
import { meshService } from '../claims.ts';
import { coverageCell, interceptsCell, membersCell, membersName } from '../members.ts';
import { answer, compileFilters } from '../pipeline.ts';
import { meshRouteCell, orderedPaths, type ServiceRoute } from '../routes.ts';
import { targetCell } from '../target.ts';
import { claimed, claimKind, protocolOf, serviceClaim } from './workloads.ts';

/** The keys of the routes of all namespaces that have a Service as parent, oldest first. Key: its `namespace/name`. */
export const serviceRoutes = claimKind<string>('mesh-service-routes');

interface MeshedService extends Output {
  /** By the namespace of the callers; `` stands for all others. */
  readonly byCallers: Readonly<Record<string, MeshPart<'serviceAddress'>>>;
}

const outside: MeshedService = { units: [], diagnostics: [], byCallers: {} };

/** The host of the rule for a port. `service` is `namespace/name`, and `callers` is as in `byCallers`. */
export function portHost(service: string, port: number, callers: string): string {
  return `${service.replace('/', '.')}.${port}${callers === '' ? '' : `.${callers}`}`;
}

/** Key: `namespace/name`. */
export const serviceCell: CellKind<MeshedService> = {
  name: 'mesh-service',
  level: levels.routes,
  same: (before, after) => sameOutput(before, after) && sameValue(before.byCallers, after.byCallers),
  compute(service, read) {
    const [namespace = '', name = ''] = service.split('/');
    const isIntercepted = read.get(interceptsCell, namespace);
    if (!isIntercepted && !(read.get(interceptsCell, '') && meshService(read, namespace, name) !== null))
      return outside;
    const parsed = find(read, 'Service', namespace, name);
    if (parsed?.object == null) return outside;
    const { source, object } = parsed;
    const { meshedPorts, ...coverage } = read.get(coverageCell, service);
    const mode = serviceClaim(read, namespace, name)?.mode ?? 'permissive';
    const summary = { type: 'summary', service, mode, ...coverage } as const;
    const units = isIntercepted ? [emit('mesh', unitName('mesh', 'summary', service), summary, [source])] : [];
    if (object.spec.clusterIPs[0] === 'None') return { ...outside, units };
    const compiled = claimed(read, serviceRoutes, service).flatMap((key) => read.get(meshRouteCell, key) ?? []);
    const byCallers = new Map<string, MeshPart<'serviceAddress'>['ports']>();
    for (const configured of portsWith('TCP', object.spec.ports)) {
      const { port } = configured;
      const isMeshed = meshedPorts.includes(port);
      const routes = compiled.flatMap(({ byPort, byService }) => {
        if (isIntercepted) return byPort[`${service}/${port}`] ?? [];
        const ofService = ownValue(byService, name);
        return isMeshed && ofService?.source?.origin.namespace === namespace ? ofService : [];
      });
      const target = `${service}/${name}/${port}`;
      for (const [callers, own] of routesByCallers(routes, namespace)) {
        if (!isMeshed && own.length === 0) continue;
        read.hold(membersCell, target);
        const protocol = own.some(({ needsHttp }) => needsHttp) ? 'http' : protocolOf(configured);
        const host = portHost(service, port, callers);
        const route = protocol === 'tcp' ? null : { owner: meshUnit('owner', 'to', host), host };
        if (route !== null) units.push(...routeUnits(read, { ...route, source, target, callers }, own));
        byCallers.set(callers, {
          ...byCallers.get(callers),
          [port]: { protocol, endpoints: membersName(target), route },
        });
      }
    }
    const contents = [...byCallers].map(
      ([callers, ports]) =>
        [callers, { type: 'serviceAddress', service, ports: { ...byCallers.get(''), ...ports } }] as const,
    );
    return { units, diagnostics: [], byCallers: Object.fromEntries(contents) };
  },
};

/** Consumer routes replace those of the Service for their own namespace (GEP-1294). */
function routesByCallers(routes: readonly ServiceRoute[], home: string): Map<string, ServiceRoute[]> {
  const byCallers = Map.groupBy(routes, ({ source }) => source.origin.namespace);
  const own = byCallers.get(home) ?? [];
  if (own.every(({ confined }) => confined.length === 0)) byCallers.delete(home);
  return byCallers.set('', own);
}

/** One port of a Service, as one group of callers sees it. */
interface Frontend {
  readonly owner: string;
  readonly host: string;
  readonly source: Source;
  /** The key for targetCell. */
  readonly target: string;
  readonly callers: string;
}

function routeUnits(
  read: Reader,
  { owner, host, source, target, callers }: Frontend,
  routes: readonly ServiceRoute[],
): CompiledUnit[] {
  const service = `${source.origin.namespace}/${source.origin.name}`;
  const units: CompiledUnit[] = [];
  const answering = (part: string, code: number, text: string): string | null => {
    const made = compileFilters(read, [answer(code, text)], {
      key: `${service}/${part}/${host}`,
      title: `${service}#${part}`,
      source,
    });
    units.push(...made.units);
    return made.name;
  };
  const confined = new Set<string | null>(callers === '' ? routes.flatMap((route) => route.confined) : []);
  const closed =
    confined.size === 0
      ? null
      : answering(
          'confined',
          503,
          `This route of ${service} has a Pipeline that only runs for callers in its own namespace.`,
        );
  const paths = orderedPaths(routes).map((path) =>
    [path.pipeline, ...(path.through ?? [])].some((name) => confined.has(name))
      ? { ...path, through: [], pipeline: closed }
      : path,
  );
  const last =
    routes.length === 0
      ? read.get(targetCell, target).pipeline
      : answering('unmatched', 404, `No route of service ${service} matches the request.`);
  const name = meshUnit('rule', 'to', host);
  const rule = (all: PathContent[]): CompiledUnit =>
    emit('rule', name, { hosts: [{ kind: 'exact', value: host }], ipFilter: null, paths: all }, [
      source,
      ...routes.map((route) => route.source),
    ]);
  const whole = rule([...paths, { ...openPath, pipeline: last }]);
  const content = ownerContent(anyOutgoingListener, { rank: 0, createdAt: '', key: host }, [name]);
  return [
    ...units,
    isTooLarge(whole) ? rule([openPath]) : whole,
    emit('owner', owner, { ...content, semantics: 'ordered' }, [source]),
  ];
}
