// Picks the target for an attempt. The balancer proposes one, but endpoints that are silent or have failed are skipped, and
// a client whose login is bound to a connection, as with NTLM, stays with its server.

import { asksUpgrade } from '#proxy/protocols/http/client-exchange.ts';
import { Logins, logsIn } from '../connections/logins.ts';
import type { Target } from '../connections/target.ts';
import type { ClientLink, UpstreamCallbacks, UpstreamRequest } from '../upstream.ts';
import type { Balancer } from './balancer.ts';
import type { UpstreamDeps } from '../deps.ts';
import type { SilentEndpoints } from '../health/silent.ts';

/** The part of an UpstreamInstance that the choice depends on. */
interface Candidates {
  readonly targets: readonly Target[];
  readonly balancer: Balancer<Target>;
  logins: Logins | null;
  now(): number;
  readonly usable: readonly Target[];
  readonly silent: SilentEndpoints;
  readonly deps: Pick<UpstreamDeps, 'random'>;
}

/** How many targets one attempt takes from the balancer, and then at random, while it looks for a good one. */
const maxPicks = 16;
const maxRandomPicks = 128;

/** Lower is better. Another refusal only costs a round trip, whereas a silent target costs a timeout. */
const rank = { good: 0, refusing: 1, silent: 2, unfit: 3 } as const;

export function pickTarget(
  upstream: Candidates,
  request: UpstreamRequest,
  callbacks: UpstreamCallbacks,
): Target | null {
  if (!upstream.silent.some) return upstream.balancer.pick(request, callbacks);
  const now = upstream.now();
  return pickBest(upstream, request, callbacks, (target) =>
    isSilent(upstream, target, now) ? rank.silent : rank.good,
  );
}

/** Picks a target with an endpoint that is not among the `refused`. */
export function pickAnother(
  upstream: Candidates,
  request: UpstreamRequest,
  callbacks: UpstreamCallbacks,
  refused: ReadonlySet<string>,
): Target | null {
  const upgrade = asksUpgrade(request);
  const fits = ({ pools, upgrades }: Target): boolean =>
    (upgrades || !upgrade) && pools.some(({ endpoint }) => !refused.has(endpoint));
  const now = upstream.now();
  const target = pickBest(upstream, request, callbacks, (candidate) => {
    if (!fits(candidate)) return rank.unfit;
    if (isSilent(upstream, candidate, now)) return rank.silent;
    return candidate.pools.every((_, index) => candidate.hasRefused(index, now)) ? rank.refusing : rank.good;
  });
  if (target === null) return null;
  const client = upstream.logins?.clientOf(request) ?? null;
  return client === null && !logsIn(request.headers) ? target : logIn(upstream, request, client, target);
}

/** Picks a target of the best rank, if possible one that the balancer proposes. Null if all targets are unfit. */
function pickBest(
  upstream: Candidates,
  request: UpstreamRequest,
  { client }: UpstreamCallbacks,
  rankOf: (target: Target) => number,
): Target | null {
  let best: Target | null = null;
  let bestRank: number = rank.unfit;
  for (const target of candidatesOf(upstream, request, client)) {
    const targetRank = rankOf(target);
    if (targetRank === rank.good) return target;
    if (targetRank >= bestRank) continue;
    best = target;
    bestRank = targetRank;
  }
  return best;
}

/** Yields the balancer's proposals, and then the other usable targets, because the proposals may miss the only good one. */
function* candidatesOf(
  upstream: Candidates,
  request: UpstreamRequest,
  client: UpstreamCallbacks['client'],
): Generator<Target> {
  const passed = new Set<Target>();
  for (let picks = Math.min(upstream.targets.length, maxPicks); picks > 0; picks--) {
    const target = upstream.balancer.pick(request, { client, passed });
    if (target === null) break;
    passed.add(target);
    yield target;
  }
  const others = upstream.usable.filter((target) => target.weight !== 0 && !passed.has(target));
  // A random order spreads the requests evenly over the good targets.
  for (let picks = Math.min(others.length, maxRandomPicks); picks > 0; picks--)
    yield* others.splice(Math.floor(upstream.deps.random() * others.length), 1);
}

/** A target with several addresses chooses a responsive address itself. */
function isSilent({ silent }: Candidates, { pools }: Target, now: number): boolean {
  return silent.some && pools.every(({ endpoint }) => silent.isAvoided(endpoint, now));
}

/** Picks a random target that speaks HTTP/1.1, which an upgrade needs. Returns null if the pool has none. */
export function pickForUpgrade(upstream: Candidates): Target | null {
  const able = upstream.usable.filter(({ upgrades, weight }) => upgrades && weight !== 0);
  return able[Math.floor(upstream.deps.random() * able.length)] ?? null;
}

/** For a client that has logged in or is logging in. */
export function pickForLogin(
  upstream: Candidates,
  request: UpstreamRequest,
  callbacks: UpstreamCallbacks,
): Target | null {
  const client = callbacks.link ?? null;
  const known = client === null ? null : (upstream.logins?.targetOf(client, request) ?? null);
  if (known !== null) return known;
  const target = pickTarget(upstream, request, callbacks);
  return target === null || !logsIn(request.headers) ? target : logIn(upstream, request, client, target);
}

function logIn(upstream: Candidates, request: UpstreamRequest, client: ClientLink | null, target: Target): Target {
  upstream.logins ??= new Logins();
  return upstream.logins.begin(request, client, { target, address: target.next(0, upstream.now(), upstream.silent) });
}
