// Selects a target by a key from the request. The result depends only on the key and the targets, so all threads and proxies
// agree without sharing any state.

import type { KeyPart } from '#proxy/common/contract/units/balancing.ts';
import { cookieOf } from '#proxy/protocols/exchange/cookies.ts';
import { memoized } from '#proxy/common/primitives/collections.ts';
import { fnv1 } from '#proxy/common/primitives/fnv.ts';
import { type Balancer, type BalancerTarget, weightsOf } from './balancer.ts';
import type { RelayedClient, UpstreamRequest } from '../upstream.ts';

export interface NamedTarget extends BalancerTarget {
  /** The same in all threads and proxies. */
  readonly id: string;
}

/**
 * Weighted rendezvous hashing: a key goes to the target with the highest score for it. When a target leaves or joins,
 * only that target's share of the keys moves. Unlike a ring, it needs no table and gives even shares.
 */
export class Rendezvous<T extends NamedTarget> {
  private readonly targets: readonly T[];
  private readonly seeds: Uint32Array;
  /** Null if all are equal, which saves a logarithm per target. */
  private readonly weights: readonly number[] | null;

  constructor(targets: readonly T[]) {
    this.targets = targets;
    this.seeds = Uint32Array.from(targets, ({ id }) => mix(fnv1(id)));
    const weights = weightsOf(targets);
    this.weights = weights.every((weight) => weight === weights[0]) ? null : weights;
  }

  find(key: string, passed?: ReadonlySet<T>): T | null {
    const { targets, seeds, weights } = this;
    const seed = fnv1(key);
    let best: T | null = null;
    let highest = 0;
    for (let i = 0; i < targets.length; i++) {
      const hash = mix(seed ^ (seeds[i] as number)) + 0.5;
      const score = weights === null ? hash : (weights[i] as number) / -Math.log(hash / 2 ** 32);
      const target = targets[i] as T;
      if (score <= highest || passed?.has(target) === true) continue;
      best = target;
      highest = score;
    }
    return best;
  }
}

export const rendezvousOf = memoized(<T extends NamedTarget>(targets: readonly T[]) => new Rendezvous(targets));

/** Requests without any part of the key go to `keyless`, so that they do not all land on one target. */
export function createConsistentHash<T extends NamedTarget>(
  targets: readonly T[],
  parts: readonly KeyPart[],
  keyless: Balancer<T>,
): Balancer<T> {
  const hash = rendezvousOf(targets);
  return {
    position: 0,
    pick(request, choice) {
      const key = keyOf(parts, request, choice?.client);
      return key === '' ? keyless.pick(request, choice) : hash.find(key, choice?.passed);
    },
  };
}

/** Selects the same server for a key as Easegress does. Requests without a key go to `keyless`. */
export function createModuloHash<T extends BalancerTarget>(
  targets: readonly T[],
  parts: readonly KeyPart[],
  keyless: Balancer<T>,
): Balancer<T> {
  return {
    position: 0,
    pick(request, choice) {
      const key = keyOf(parts, request, choice?.client);
      if (key === '') return keyless.pick(request, choice);
      const passed = choice?.passed;
      const left = passed === undefined ? targets : targets.filter((target) => !passed.has(target));
      return left[fnv1(key) % left.length] ?? null;
    },
  };
}

type Hashed = Pick<UpstreamRequest, 'authority' | 'target' | 'headers'>;

/** Empty if all parts are empty. */
export function keyOf(parts: readonly KeyPart[], request: Hashed, client: RelayedClient | undefined): string {
  if (client?.hashKey !== undefined) return client.hashKey;
  let key = '';
  for (const part of parts) {
    const value = valueOf(part, request, client);
    key = key === '' ? value : `${key}\n${value}`;
  }
  return key;
}

function valueOf({ source, name }: KeyPart, request: Hashed, client: RelayedClient | undefined): string {
  const { headers, target } = request;
  switch (source) {
    case 'clientAddress':
      return client?.address ?? '';
    case 'header':
      return headers.get(name) ?? '';
    case 'cookie':
      return cookieOf(headers, name);
    case 'query':
      return new URLSearchParams(target.slice(pathLength(target))).get(name) ?? '';
    case 'path':
      return target.slice(0, pathLength(target));
    case 'uri':
      return target;
    case 'host':
      return request.authority.replace(port, '').toLowerCase();
  }
}

const port = /:\d*$/;

function pathLength(target: string): number {
  const query = target.indexOf('?');
  return query === -1 ? target.length : query;
}

/** The finalizer of MurmurHash3: each bit of the input changes half of the output. */
function mix(hash: number): number {
  let mixed = hash ^ (hash >>> 16);
  mixed = Math.imul(mixed, 0x85ebca6b);
  mixed = Math.imul(mixed ^ (mixed >>> 13), 0xc2b2ae35);
  return (mixed ^ (mixed >>> 16)) >>> 0;
}
