// Whether two backends of an HTTPServer take a request to the same servers. If one of them has a check or an adaptor that
// makes a difference, the choice between them is intended: for example, only outsiders have to log in.

import { filterSchemas } from '#proxy/filters/schemas.ts';
import { isMapping } from '#proxy/common/primitives/mapping.ts';
import { sameValue } from '#proxy/common/primitives/same-value.ts';
import type { PathSpec } from '#operator/resources/http-server/http-server.ts';
import { keepsPath, type KnownFilter, walkFlow } from '../pipelines/flow-walk.ts';
import { type CellKind, type Reader, levels } from '../engine/graph.ts';
import { find } from '../engine/inputs.ts';
import { pipelineCell } from '../pipelines/pipelines.ts';

interface Way {
  readonly servers: readonly string[];
  /** Specs of the filters that only change requests or responses. */
  readonly adaptors: readonly unknown[];
  /** Specs of the filters that may keep a request from the servers, or from its path. */
  readonly obstacles: readonly unknown[];
}

/** Key: `namespace/name` of a Pipeline. */
const wayCell: CellKind<Way> = {
  name: 'pipeline-way',
  level: levels.holders,
  same: sameValue,
  compute(key, read) {
    const [namespace = '', name = ''] = key.split('/');
    const filters = new Map<string, KnownFilter>();
    // Compiled filters no longer have their pools.
    for (const entry of find(read, 'Pipeline', namespace, name)?.object?.spec.filters ?? []) {
      const named = entry.filterRef && find(read, 'Filter', namespace, entry.filterRef.name)?.object?.spec;
      const { kind, spec } = named ?? entry;
      const schema = filterSchemas.get(kind);
      if (schema !== undefined && spec !== null) filters.set(entry.name, { schema, spec });
    }
    const unit = read.get(pipelineCell, `Pipeline/${key}`).units[0]?.unit;
    const visits = unit?.kind === 'pipeline' ? walkFlow(unit.content.flow, filters, 0) : [];
    const way = { servers: [] as string[], adaptors: [] as unknown[], obstacles: [] as unknown[] };
    for (const { filter, namespace: used } of visits) {
      const forwards = filter?.schema.role === 'forwarder' && used === 'DEFAULT';
      const main = forwards ? filter.schema.pools?.(filter.spec).find(({ role }) => role === 'main') : undefined;
      if (main !== undefined) way.servers.push(...serversOf(main.pool));
      else (filter?.schema.role === 'adaptor' && keepsPath(filter) ? way.adaptors : way.obstacles).push(filter?.spec);
    }
    return way;
  },
};

function serversOf({
  servers,
  service,
  serviceName = '',
  serviceRegistry,
  serverTags,
}: Readonly<Record<string, unknown>>): string[] {
  if (service !== undefined || serviceName !== '') {
    return [JSON.stringify([service, serviceName, serviceRegistry, serverTags])];
  }
  const urls = Array.isArray(servers) ? servers.filter(isMapping).map(({ url }) => String(url)) : [];
  return urls.map((url) => URL.parse(url)?.href ?? url);
}

/** Whether clients get the same service through `open` as through `listed`. */
export function reachesSameServers(read: Reader, namespace: string, open: PathSpec, listed: PathSpec): boolean {
  const [wide, narrow] = [open, listed].map(({ backend, backendPool }): Way | undefined => {
    if (backendPool !== undefined) return { servers: serversOf(backendPool), adaptors: [], obstacles: [] };
    return backend === '' ? undefined : read.get(wayCell, `${namespace}/${backend}`);
  });
  if (wide === undefined || narrow === undefined) return false;
  const servers = new Set(wide.servers);
  return (
    narrow.servers.length > 0 &&
    narrow.servers.every((server) => servers.has(server)) &&
    isSubset(wide.obstacles, narrow.obstacles) &&
    isSubset(narrow.adaptors, wide.adaptors)
  );
}

function isSubset(some: readonly unknown[], all: readonly unknown[]): boolean {
  return some.every((spec) => all.some((other) => sameValue(spec, other)));
}
