// Remembers which annotation each generated step, action and filter comes from, so that tools can name it. The mark is an
// ordinary member, which survives copies and comparisons. flow.ts removes the mark, so that it is never part of a unit.

import type { FilterOrigin, WrittenField } from '#operator/compile/result.ts';
import type { Step } from '#proxy/filters/schemas.ts';

/** The prefixes of a mark for a key that the Ingress does not have itself. */
export const markPrefixes = { option: 'global:', inherited: 'inherited:', canary: 'canary:' } as const;

const places: Readonly<Partial<Record<string, string>>> = {
  [markPrefixes.option]: '`nginxClass.config`',
  [markPrefixes.inherited]: 'another Ingress of the host',
  [markPrefixes.canary]: 'the canary Ingress',
};

interface Marked {
  /** Keys without the prefix of ingress-nginx, separated by spaces. */
  readonly writtenIn?: string;
}

/** Returns a copy of the part with the mark. A part that has a mark keeps it. */
export function marked<T extends object>(mark: string | undefined, part: T): T {
  return mark === undefined || markOf(part) !== undefined ? part : { ...part, writtenIn: mark };
}

export function allMarked<T extends object>(mark: string | undefined, parts: readonly T[]): T[] {
  return parts.map((part) => marked(mark, part));
}

export function markOf(part: object): string | undefined {
  return (part as Marked).writtenIn;
}

export function unmarked<T extends object>(part: T): T {
  if (markOf(part) === undefined) return part;
  const { writtenIn: _, ...rest } = part as T & Marked;
  // Type-safe because the mark is no member of T.
  return rest as T;
}

export function unmarkedStep(step: Step): Step {
  return step.do.some(markOf) ? { ...unmarked(step), do: step.do.map(unmarked) } : unmarked(step);
}

export function originOfSteps(all: readonly Step[]): FilterOrigin {
  const marks = all.map((step) => [markOf(step), ...step.do.map(markOf)].filter((mark) => mark !== undefined));
  const fieldsIn = (some: readonly string[]): WrittenField[] => [...new Set(some)].flatMap(fieldsOf);
  return { fields: fieldsIn(marks.flat()), steps: marks.map(fieldsIn) };
}

export function fieldsOf(mark: string | undefined): WrittenField[] {
  return (mark?.split(' ') ?? []).map((key) => {
    const start = key.indexOf(':') + 1;
    const of = places[key.slice(0, start)];
    return of === undefined ? { name: key } : { name: key.slice(start), of };
  });
}
