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

/** How many targets one attempt considers at most, while it skips silent and unsuitable ones. */
const maxPicks = 16;

export function pickTarget(
  upstream: Candidates,
  request: UpstreamRequest,
  callbacks: UpstreamCallbacks,
): Target | null {
  const { silent } = upstream;
  return silent.some
    ? pickResponsive(upstream, request, callbacks, () => true)
    : upstream.balancer.pick(request, callbacks);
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
  // A random choice may miss the only remaining target.
  const left = (): Target | undefined => upstream.usable.find((target) => target.weight !== 0 && fits(target));
  const target = pickResponsive(upstream, request, callbacks, fits) ?? left() ?? null;
  if (target === null) return null;
  const client = upstream.logins?.clientOf(request) ?? null;
  return client === null && !logsIn(request.headers) ? target : logIn(upstream, request, client, target);
}

/** Picks a target that `fits`. A silent target is picked only if there is no other. */
function pickResponsive(
  upstream: Candidates,
  request: UpstreamRequest,
  { client }: UpstreamCallbacks,
  fits: (target: Target) => boolean,
): Target | null {
  const { silent } = upstream;
  const passed = new Set<Target>();
  const now = silent.some ? upstream.now() : 0;
  let avoided: Target | null = null;
  for (let picks = Math.min(upstream.targets.length, maxPicks); picks > 0; picks--) {
    const target = upstream.balancer.pick(request, { client, passed });
    if (target === null) break;
    passed.add(target);
    if (!fits(target)) continue;
    // A target with several addresses chooses a responsive address itself.
    if (!silent.some || target.pools.some(({ endpoint }) => !silent.isAvoided(endpoint, now))) return target;
    avoided ??= target;
  }
  return avoided;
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
