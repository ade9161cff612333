// nginx's search for a location, as steps: an exact match, else the longest prefix if it has `^~`, else the first regular
// expression, else the longest prefix. The router has already chosen a path, which competes with the snippet's locations.

import type { Step } from '../annotations/origins.ts';
import { fromPcre } from '../annotations/values.ts';
import { hasPrefix, isPath } from './conditions.ts';
import { assign, guarded, holds, type Location, mainId, state } from './model.ts';

/** A location that ingress-nginx writes for a path of an Ingress. */
export interface PathLocation extends Pick<Location, 'modifier' | 'path'> {
  /** It belongs to another Ingress or has another backend. */
  readonly foreign: boolean;
}

type Candidate = Omit<Location, 'script'>;

export const foreignId = 'foreign';

export function pathCandidates(paths: readonly PathLocation[], nested: readonly Location[]): Candidate[] {
  return paths
    .toSorted((a, b) => b.path.length - a.path.length || Number(b.foreign) - Number(a.foreign))
    .map(({ modifier, path, foreign }) => {
      const match =
        modifier === '~'
          ? { value: '$uri', matches: `(?i)^${fromPcre(path)}` }
          : modifier === '='
            ? isPath(path)
            : hasPrefix(path);
      return {
        id: foreign ? foreignId : mainId,
        modifier,
        path,
        when: foreign ? [holds('moved', '1'), match] : [match],
        nested: foreign ? [] : nested,
      };
    });
}

/** The steps leave the `location` state unchanged if nothing matches. */
export function searchSteps(candidates: readonly Candidate[]): Step[] {
  if (candidates.length === 0) return [];
  const of = (...modifiers: string[]): Candidate[] => candidates.filter(({ modifier }) => modifiers.includes(modifier));
  const prefixes = of('', '^~').toSorted((a, b) => b.path.length - a.path.length);
  const parents = new Map(candidates.map(({ id, nested }) => [id, nested]));
  // Expressions and exact matches inside the longest prefix come before the expressions beside it.
  const inner = [...parents].flatMap(([id, nested]) =>
    decisive(nested).map((when) => ({ when: [holds('location', id), ...when], do: [assign('found', 'final')] })),
  );
  return [
    { do: [assign('found', '')] },
    ...[...of('='), ...prefixes].map(choice),
    ...guarded([holds('found', 'prefix')], inner),
    ...of('~').map(choice),
    ...[...parents].flatMap(([id, nested]) =>
      guarded([{ value: state('location'), matches: `^${id}(?:-|$)` }], searchSteps(nested)),
    ),
  ];
}

function choice({ id, modifier, when }: Candidate): Step {
  return {
    when: [modifier === '~' ? { ...holds('found', 'final'), not: true } : holds('found', ''), ...when],
    do: [assign('location', id), assign('found', modifier === '' ? 'prefix' : 'final')],
  };
}

function decisive(locations: readonly Location[]): Location['when'][] {
  return locations.flatMap(({ modifier, when, nested }) =>
    modifier === '~' || modifier === '=' ? [when] : decisive(nested).map((inner) => [...when, ...inner]),
  );
}

export function scriptSteps(locations: readonly Location[]): Step[] {
  return locations.flatMap(({ id, script, nested }) => [
    ...guarded([holds('location', id)], script),
    ...scriptSteps(nested),
  ]);
}
