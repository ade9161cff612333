// Identity in a cluster: the CA is in a Secret, and the API server verifies ServiceAccount tokens. The composition root
// creates it when the operator knows its own namespace.

import type { ApiDeps } from '#operator/kubernetes/client/deps.ts';
import type { Leadership } from '#operator/kubernetes/election/leadership.ts';
import { OwnObject } from '#operator/kubernetes/own-object.ts';
import { runnerAudience, runnerService } from '#proxy/common/contract/units/function-unit.ts';
import { sidecarTokenAudience } from '#proxy/common/contract/mesh-identity.ts';
import type { TicketSecret } from '#proxy/common/primitives/crypto/ticket-keys.ts';
import type { Authority } from './authority.ts';
import { type ClusterAuthority, type ClusterAuthorityOptions, openClusterAuthority } from './cluster-authority.ts';
import { serviceAccountVerifier, type AllowedAccount, type ServiceAccountVerifier } from './service-account.ts';
import { claimsOf } from './token-claims.ts';
import { signedTokens } from './signed-token.ts';
import { startTicketSource } from './ticket-secret.ts';
import { tokenReview } from './token-review.ts';

const pushAudience = 'easegress-push';
const peerAudience = 'easegress-peer';

export interface ClusterIdentityOptions extends ApiDeps {
  readonly namespace: string;
  readonly release: string;
  /** Empty means `<release>-proxy` in this namespace. */
  readonly proxies: readonly { readonly namespace: string; readonly name: string; readonly fleet: string }[];
  /** Namespaces whose ServiceAccount `<release>-runner` may get their inline functions. */
  readonly runners?: readonly string[];
  /** The token that this replica presents to the leader; '' = none. */
  readonly ownToken: string;
  /** TokenReviews are unavailable without cluster-wide permissions. */
  readonly namespaced: boolean;
  readonly leadership: Leadership;
  readonly signal?: AbortSignal;
}

export interface ClusterIdentity extends Disposable {
  readonly authority: ClusterAuthority;
  /** Verifies proxies and runners. */
  readonly push: ServiceAccountVerifier;
  /** Verifies sidecar tokens, which may belong to any ServiceAccount. */
  readonly sidecars: ServiceAccountVerifier;
  /** Verifies the other replicas. */
  readonly peers: ServiceAccountVerifier;
  /** Calls `share` with the fleet's session ticket secret, and again whenever it changes. */
  shareTickets(share: (secret: TicketSecret) => void): Disposable;
}

export async function openClusterIdentity(options: ClusterIdentityOptions): Promise<ClusterIdentity> {
  const { client, namespace, release, namespaced, clock, log } = options;
  // Token validity is measured on the issuer's clock.
  const now = (): number => client.serverClock.now();
  const signed = signedTokens(client, now, clock);
  const check = namespaced ? signed.check : tokenReview(client);
  const verifierOf = (audience: string, accounts: readonly AllowedAccount[] | 'any'): ServiceAccountVerifier =>
    serviceAccountVerifier({
      audience,
      accounts,
      check,
      now,
      clock,
      log,
      ...(namespaced ? {} : { fallback: signed.check }),
    });
  const usual = [{ namespace, name: `${release}-proxy`, fleet: 'default' }];
  const proxies = options.proxies.length === 0 ? usual : options.proxies;
  const authority = await openClusterAuthority(options);
  // Fetch the keys now, so that they are available during an API server outage.
  const warming = signed.warm().catch((error: unknown) => {
    log.warn({ err: error }, 'cannot read the keys of ServiceAccount tokens; retrying when they are needed');
  });
  const { runners = [] } = options;
  const copies = runners
    .filter((other) => other !== namespace)
    .map((other) => copyTrustBundle(authority, { ...options, namespace: other }));
  return {
    authority,
    // The first match wins, so a runner's account is never treated as a proxy's.
    push: verifierOf(pushAudience, [
      ...runners.map((own) => ({
        namespace: own,
        name: runnerService(release).name,
        audiences: [runnerAudience(own)],
      })),
      ...proxies.map(({ fleet, ...account }) => ({ ...account, audiences: [fleet] })),
    ]),
    sidecars: verifierOf(sidecarTokenAudience, 'any'),
    peers: verifierOf(peerAudience, [replicaAccount(options)]),
    shareTickets: (share) => startTicketSource({ ...options, wallClock: now, share }),
    [Symbol.dispose]() {
      for (const copy of copies) copy[Symbol.dispose]();
      authority[Symbol.dispose]();
      void warming;
    },
  };
}

/** The ServiceAccount that all replicas share. Its name is chosen at installation. */
export function replicaAccount({
  namespace,
  release,
  ownToken,
}: Pick<ClusterIdentityOptions, 'namespace' | 'release' | 'ownToken'>): AllowedAccount {
  const name = claimsOf(ownToken.trim())?.serviceAccount ?? `${release}-operator`;
  return { namespace, name, audiences: [] };
}

/** The interval between attempts. It also keeps a tenant who edits the copy from causing a write on every edit. */
const lookMs = 5_000;

// A Pod can only mount a ConfigMap in its own namespace, so the leader copies the trust bundle `<release>-ca` to each
// namespace that has a runner. Nothing waits for a copy: a namespace that refuses it only keeps its own runner from
// starting.
function copyTrustBundle(authority: Authority, options: ClusterAuthorityOptions): Disposable {
  const { namespace, release, leadership, clock, log } = options;
  const name = `${release}-ca`;
  const stack = new DisposableStack();
  const copy = stack.use(new OwnObject({ ...options, kind: 'ConfigMap', name }));
  let waiting = false;
  let complained = '';
  let cancel = (): void => {};

  const look = async (): Promise<void> => {
    const bundle = authority.certificate;
    if (waiting || stack.disposed || copy.current === undefined || copy.text('ca.crt') === bundle) return;
    // As for the original, any replica may create it.
    const mayWrite = copy.current === null || leadership.mayWrite();
    waiting = true;
    try {
      if (mayWrite) await copy.write({ annotations: {}, data: { 'ca.crt': bundle } });
      complained = '';
    } catch (error) {
      const message = `ConfigMap ${namespace}/${name} cannot be written; the runner of that namespace needs it`;
      if (String(error) !== complained) log.error({ err: error }, message);
      complained = String(error);
    }
    if (stack.disposed) return;
    cancel = clock.timer(lookMs, () => {
      waiting = false;
      void look();
    });
  };

  for (const source of [copy, authority]) stack.defer(source.onChange(() => void look()));
  stack.defer(() => cancel());
  void copy.open();
  return stack;
}
