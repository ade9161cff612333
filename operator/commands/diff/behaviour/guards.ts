// Finds the filters that protect a route, and which of them a change removes or weakens. It knows filters only by their schemas.

import type { z } from 'zod';
import type { FlowContent } from '#operator/compile/pipelines/flow.ts';
import { type KnownFilter, walkFlow } from '#operator/compile/pipelines/flow-walk.ts';
import { memberOf } from '#proxy/common/primitives/mapping.ts';
import { sameValue } from '#proxy/common/primitives/same-value.ts';
import { metaOf, shapeOf } from '#proxy/common/primitives/schema/shape.ts';
import type { Difference } from './settings.ts';

export interface Guard extends KnownFilter {
  readonly name: string;
  /** How many servers a request can reach although the guard refuses it. */
  readonly exposure: number;
}

/** Users' own code counts too, because it may check a login. */
export function isGuard({ schema, spec }: KnownFilter): boolean {
  if (schema.refusals !== undefined) return schema.refusals(spec).length > 0;
  return schema.role === 'guard' || (schema.role === undefined && schema.identifies === true);
}

interface Flow {
  readonly flow: FlowContent;
  readonly filters: ReadonlyMap<string, KnownFilter>;
  readonly serverFollows: boolean;
}

export function exposureOf(name: string, { flow, filters, serverFollows }: Flow): number {
  // A node without a filter stands for the pipelines that follow.
  const whole = serverFollows ? [...flow, { filter: '', alias: '', namespace: '', jumpIf: {} }] : flow;
  const rolesIn = (known: Flow['filters']) =>
    walkFlow(whole, known, 0).flatMap(({ name: other, filter }) =>
      other === name ? [] : [filter ? filter.schema.role : 'forwarder'],
    );
  const guard = filters.get(name);
  if (guard === undefined) return 0;
  const refused = rolesIn(
    new Map(filters).set(name, { ...guard, schema: { ...guard.schema, neverPasses: () => true } }),
  );
  const answering = (roles: typeof refused): number =>
    roles.filter((role) => role !== 'guard' && role !== 'adaptor').length;
  const guardsNothing = answering(refused) === answering(rolesIn(filters));
  return refused.filter((role) => role === 'forwarder').length + Number(guardsNothing);
}

/** If a split gains or loses backends, each needs every guard that any of them had. */
export function guardDifferences(before: readonly Guard[][], after: readonly Guard[][]): Difference[] {
  return after.flatMap((now, index) =>
    (before.length === after.length ? before.slice(index, index + 1) : before).flatMap((old) => compared(old, now)),
  );
}

function compared(before: readonly Guard[], after: readonly Guard[]): Difference[] {
  const left = new Set(after);
  const take = (old: Guard, fits: (now: Guard) => boolean): Guard | undefined =>
    after.find((now) => now.schema === old.schema && fits(now) && left.delete(now));
  const same = before.map((old) => take(old, (now) => sameValue(checksOf(old), checksOf(now))));
  return before.flatMap((old, index): Difference[] => {
    const now = same[index] ?? take(old, () => true);
    const title = `${old.name} (${old.schema.kind})`;
    const weaker = (text: string): Difference[] => [{ kind: 'less-protected', text }];
    if (now === undefined) return weaker(`lost: ${title}`);
    if (now.exposure > old.exposure) return weaker(`requests can get past ${title}`);
    if (now === same[index]) return [];
    const fields = lostFields(old.schema.spec, old.spec, now.spec);
    if (fields.length > 0) return weaker(`lost: ${fields.join(', ')} of ${title}`);
    if (checksOf(now).length < checksOf(old).length || old.schema.isWeaker?.(old.spec, now.spec) === true)
      return weaker(`${title} refuses fewer requests`);
    const { selectors } = old.schema;
    const isLimit = selectors !== undefined && sameValue(selectors(old.spec), selectors(now.spec));
    return isLimit ? [] : [{ kind: 'other-protection', text: `${title} has other settings` }];
  });
}

function checksOf({ schema, spec }: Guard): readonly unknown[] {
  return schema.refusals?.(spec) ?? [spec];
}

/** Restricting fields that were set and are now empty, or have lost a key. */
function lostFields(schema: z.ZodType, before: unknown, after: unknown, isInside = false): string[] {
  const shape = shapeOf(schema);
  if (shape.type !== 'object') return [];
  const isSet = (value: unknown): boolean => Boolean(value) && !(Array.isArray(value) && value.length === 0);
  return Object.entries(shape.fields).flatMap(([name, field]) => {
    const [old, now] = [memberOf(before, name), memberOf(after, name)];
    if (!isSet(old)) return [];
    const isLost =
      shapeOf(field).type === 'map'
        ? Object.keys(old ?? {}).some((key) => memberOf(now, key) === undefined)
        : !isSet(now);
    const restricts = metaOf(field).restricts ?? (isInside || metaOf(field).protects);
    if (isLost && restricts) return [name];
    return lostFields(field, old, now, restricts).map((inner) => `${name}.${inner}`);
  });
}
