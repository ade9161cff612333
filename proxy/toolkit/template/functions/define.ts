import type { Param, Params } from '../values.ts';

export interface Func {
  readonly params: readonly Param[];
  /** Type of variadic arguments; null if there are none. */
  readonly rest: Param | null;
  readonly call: (...args: unknown[]) => unknown;
}

type Args<P extends readonly Param[]> = { -readonly [K in keyof P]: Params[P[K]] };

export function func<const P extends readonly Param[]>(params: P, call: (...args: Args<P>) => unknown): Func {
  // Callers convert the arguments to the types in `params`.
  return { params, rest: null, call: call as Func['call'] };
}

export function variadic<const P extends readonly Param[], R extends Param>(
  params: P,
  rest: R,
  call: (...args: [...Args<P>, ...Params[R][]]) => unknown,
): Func {
  return { params, rest, call: call as Func['call'] };
}

export type Functions = Readonly<Record<string, Func>>;
