// Opens the root of the mesh and the signing of certificates, and lets sidecars onto the push port. Called by open-fleet.ts.

import { signingPath } from '#proxy/contract/mesh-identity.ts';
import { systemClock } from '#proxy/process/clock.ts';
import type { Sample } from '#proxy/process/metrics.ts';
import type { StreamDoor } from '#operator/publish/door.ts';
import { folderMeshRoot } from '#operator/publish/mesh-identity/folder-root.ts';
import { clusterMeshRoot, type MeshRoot } from '#operator/publish/mesh-identity/mesh-root.ts';
import { meshVerifier } from '#operator/publish/mesh-identity/mesh-verifier.ts';
import { signingDoor } from '#operator/publish/mesh-identity/signing-door.ts';
import type { IdentityVerifier } from '#operator/publish/verifier.ts';
import type { OperatorSettings } from '#operator/settings/settings.ts';
import type { Store } from '#operator/store/store.ts';
import type { OperatorKit } from './kit.ts';
import { meshAccounts } from './mesh-accounts.ts';
import type { Identity } from './open-identity.ts';

interface MeshIdentityKit extends OperatorKit {
  readonly identity: Identity;
  readonly store: Store;
}

export interface MeshIdentity {
  /** For the push stream. */
  readonly verifier: IdentityVerifier;
  readonly doors: readonly (readonly [path: string, door: StreamDoor])[];
}

export function openMeshIdentity(settings: OperatorSettings, kit: MeshIdentityKit): MeshIdentity {
  const { identity, client, store, metrics, log, run } = kit;
  if (settings.kubernetes && !settings.mesh) return { verifier: identity.verifier, doors: [] };
  const accountsOf = meshAccounts(store, settings.className);
  const verifier = meshVerifier({ others: identity.verifier, sidecars: identity.sidecars, accountsOf });
  const door = signingDoor({
    verifier,
    root: run.use(openRoot(settings, kit)),
    operatorCa: () => identity.authority.certificate,
    lifetimeMs: settings.meshCertificateLifetime,
    now: () => client?.serverClock.now() ?? Date.now(),
    log,
  });
  metrics.counter(
    { name: 'easegress_operator_mesh_certificates_total', help: 'Requests for mesh certificates, by outcome.' },
    () => Object.entries(door.counts).map(([outcome, count]): Sample => [{ outcome }, count]),
  );
  return { verifier, doors: [[signingPath, door]] };
}

function openRoot(settings: OperatorSettings, { identity, client, leadership, log }: MeshIdentityKit): MeshRoot {
  const { stateDir, podNamespace: namespace, release, meshCertificateLifetime: lifetimeMs } = settings;
  if (client === null || identity.cluster === null) return folderMeshRoot(stateDir, lifetimeMs);
  const options = { client, namespace, release, leadership, clock: systemClock, random: Math.random, log };
  return clusterMeshRoot(options, lifetimeMs);
}
