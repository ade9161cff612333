// Warns of Consumers that a route admits to language models without their limits. The ConsumerAuth may be in another
// Pipeline or in a GlobalFilter, so this needs a view of whole routes.

import type { CompiledUnit } from '#operator/compile/result.ts';
import { ignoredLimits } from '#operator/features/consumers/compile/ignored-limits.ts';
import { keyOf } from '#operator/resources/object.ts';
import type { Diagnostic } from '#proxy/common/contract/diagnostics.ts';
import { keyOfUnit } from '#proxy/common/contract/units/names.ts';
import type { PipelineContent } from '#proxy/common/contract/units/units.ts';
import { textOf } from '#proxy/common/primitives/mapping.ts';
import { aiGatewayProxySchema, type ConsumerSelector, isSelected } from '#proxy/filters/schemas.ts';
import { routesOf } from './route-filters.ts';

type Filter = PipelineContent['filters'][number];

/** Returns one warning for each limit, unless `known` has one already. */
export function consumerWarnings(units: ReadonlyMap<string, CompiledUnit>, known: readonly Diagnostic[]): Diagnostic[] {
  const all = Array.from(units.values(), ({ unit }) => unit);
  const shards = all.flatMap((unit) => (unit.kind === 'consumers' ? unit.content : []));
  const filters = new Map(all.flatMap((unit) => (unit.kind === 'pipeline' ? [[unit.name, unit.content.filters]] : [])));
  const routes = routesOf(units).map(({ pipelines }) => pipelines);
  const routed = new Set(routes.flat());
  const unrouted = [...filters.keys()].flatMap((name) => (routed.has(name) ? [] : [[name]]));
  const found = new Map<string, Diagnostic>();
  for (const pipelines of [...routes, ...unrouted]) {
    const passed = pipelines.flatMap((name) => filters.get(name) ?? []);
    const gateway = passed.find((filter) => isGateway(filter) && filter.consumers === undefined);
    if (gateway === undefined) continue;
    for (const { directory, consumers } of shards) {
      const guards = passed.filter((filter) => !isGateway(filter) && filter.consumers === directory);
      if (guards.length === 0) continue;
      const warnings = consumers
        // The cast is safe, because compile has validated the filter.
        .filter((one) => guards.every(({ spec }) => isSelected(one, spec['consumerSelector'] as ConsumerSelector)))
        .flatMap((one) => ignoredLimits(one, keyOfUnit(directory), textOf(gateway.spec['controller'])));
      for (const warning of warnings) found.set(placeOf(warning), warning);
    }
  }
  for (const finding of known) found.delete(placeOf(finding));
  return [...found.values()];
}

function isGateway({ kind }: Filter): boolean {
  return kind === aiGatewayProxySchema.kind;
}

function placeOf({ code, object, path }: Diagnostic): string {
  return `${code} ${keyOf(object)} ${path}`;
}
