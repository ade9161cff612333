// Determines the mesh identity of a peer on the push port. A sidecar names its service, and its token must entitle it
// to that service:
//
//   in a cluster    the token is of a Pod in the service's namespace, with one of the service's ServiceAccounts
//   otherwise       its line in the token file names the service, or nothing
//
// A sidecar that intercepts names its Pod instead, and needs the token of that Pod.
// The gateway's proxies share one ID. Function runners have none.

import { isRunner } from '#proxy/common/contract/units/function-unit.ts';
import { gatewayId, workloadId } from '#proxy/common/contract/mesh-identity.ts';
import {
  anyServiceAudience,
  isSidecar,
  type MeshServiceName,
  podOfMember,
  serviceOfSidecar,
  sidecarAudience,
} from '#proxy/common/contract/sidecar.ts';
import { claimsOf } from '#operator/fleet/identity/token-claims.ts';
import type { IdentityVerifier, VerifiedIdentity } from '#operator/fleet/publish/verifier.ts';

export interface MeshVerifierOptions {
  /** For proxies and runners. */
  readonly others: IdentityVerifier;
  readonly sidecars: IdentityVerifier;
  /** Empty if no ServiceMesh lists the service. */
  readonly accountsOf: (service: MeshServiceName) => readonly string[];
}

export function meshVerifier({ others, sidecars, accountsOf }: MeshVerifierOptions): IdentityVerifier {
  return {
    async verify(token, peer) {
      if (peer.service === undefined) return withGatewayId(await others.verify(token, peer));
      const asked = serviceOfSidecar([`mesh/${peer.service}`]);
      if (asked === null) return null;
      const { namespace } = asked;
      const accounts = accountsOf(asked);
      const isEntitled = (owner: { readonly namespace: string; readonly serviceAccount: string }): boolean =>
        owner.namespace === namespace && accounts.includes(owner.serviceAccount);
      // Every Pod can get a token, so spare the API server the reviews that cannot succeed.
      const claims = claimsOf(token);
      if (claims !== null && !isEntitled(claims)) return null;
      const verified = await sidecars.verify(token, peer);
      if (verified === null) return null;
      const { pod, serviceAccount = '' } = verified;
      const claimedPod = podOfMember(asked.name);
      if (pod !== undefined && claimedPod !== null && claimedPod !== pod.name) return null;
      const audience = sidecarAudience(asked);
      const named = [audience, `mesh/${namespace}/*`, anyServiceAudience].some((one) =>
        verified.audiences.includes(one),
      );
      if (pod === undefined ? !named : !isEntitled({ namespace: pod.namespace, serviceAccount })) return null;
      const account = pod === undefined ? accounts[0] : serviceAccount;
      const id = account === undefined ? {} : { meshId: workloadId(namespace, account) };
      return { ...verified, audiences: [audience], ...id };
    },
  };
}

function withGatewayId(identity: VerifiedIdentity | null): VerifiedIdentity | null {
  if (identity === null || isSidecar(identity.audiences) || isRunner(identity.audiences)) return identity;
  return { ...identity, meshId: gatewayId };
}
