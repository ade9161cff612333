// What the operator uses to prove who it is, and to check who connects.

import type { IdentityVerifier } from '#operator/fleet/publish/verifier.ts';
import type { Authority } from './authority.ts';
import type { ClusterIdentity } from './cluster-identity.ts';

export interface Identity {
  readonly authority: Authority;
  readonly verifier: IdentityVerifier;
  /** Verifies sidecar tokens, without checking their services. */
  readonly sidecars: IdentityVerifier;
  /** What only a cluster has; null elsewhere. */
  readonly cluster: ClusterIdentity | null;
  /** Names in the server certificate, besides the operator's own. */
  readonly names: readonly string[];
}
