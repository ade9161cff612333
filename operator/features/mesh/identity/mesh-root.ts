// The mesh root. It is separate from the operator's CA, so a workload certificate cannot impersonate the operator, or
// vice versa. It rotates like that CA (key-ring.ts), but sidecars learn of new roots only when they renew:
//
//   old signs, both are handed out ─▶ new signs, both are handed out for one more lifetime ─▶ new alone
//
// In the second phase a certificate comes with a link to the old root, for peers that have not renewed yet.

import type { KeyedCertificate } from '#proxy/common/primitives/crypto/certificate.ts';
import { openClusterAuthority, type ClusterAuthorityOptions } from '#operator/fleet/identity/cluster-authority.ts';
import { bundleOf, type KeyRing } from '#operator/fleet/identity/key-ring.ts';
import { newestLinks } from '#operator/fleet/identity/links.ts';

export const meshRootName = 'easegress-mesh';

export interface Signer {
  readonly issuing: KeyedCertificate;
  /** PEM: the certificates that follow a leaf. */
  readonly chain: string;
  /** PEM. */
  readonly roots: string;
}

export interface MeshRoot extends Disposable {
  /** Rejects if the root cannot be read or created. */
  signer(): Promise<Signer>;
}

export function rotationTimes(lifetimeMs: number): { readonly overlapMs: number; readonly retainMs: number } {
  const overlapMs = Math.min(600_000, lifetimeMs / 2);
  // A replica may learn of the switch late, and sign with the old root until then.
  return { overlapMs, retainMs: lifetimeMs + overlapMs };
}

export function signerOf(ring: KeyRing, links: string): Signer {
  return { issuing: ring.issuing, chain: ring.former === '' ? '' : newestLinks(links, 1), roots: bundleOf(ring) };
}

/** The root in the Secret `<release>-mesh-ca`. It opens in the background, as the gateway does not need it. */
export function clusterMeshRoot(options: ClusterAuthorityOptions, lifetimeMs: number): MeshRoot {
  const closed = new AbortController();
  const opening = openClusterAuthority({
    ...options,
    ...rotationTimes(lifetimeMs),
    name: `${options.release}-mesh-ca`,
    commonName: meshRootName,
    signal: closed.signal,
  });
  // Opening rejects only after the root was closed, and by then everything has been released.
  const opened = opening.catch(() => null);
  return {
    async signer() {
      const { ring, links } = (await opening).keys();
      return signerOf(ring, links);
    },
    [Symbol.dispose]() {
      closed.abort();
      void opened.then((authority) => authority?.[Symbol.dispose]());
    },
  };
}
