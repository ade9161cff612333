// Finds the filters that protect a route, and which of them a change removes or weakens. It knows filters only by their schemas.

import type { FlowContent } from '#operator/compile/pipelines/flow.ts';
import { isGuard, type KnownFilter, walkFlow } from '#operator/compile/pipelines/flow-walk.ts';
import { upstreamContent } from '#proxy/common/contract/units/units.ts';
import type { Mapping } from '#proxy/common/primitives/mapping.ts';
import { sameValue } from '#proxy/common/primitives/same-value.ts';
import { upstreamAccess } from '#proxy/filters/schemas.ts';
import { expressionOf } from '../requests/expression.ts';
import { type Directory, directoryDifferences } from './consumers.ts';
import { entryPairs, fieldChanges, paired } from '#operator/compile/pipelines/field-changes.ts';
import { editedSteps, type Generated } from './generated-filters.ts';
import type { Difference, GuardedPath } from './settings.ts';

export interface RouteFilter extends KnownFilter {
  readonly name: string;
  readonly generated: Generated | null;
  /** How many servers a request can still reach after this filter refuses it. Null if the filter is not a guard. */
  readonly exposure: number | null;
  /** A login runs it for bearer tokens, so it is a further way in, and not a further check. */
  readonly isBearer: boolean;
  /** The only paths that it guards, if that is known. */
  readonly paths: GuardedPath[] | undefined;
  /** The contents of its upstream units, each with its servers as `name`. */
  readonly pools: readonly Mapping[];
  /** The Consumers and Plans that it applies. */
  readonly directory: Directory | undefined;
}

interface Flow {
  readonly flow: FlowContent;
  readonly filters: ReadonlyMap<string, KnownFilter>;
  readonly serverFollows: boolean;
}

/** A node without a filter stands for the pipelines that follow. */
const laterPipelines = { filter: '', alias: '', namespace: '', jumpIf: {} };

function refusing(filter: KnownFilter): KnownFilter {
  return { ...filter, schema: { ...filter.schema, neverPasses: () => true } };
}

/** The filters that a request reaches if all filters that identify clients refuse it. `` stands for the end of the flow. */
export function reachedByStrangers(flow: FlowContent, filters: Flow['filters']): Set<string> {
  const identifies = (filter: KnownFilter): boolean =>
    filter.schema.identifies === true && isGuard(filter) && guardedPaths(filter) === undefined;
  const refused = new Map(Array.from(filters, ([name, one]) => [name, identifies(one) ? refusing(one) : one]));
  return new Set(walkFlow([...flow, laterPipelines], refused, 0).map(({ name }) => name));
}

export function exposureOf(name: string, { flow, filters, serverFollows }: Flow): number {
  const whole = serverFollows ? [...flow, laterPipelines] : flow;
  const rolesIn = (known: Flow['filters']) =>
    walkFlow(whole, known, 0).flatMap(({ name: other, filter }) =>
      other === name ? [] : [filter ? filter.schema.role : 'forwarder'],
    );
  const guard = filters.get(name);
  if (guard === undefined) return 0;
  const refused = rolesIn(new Map(filters).set(name, refusing(guard)));
  const answering = (roles: typeof refused): number =>
    roles.filter((role) => role !== 'guard' && role !== 'adaptor').length;
  const guardsNothing = answering(refused) === answering(rolesIn(filters));
  return refused.filter((role) => role === 'forwarder').length + Number(guardsNothing);
}

/** The paths that a filter protects. A regular expression is approximated by its literal prefix. */
export function guardedPaths({ schema, spec }: KnownFilter): GuardedPath[] | undefined {
  const urls = schema.refusedPaths?.(spec) ?? schema.selectors?.(spec).map(({ url }) => url);
  return urls?.flatMap(({ exact, prefix, regex }) => {
    const starts = [prefix, regex && (expressionOf(regex).literal || '/'), exact || prefix || regex ? '' : '/'];
    const paths = starts.flatMap((text): GuardedPath[] => (text ? [{ kind: 'prefix', text }] : []));
    return exact ? [...paths, { kind: 'exact', text: exact }] : paths;
  });
}

/**
 * Compares the guards of a route. If a split gains or loses backends, each new backend must have every guard that any
 * old one had.
 */
export function accessDifferences(
  before: readonly RouteFilter[][],
  after: readonly RouteFilter[][],
  hasSameBackend: boolean,
): Difference[] {
  const isAlike = (old: RouteFilter, now: RouteFilter): boolean =>
    old.schema === now.schema && (old.exposure === null) === (now.exposure === null);
  const tests: (typeof isAlike)[] = [
    (old, now) => isAlike(old, now) && sameValue([old.spec, old.pools], [now.spec, now.pools]),
    (old, now) => isAlike(old, now) && old.name === now.name,
    isAlike,
    (old, now) => old.schema === now.schema && old.name === now.name,
  ];
  return after.flatMap((now, index) =>
    (before.length === after.length ? before.slice(index, index + 1) : before).flatMap((old) =>
      paired(old, now, tests).flatMap((pair) => compared(...pair, { before: old, after: now, hasSameBackend })),
    ),
  );
}

interface RouteChange {
  readonly before: readonly RouteFilter[];
  readonly after: readonly RouteFilter[];
  readonly hasSameBackend: boolean;
}

/** The Rewriters of a route are compared as one, so a generated one is named by the steps that differ. */
function titleOf({ name, schema, generated }: RouteFilter, { before, after }: RouteChange): string {
  if (generated === null) return `${name} (${schema.kind})`;
  if (generated.steps.length === 0) return generated.label;
  const { all, refusing } = editedSteps(before, after);
  return (refusing.length > 0 ? refusing : all).join(', ') || generated.label;
}

function compared(old: RouteFilter | undefined, now: RouteFilter | undefined, route: RouteChange): Difference[] {
  const filter = old ?? now;
  if (filter === undefined) return [];
  const { schema, exposure, paths, generated } = filter;
  const title = titleOf(filter, route);
  const weaker = (text: string): Difference => ({ kind: 'less-protected', text, paths });
  if (exposure !== null) {
    if (old === undefined || (now === undefined && old.isBearer)) return [];
    if (now?.isBearer === true && !old.isBearer && exposure === 0) return [weaker(`sessions can get past ${title}`)];
    if (now === undefined || now.exposure === null) return [weaker(`lost: ${title}`)];
    if (now.exposure > exposure) return [weaker(`requests can get past ${title}`)];
  } else if (old === undefined || now === undefined) {
    // A filter that responds is compared as a backend. An adaptor that goes away together with its backend is no loss.
    const isBackend = (schema.role ?? 'adaptor') !== 'adaptor' && !Array.isArray(schema.access);
    if (isBackend || (now === undefined && !route.hasSameBackend)) return [];
  }
  const specOf = (side: readonly RouteFilter[], own: RouteFilter | undefined) =>
    schema.join?.(side.filter((one) => one.schema === schema).map(({ spec }) => spec)) ?? own?.spec;
  const specs = [specOf(route.before, old), specOf(route.after, now)] as const;
  const pools = old === undefined || now === undefined ? [] : entryPairs(old.pools, now.pools, true);
  const changes = [
    ...fieldChanges({ schema: schema.spec, access: schema.access, path: '' }, specs),
    ...pools.flatMap((pair) => fieldChanges({ schema: upstreamContent, access: upstreamAccess, path: 'pool' }, pair)),
  ];
  const own = Array.from(
    Map.groupBy(changes, ({ direction }) => direction),
    ([direction, some]): Difference => {
      const fields = [...new Set(some.map(({ path }) => path))].join(', ');
      const effect = exposure === null ? 'protects less' : 'refuses fewer requests';
      // The field `steps` of a generated Rewriter means nothing to the author of an annotation, so the text omits it.
      const isSteps = generated !== null && fields === 'steps';
      const lost = isSteps ? title : `${fields} of ${title}`;
      const text = direction === 'lost' ? `lost: ${lost}` : `${title} ${effect}${isSteps ? '' : `: ${fields}`}`;
      if (direction !== 'unknown') return weaker(text);
      const verb = old === undefined ? 'is added' : now === undefined ? 'is removed' : 'has other settings';
      return { kind: 'other-protection', text: `${title} ${verb}` };
    },
  );
  if (now?.directory === undefined) return own;
  if (old?.directory === undefined)
    return [...own, { kind: 'other-protection', text: `${title} now admits Consumers` }];
  return [...own, ...directoryDifferences(old.directory, now.directory)];
}
