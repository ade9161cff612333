// The steps, actions and filters that annotations generate. Each may have an `origin`, which says where it is written, so
// that tools can name the annotation. flow.ts removes the origins, so that they are never part of a unit.

import type { FilterOrigin, WrittenField } from '#operator/compile/result.ts';
import type * as filters from '#proxy/filters/schemas.ts';

export type Origin = readonly WrittenField[];

export interface HasOrigin {
  readonly origin?: Origin | undefined;
}

export type Action = filters.Action & HasOrigin;
export type Step = Omit<filters.Step, 'do'> & HasOrigin & { do: Action[] };
type AnyFilter = HasOrigin &
  (Exclude<filters.FilterFields, { kind: 'Rewriter' }> | { name: string; kind: 'Rewriter'; steps: Step[] });
export type FilterFields<Kind extends AnyFilter['kind'] = AnyFilter['kind']> = Extract<AnyFilter, { kind: Kind }>;

/** Where a key is written if the Ingress does not have it itself. */
const places = {
  option: '`nginxClass.config`',
  inherited: 'another Ingress of the host',
  canary: 'the canary Ingress',
};

/** `name` is a key without the prefix of ingress-nginx. */
export function originOf(name: string, place?: keyof typeof places): Origin {
  return [place === undefined ? { name } : { name, of: places[place] }];
}

/** Gives the origin to the parts that have none yet. */
export function withOrigin<T extends HasOrigin>(origin: Origin | undefined, parts: readonly T[]): T[] {
  return parts.map((part) => ({ ...part, origin: part.origin ?? origin }));
}

export function withoutOrigins(fields: FilterFields): filters.FilterFields {
  const { origin: _, ...filter } = fields;
  if (filter.kind !== 'Rewriter') return filter;
  const steps = filter.steps.map(({ origin: _step, ...step }) => ({
    ...step,
    do: step.do.map(({ origin: _action, ...action }) => action),
  }));
  return { ...filter, steps };
}

export function originOfSteps(all: readonly Step[]): FilterOrigin {
  const steps = all.map((step) => joined([step, ...step.do].map(({ origin }) => origin ?? [])));
  return { fields: joined(steps), steps };
}

/** Each field once, in the order of its first mention. */
export function joined(origins: readonly Origin[]): Origin {
  return [...new Map(origins.flat().map((field) => [`${field.of} ${field.name}`, field])).values()];
}
