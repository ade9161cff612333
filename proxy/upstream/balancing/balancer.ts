// Policies that select a target without looking at the request; hashing.ts has the others. A balancer only sees the targets
// that can serve, in the order of the spec. It is built once per set of targets, and `pick` runs per request.

import { memoized } from '#proxy/common/primitives/collections.ts';
import type { RelayedClient, UpstreamRequest } from '../upstream.ts';

export interface BalancerTarget {
  /** -1 = not set. */
  readonly weight: number;
}

/** What a choice may depend on besides the request. */
export interface Choice<T> {
  readonly client?: RelayedClient | undefined;
  /** Targets that this request cannot use. A balancer that returns a different target each time may ignore this. */
  readonly passed?: ReadonlySet<T>;
}

export interface Balancer<T extends BalancerTarget = BalancerTarget> {
  /** Null only when there are no targets, or all were passed over. */
  pick(request: UpstreamRequest, choice?: Choice<T>): T | null;
  /** Position to carry into the balancer of the next set, so that a change does not start at the first target again. */
  readonly position: number;
}

export interface BalancerOptions<T = BalancerTarget> {
  /** [0, 1). */
  readonly random: () => number;
  /** The previous balancer's `position`. */
  readonly position: number;
  /** The requests of this thread in progress at a target, for `leastRequest`. */
  readonly activeAt?: (target: T) => number;
  /** For `leastRequest`: false if the lower load of `rival` is no sign that it can take the turn of `owner`. */
  readonly mayTakeTurn?: (rival: T, owner: T) => boolean;
}

export type BalancerPolicy = keyof typeof balancers;

type CreateBalancer = <T extends BalancerTarget>(targets: readonly T[], options: BalancerOptions<T>) => Balancer<T>;

/** By their names in `loadBalance.policy`. */
export const balancers = {
  roundRobin: createRoundRobin,
  random: createRandom,
  weightedRandom: createWeightedRandom,
  weightedRoundRobin: createWeightedRoundRobin,
  leastRequest: createLeastRequest,
} satisfies Record<string, CreateBalancer>;

export function createBalancer<T extends BalancerTarget>(
  policy: BalancerPolicy,
  targets: readonly T[],
  options: BalancerOptions<T>,
): Balancer<T> {
  return balancers[policy](targets, options);
}

function createRoundRobin<T extends BalancerTarget>(targets: readonly T[], options: BalancerOptions<T>): Balancer<T> {
  return new RoundRobin(targets, options.position);
}

/** A class to save memory, because every upstream has one. */
class RoundRobin<T extends BalancerTarget> implements Balancer<T> {
  position: number;
  private readonly targets: readonly T[];

  constructor(targets: readonly T[], position: number) {
    this.targets = targets;
    this.position = position;
  }

  pick(): T | null {
    const { targets } = this;
    if (targets.length === 0) return null;
    // Wraps far below the point where a double loses precision.
    if (this.position >= 0x7fffffff) this.position %= targets.length;
    return targets[this.position++ % targets.length] ?? null;
  }
}

function createRandom<T extends BalancerTarget>(targets: readonly T[], options: BalancerOptions<T>): Balancer<T> {
  return {
    pick: () => targets[Math.floor(options.random() * targets.length)] ?? null,
    position: 0,
  };
}

function createWeightedRandom<T extends BalancerTarget>(
  targets: readonly T[],
  options: BalancerOptions<T>,
): Balancer<T> {
  const total = targets.reduce((sum, target) => sum + Math.max(0, target.weight), 0);
  // Easegress panics here. A spec without weights can only mean equal shares.
  if (total === 0) return createRandom(targets, options);
  // Upper bound of each target's share; targets of weight 0 get an empty share.
  const bounds: number[] = [];
  let sum = 0;
  for (const target of targets) bounds.push((sum += Math.max(0, target.weight)));
  return {
    pick() {
      const point = options.random() * total;
      return targets[firstAbove(bounds, point)] ?? null;
    },
    position: 0,
  };
}

function firstAbove(bounds: readonly number[], point: number): number {
  let low = 0;
  let high = bounds.length - 1;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if ((bounds[middle] as number) > point) high = middle;
    else low = middle + 1;
  }
  return low;
}

/** Smooth: weights 5, 1, 1 give a a b a c a a instead of five requests in a row. */
function createWeightedRoundRobin<T extends BalancerTarget>(
  targets: readonly T[],
  options: BalancerOptions<T>,
): Balancer<T> {
  const weights = weightsOf(targets);
  if (weights.every((weight) => weight === weights[0])) return createRoundRobin(targets, options);
  const credits = weights.map(() => 0);
  return {
    pick(_, choice) {
      let best = -1;
      let total = 0;
      for (let i = 0; i < targets.length; i++) {
        const weight = weights[i] as number;
        if (weight === 0 || choice?.passed?.has(targets[i] as T) === true) continue;
        total += weight;
        credits[i] = (credits[i] as number) + weight;
        if (best === -1 || (credits[i] as number) > (credits[best] as number)) best = i;
      }
      if (best === -1) return null;
      credits[best] = (credits[best] as number) - total;
      return targets[best] as T;
    },
    position: 0,
  };
}

/** Larger pools are sampled, so that a pick takes constant time. */
const maxCompared = 16;

/** Fewest requests in progress per weight. The target whose turn it is wins a tie, so idle pools follow the weights. */
function createLeastRequest<T extends BalancerTarget>(targets: readonly T[], options: BalancerOptions<T>): Balancer<T> {
  const rivals = weighted(targets);
  const loadOf = (target: T): number => (options.activeAt?.(target) ?? 0) / Math.max(1, target.weight);
  const turns = createWeightedRoundRobin(targets, options);
  return {
    pick(request, choice) {
      const passed = choice?.passed;
      const owner = turns.pick(request, choice);
      let best = owner !== null && passed?.has(owner) === true ? null : owner;
      let lowest = best === null ? Number.POSITIVE_INFINITY : loadOf(best);
      const start = Math.floor(options.random() * rivals.length);
      for (let i = 0; lowest > 0 && i < Math.min(rivals.length, maxCompared); i++) {
        const rival = rivals[(start + i) % rivals.length] as T;
        const load = loadOf(rival);
        if (load >= lowest || passed?.has(rival) === true) continue;
        if (owner !== null && options.mayTakeTurn?.(rival, owner) === false) {
          best ??= rival;
          continue;
        }
        best = rival;
        lowest = load;
      }
      return best;
    },
    get position() {
      return turns.position;
    },
  };
}

const weighted = memoized(<T extends BalancerTarget>(targets: readonly T[]): readonly T[] => {
  const weights = weightsOf(targets);
  return targets.filter((_, index) => weights[index] !== 0);
});

/** A missing weight counts as 1. If all weights are 0, the targets share equally. */
export const weightsOf = memoized((targets: readonly BalancerTarget[]): readonly number[] => {
  const allZero = targets.every(({ weight }) => weight === 0);
  return targets.map(({ weight }) => (allZero || weight < 0 ? 1 : weight));
});
