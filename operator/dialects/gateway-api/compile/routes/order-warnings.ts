// Lists what runs before the backends of a route on one listener, for findings that depend on all of its filters.

import { diagnostic, type Diagnostic } from '#proxy/common/contract/diagnostics.ts';
import { unitName } from '#proxy/common/contract/units/names.ts';
import type { Origin } from '#proxy/common/contract/units/units.ts';
import { sameValue } from '#proxy/common/primitives/same-value.ts';
import { type CellKind, levels, type Reader } from '#operator/compile/engine/graph.ts';
import { objects, type Parsed } from '#operator/compile/engine/inputs.ts';
import type { Cover } from '#operator/compile/pipelines/global-filters.ts';
import { chainProblems, type RouteChain } from '#operator/compile/routes/order-warnings.ts';
import { pipelineKind } from '#operator/resources/pipeline/pipeline.ts';
import type { GrpcRule, HttpRule } from '../../resources/routes.ts';
import type { ServedListener } from './attachment.ts';
import type { BackendReference } from './backends.ts';

interface Route {
  readonly origin: Origin;
  readonly rules: readonly (HttpRule | GrpcRule)[];
}

const ownCors = { title: 'the filter CORS', owner: '', preflights: 'answers' } as const;

export function ruleOrderWarnings(
  read: Reader,
  { origin, rules }: Route,
  listener: ServedListener,
  cover: Cover,
): Diagnostic[] {
  const withFilters = listener.hasFilters === true ? [listener.parent, listener.name] : [];
  return rules.flatMap((rule, index) => {
    const skipsPreflights = rule.matches.every(({ method }) => typeof method === 'string' && method !== 'OPTIONS');
    const messages = rule.backendRefs.flatMap((ref) => {
      const filters = [...rule.filters, ...ref.filters];
      const before = [
        ...cover.map(({ key }) => key),
        // CORS runs before the other filters of its rule.
        ...(filters.some(({ type }) => type === 'CORS') ? [ownCors] : []),
        ...filters.flatMap(({ extensionRef }) => keysOf(extensionRef, origin)),
      ];
      const [backend] = keysOf(ref, origin);
      if (before.length + withFilters.length === 0 && backend === undefined) return [];
      return read.get(ruleOrderCell, JSON.stringify([{ before, backend, skipsPreflights }, ...withFilters]));
    });
    return Array.from(new Set(messages), (message) =>
      diagnostic('FilterMisplaced', origin, `spec.rules[${index}]`, message),
    );
  });
}

/**
 * Adds the filters of the listener, so that editing them only recompiles a route if its warnings change. Key: a list in
 * JSON of the RouteChain, and for a listener with filters its `parent` and `name`.
 */
const ruleOrderCell: CellKind<readonly string[]> = {
  name: 'rule-order',
  level: levels.hosts,
  same: sameValue,
  compute(key, read) {
    const [chain, parent, name = ''] = JSON.parse(key) as [RouteChain, string?, string?];
    if (parent === undefined) return chainProblems(read, chain);
    const outer = read.get(listenerObjectsCell, `${parent} ${name}`);
    // The filters of a listener run before the route is known, and so get every preflight.
    return chainProblems(read, { before: [...outer, ...chain.before], backend: chain.backend });
  },
};

/** The pipeline units of the Pipelines and Filters among a listener's filters. */
export function listenerPipelines(read: Reader, { hasFilters, parent, name }: ServedListener): string[] {
  const keys = hasFilters === true ? read.get(listenerObjectsCell, `${parent} ${name}`) : [];
  return keys.map((key) => unitName('pipeline', key.replace(/^Pipeline\//, '')));
}

/** The keys of the Pipelines and Filters among a listener's filters. Key: its `parent` and `name`, with a space between. */
const listenerObjectsCell: CellKind<readonly string[]> = {
  name: 'listener-objects',
  level: levels.holders,
  same: sameValue,
  compute(key, read) {
    const [parent = '', name = ''] = key.split(' ');
    const holder = read.get(objects, parent) as Parsed<'Gateway'> | null;
    if (holder === null) return [];
    const listener = holder.object?.spec.listeners.find((one) => one.name === name.split('/').at(-1));
    return (listener?.filters?.requests ?? []).flatMap((filter) =>
      filter.type === 'ExtensionRef' ? keysOf(filter.extensionRef, holder.source.origin) : [],
    );
  },
};

/** The key of a Pipeline or Filter in the namespace of the object that refers to it. */
function keysOf(ref: BackendReference | undefined, { namespace }: Origin): string[] {
  if (ref?.group !== pipelineKind.group || (ref.namespace ?? namespace) !== namespace) return [];
  return ref.kind === 'Pipeline' || ref.kind === 'Filter' ? [`${ref.kind}/${namespace}/${ref.name}`] : [];
}
