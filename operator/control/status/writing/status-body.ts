// Builds an object's `status` from its conditions and compares it with the stored one. Pure; the time is passed in.
// Only our own entries are compared, since those of another class belong to another operator.
//
//   HTTPServer                        status: {conditions: […]}
//   FunctionSpec                      status: {conditions: […], url, …}
//   Pipeline, Filter, GlobalFilter    status: {classes: [{className, conditions: […]}], conditions: […]}
//
// `conditions` beside `classes` are for `kubectl wait` and the like. shared-conditions.ts decides whose they are.

import { type Mapping, mappingsIn, textOf } from '#proxy/common/primitives/mapping.ts';
import { sameValue } from '#proxy/common/primitives/same-value.ts';
import type { ResourceKind } from '#operator/resources/kind.ts';
import { type Condition, conditionTypes, shortened } from '../conditions.ts';
import { kstatusTypes } from './kstatus.ts';
import { agree, prevailingConditions, writesSharedConditions } from './shared-conditions.ts';
import { mergedAncestors } from '../policy-ancestors.ts';

/** A condition as sent to the API server. */
interface WrittenCondition extends Condition {
  /** RFC 3339, seconds. */
  readonly lastTransitionTime: string;
}

const typeNames: ReadonlySet<string> = new Set(Object.values(conditionTypes));
const statuses: ReadonlySet<unknown> = new Set(['True', 'False', 'Unknown']);

interface About {
  readonly kind: ResourceKind | undefined;
  readonly className: string;
  readonly present: Mapping;
  /** Milliseconds since 1970. */
  readonly now: number;
  /** The rest of `status`, for kinds that have more than conditions. */
  readonly fields?: Mapping | undefined;
}

/** The `status` to apply, or null if it is up to date. */
export function conditionsBody(
  conditions: readonly Condition[],
  { kind, className, present, now, fields }: About,
): Mapping | null {
  const before = presentConditions(kind, className, present);
  const time = `${new Date(now).toISOString().slice(0, 19)}Z`;
  const written = conditions.map((condition): WrittenCondition => {
    const message = shortened(condition.message);
    const former = before.find(({ type }) => type === condition.type);
    const kept = former !== undefined && former.status === condition.status && former.lastTransitionTime !== '';
    return { ...condition, message, lastTransitionTime: kept ? former.lastTransitionTime : time };
  });
  const generation = Math.max(...written.map(({ observedGeneration }) => observedGeneration));
  const observed = { observedGeneration: generation };
  // A status without the field gets it with its next change, so that an upgrade does not write to every object.
  const same = sameConditions(before, written) && (present['observedGeneration'] ?? generation) === generation;
  if (hasOneClass(kind)) {
    const { conditions: _conditions, ...rest } = present;
    const isThere = same && (fields === undefined || sameValue({ ...rest, ...observed }, { ...fields, ...observed }));
    return isThere ? null : { ...fields, ...observed, conditions: written };
  }
  const others = conditionsOfOthers(className, present);
  const current = readConditions(present);
  const decides = writesSharedConditions({ own: written, hasChanged: !same, others, current, generation });
  const shown = decides ? written : (prevailingConditions(others, current, generation) ?? written);
  const summary = others.length === 0 ? shown : [...shown, ...overruled(current, shown)];
  const stored = mappingsIn(present['ancestors']);
  const ancestors = fields && mergedAncestors(mappingsIn(fields['ancestors']), stored, { generation, time });
  if (same && sameValue(ancestors ?? stored, stored) && (!decides || agree(current, summary))) return null;
  return {
    ...observed,
    ...(ancestors && { ancestors }),
    classes: [{ className, conditions: written }],
    conditions: summary,
  };
}

/** An apply cannot remove the Reconciling or Stalled that another class has written, so it makes them false. */
function overruled(current: readonly Condition[], written: readonly WrittenCondition[]): WrittenCondition[] {
  const last = written.at(-1);
  const stale = current.filter(({ type }) => kstatusTypes.has(type) && !written.some((each) => each.type === type));
  return last === undefined ? [] : stale.map(({ type }) => ({ ...last, type, status: 'False', message: '' }));
}

/** Whether objects of the kind name the class that serves them. */
export function hasOneClass(kind: ResourceKind | undefined): boolean {
  return kind?.status === 'conditions';
}

function sameConditions(before: readonly Condition[], wanted: readonly Condition[]): boolean {
  return (
    before.length === wanted.length &&
    wanted.every((condition) => before.some((former) => sameCondition(former, condition)))
  );
}

/** Our conditions as stored in the object. Foreign and unreadable conditions are left out. */
export function presentConditions(
  kind: ResourceKind | undefined,
  className: string,
  status: Mapping,
): readonly WrittenCondition[] {
  const entry = hasOneClass(kind)
    ? status
    : mappingsIn(status['classes']).find((each) => each['className'] === className);
  return readConditions(entry);
}

/** The stored conditions of each other class. */
export function conditionsOfOthers(className: string, status: Mapping): (readonly WrittenCondition[])[] {
  return mappingsIn(status['classes'])
    .filter((each) => each['className'] !== className)
    .map(readConditions);
}

export function readConditions(entry: Mapping | undefined): readonly WrittenCondition[] {
  return mappingsIn(entry?.['conditions']).flatMap((each) => {
    const { type, status: value, observedGeneration } = each;
    if (typeof type !== 'string' || !typeNames.has(type) || !statuses.has(value)) return [];
    const texts = { reason: textOf(each['reason']), message: textOf(each['message']) };
    const lastTransitionTime = textOf(each['lastTransitionTime']);
    const generation = typeof observedGeneration === 'number' ? observedGeneration : 0;
    // Checked above. The brands only distinguish the strings.
    return [
      {
        type,
        status: value,
        ...texts,
        observedGeneration: generation,
        lastTransitionTime,
      } as unknown as WrittenCondition,
    ];
  });
}

export function hasAddresses(status: Mapping): boolean {
  return presentAddresses(status).length > 0 || mappingsIn(status['addresses']).length > 0;
}

/** The stored addresses, with their fields in our order. */
export function presentAddresses(status: Mapping): readonly Mapping[] {
  const { loadBalancer } = status;
  const balancer = typeof loadBalancer === 'object' && loadBalancer !== null ? (loadBalancer as Mapping) : {};
  return mappingsIn(balancer['ingress']);
}

export function sameCondition(a: Condition, b: Condition): boolean {
  return (
    a.type === b.type &&
    a.status === b.status &&
    a.reason === b.reason &&
    a.message === b.message &&
    a.observedGeneration === b.observedGeneration
  );
}
