// Which failures are combined, and in which order.

import { hash } from 'node:crypto';

const failureNames = [
  'rush',
  'hanging-backend',
  'busy-api',
  'killed-operator',
  'killed-proxy',
  'rollout',
  'bad-object',
  'renewed-certificate',
] as const;
export type FailureName = (typeof failureNames)[number];
export type Pair = readonly [FailureName, FailureName];
/** `memory` measures one proxy and one operator at rest. No later step may replace these two Pods. */
export type Step = Pair | 'memory';

export interface DaySettings {
  readonly minutes: number;
  readonly seed: number;
  /** If there are any, they replace the plan. */
  readonly steps: readonly Step[];
  /** The release to upgrade from, as hack/install/release.sh has built it. */
  readonly previous: { readonly tag: string; readonly folder: string };
  /** The folder for logs. */
  readonly logs: string;
}

export const allPairs = failureNames.flatMap((a, at) => failureNames.slice(at + 1).map((b): Pair => [a, b]));
/** Shorter runs do not compare memory, because a process grows during its first minutes. */
const longMinutes = 30;
const warmMinutes = 10;
/** All measurements of memory follow this pair, which needs the most memory. */
const heaviest: Pair = ['rush', 'hanging-backend'];

/** A number from 0 to 1 that depends only on the arguments. */
export function chance(seed: number, ...what: readonly unknown[]): number {
  return hash('sha256', [seed, ...what].join(), 'buffer').readUInt32BE() / 2 ** 32;
}

export function parseSteps(text: string): Step[] {
  return (text.match(/[^,]+/g) ?? []).map((step) => {
    if (step === 'memory') return step;
    const [a, b] = step.split('+').map((word) => failureNames.find((name) => name === word));
    if (a !== undefined && b !== undefined && a !== b) return [a, b];
    throw new Error(`the step ${step} must be "memory", or A+B with two of ${failureNames.join(', ')}`);
  });
}

/** `minute` returns the minutes since the first failure. */
export function* plan({ minutes, seed, steps }: DaySettings, minute: () => number): Generator<Step> {
  let shuffles = 0;
  const shuffled = <T>(items: readonly T[]): T[] => {
    shuffles++;
    return items.toSorted((a, b) => chance(seed, shuffles, a) - chance(seed, shuffles, b));
  };
  const inAnyOrder = (pairs: readonly Pair[]): Pair[] =>
    shuffled(pairs).map(([a, b]) => (chance(seed, shuffles, b, a) < 0.5 ? [a, b] : [b, a]));
  function* until(end: number, pairs: readonly Pair[]): Generator<Pair> {
    while (minute() < end) for (const pair of inAnyOrder(pairs)) if (minute() < end) yield pair;
  }

  if (steps.length > 0) {
    yield* steps;
  } else if (minutes < longMinutes) {
    // The first four pairs contain every failure.
    const order = shuffled(failureNames);
    const isFirst = ([a, b]: Pair): boolean => order.indexOf(a) >> 1 === order.indexOf(b) >> 1;
    yield* inAnyOrder(allPairs.filter(isFirst));
    yield* until(
      minutes - 1,
      allPairs.filter((pair) => !isFirst(pair)),
    );
  } else {
    // A new process would hide a leak, so these pairs come before the first measurement: all rollouts, and the two in
    // which it matters most that the killed operator is the leader.
    const isEarly = ([a, b]: Pair): boolean =>
      [a, b].includes('rollout') || ['busy-api+killed-operator', 'killed-operator+killed-proxy'].includes(`${a}+${b}`);
    const repeated = allPairs.filter((pair) => !pair.includes('rollout'));
    yield* inAnyOrder(allPairs.filter(isEarly));
    const warm = minute() + warmMinutes;
    const rest = inAnyOrder(allPairs.filter((pair) => !isEarly(pair)));
    yield* [heaviest, 'memory'] as const;
    while (rest.length > 0 && minute() < warm - 2) yield* rest.splice(0, 1);
    yield* [heaviest, 'memory'] as const;
    while (rest.length > 0 && minute() < minutes - 2) yield* rest.splice(0, 1);
    yield* until(minutes - 2, repeated);
    yield* [heaviest, 'memory'] as const;
  }
}
