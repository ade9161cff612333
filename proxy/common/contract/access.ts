// The terms in which each field of a filter or pool declares whether it bears on who can get what, and which direction is
// weaker. `easegress diff` applies them (operator/compile/pipelines/field-changes.ts):
//
//   access: { ...harmless('timeout'), policy: noDirection, insecure: weakerIfSet, jwt: group(weakerIfUnset, { … }) }
//
// Routing, timeouts and capacity are harmless here, because `diff` reports them under other headings.

import { isMapping, listOf, type Mapping, mappingOf } from '../primitives/mapping.ts';
import { boundaryAddresses } from '../primitives/net/boundaries.ts';
import { CidrSet } from '../primitives/net/ip.ts';
import { sameValue } from '../primitives/same-value.ts';
import { durationMs } from '../primitives/schema/duration.ts';

/** A change that is certainly stricter is harmless. */
export type Direction = 'harmless' | 'weaker' | 'unknown';

/** The old and the new mapping that contain a field. */
export type Parents = readonly [before: Mapping, after: Mapping];

/** Judges two different values, with all fields inside them. An absent value is undefined, and one from a Secret is a digest. */
export type AccessRule = (before: unknown, after: unknown, parents: Parents) => Direction;

/** The fields of a mapping, or of each entry of a list or map. */
export interface AccessFields {
  readonly [field: string]: Access;
}

/** Replaces the usual matching of old and new list entries, which is by name and then by position. */
export type Pairing = (parents: Parents) => (readonly [before: unknown, after: unknown])[];

export type AccessGroup = [presence: AccessRule, fields: AccessFields, pairing: Pairing | undefined];
export type Access = AccessRule | AccessFields | AccessGroup;

/** `presence` judges a mapping or an entry that is added or removed, and `fields` one that stays. */
export function group(presence: AccessRule, fields: AccessFields, pairing?: Pairing): AccessGroup {
  return [presence, fields, pairing];
}

export function each<Field extends string>(rule: AccessRule, ...fields: Field[]): Record<NoInfer<Field>, AccessRule> {
  // Type-safe because every field gets an entry.
  return Object.fromEntries(fields.map((field) => [field, rule])) as Record<Field, AccessRule>;
}

export function harmless<Field extends string>(...fields: Field[]): Record<NoInfer<Field>, AccessRule> {
  return each(() => 'harmless', ...fields);
}

export function isSet(value: unknown): boolean {
  return isMapping(value) || (Array.isArray(value) ? value.length > 0 : Boolean(value));
}

export function weakerIf(isWeaker: boolean): Direction {
  return isWeaker ? 'weaker' : 'harmless';
}

/** For a field that affects access, but where no value is stricter than another, as with keys and policies. */
export const noDirection: AccessRule = (before, after) => (isSet(before) || isSet(after) ? 'unknown' : 'harmless');

/** An exception, such as `insecure`. */
export const weakerIfSet: AccessRule = (before, after) =>
  isSet(before) && isSet(after) ? 'unknown' : weakerIf(isSet(after));

/** A requirement, such as `issuer`. */
export const weakerIfUnset: AccessRule = (before, after, parents) => weakerIfSet(after, before, parents);

/** A number or duration that grants something, such as a tolerance. Absent means 0. */
export const weakerIfHigher: AccessRule = (before, after) => weakerIf(amountOf(after) > amountOf(before));

/** A number or duration that is unlimited unless it is positive. */
export const upperLimit: AccessRule = (before, after) => {
  const limitOf = (value: unknown): number => (amountOf(value) > 0 ? amountOf(value) : Infinity);
  return weakerIf(limitOf(after) > limitOf(before));
};

export function amountOf(value: unknown): number {
  return typeof value === 'string' ? durationMs(value) : Number(value ?? 0);
}

/** A list of what is allowed or exempt. */
export const weakerIfAdded: AccessRule = (before, after) => {
  const known = new Set(listOf(before));
  return weakerIf(listOf(after).some((entry) => !known.has(entry)));
};

/** A list of what is refused or required. */
export const weakerIfRemoved: AccessRule = (before, after, parents) => weakerIfAdded(after, before, parents);

/** A list of what is allowed, in which the entry `*` allows everything. */
export const allowedNames: AccessRule = (before, after, parents) =>
  listOf(before).includes('*') ? 'harmless' : weakerIfAdded(before, after, parents);

/** For a list that allows everything while it is empty. */
export function emptyAllowsAll(rule: AccessRule): AccessRule {
  return (before, after, parents) => (isSet(before) ? rule(before, isSet(after) ? after : ['*'], parents) : 'harmless');
}

export const allowedNetworks: AccessRule = (before, after) => {
  const [old, now] = [listOf(before).map(String), listOf(after).map(String)];
  const [oldSet, newSet] = [new CidrSet(old), new CidrSet(now)];
  return weakerIf(boundaryAddresses([...old, ...now]).some((ip) => newSet.has(ip) && !oldSet.has(ip)));
};

/** A list or map of keys or users. Revoking one is harmless, and a new one has no direction. */
export const credentials: AccessRule = (before, after) => {
  const entriesOf = (value: unknown) => (Array.isArray(value) ? listOf(value) : Object.entries(mappingOf(value)));
  const known = entriesOf(before);
  return entriesOf(after).every((entry) => known.some((old) => sameValue(old, entry))) ? 'harmless' : 'unknown';
};

/** The URL of a server that decides about access. */
export const trustedUrl: AccessRule = (before, after) =>
  /^https:/i.test(String(before)) && /^(?:http|h2c):/i.test(String(after)) ? 'weaker' : 'unknown';
