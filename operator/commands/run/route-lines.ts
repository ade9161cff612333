import { routeName, unitOf, streamName, streamTargets } from '#operator/admin/traffic/names.ts';
import type { CompiledUnit } from '#operator/compile/result.ts';
import { someOf } from '#proxy/common/primitives/text/wording.ts';
import { aligned } from '../print.ts';

const maxRoutes = 20;

/** The routes that `easegress run` prints in a terminal: port, route and pipeline. Empty if there are none. */
export function routeLines(units: ReadonlyMap<string, CompiledUnit>, portOffset: number): string {
  const rows = [...units.values()].flatMap(({ unit }) => {
    const listener = unit.kind === 'owner' ? unitOf(units, unit.content.listener, 'listener')?.content : undefined;
    if (unit.kind !== 'owner' || listener === undefined) return [];
    const port = `${listener.streams ?? listener.protocol} :${listener.port + portOffset}`;
    const { stream } = unit.content;
    if (stream !== undefined) return [[port, streamName(units, unit.content) ?? '', streamTargets(stream)]];
    const rules = unit.content.rules.flatMap((name) => unitOf(units, name, 'rule')?.content ?? []);
    return rules.flatMap(({ hosts, paths }) =>
      paths.map((path) => [
        port,
        routeName(hosts, path),
        unitOf(units, path.pipeline, 'pipeline')?.content.title ?? '(no pipeline)',
      ]),
    );
  });
  const lines = rows.length === 0 ? [] : aligned(rows).trimEnd().split('\n');
  return someOf(lines, maxRoutes)
    .map((line) => `route: ${line}\n`)
    .join('');
}
