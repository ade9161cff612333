// Sets up mutual authentication of operator and proxies. A cluster uses a CA in a Secret and tokens that the API server
// verifies; elsewhere, two files in the state folder serve instead. Called by the composition root.

import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { systemClock } from '#proxy/common/process/clock.ts';
import type { Metrics } from '#proxy/common/process/metrics/metrics.ts';
import { anyServiceAudience } from '#proxy/common/contract/sidecar.ts';
import type { ApiClient } from '#operator/kubernetes/client/client.ts';
import { announceExpiry } from '#operator/fleet/identity/authority-expiry.ts';
import { openAuthority } from '#operator/fleet/identity/authority.ts';
import { openClusterIdentity } from '#operator/fleet/identity/cluster-identity.ts';
import { registerIdentityMetrics } from '#operator/fleet/identity/identity-metrics.ts';
import type { Identity } from '#operator/fleet/identity/identity.ts';
import { tokenFileVerifier } from '#operator/fleet/identity/token-file.ts';
import type { PushServer } from '#operator/fleet/publish/server.ts';
import type { Sessions } from '#operator/fleet/publish/sessions/sessions.ts';
import type { OperatorDeps } from './deps.ts';
import type { OperatorSettings } from './settings/settings.ts';

export type IdentityDeps = Pick<OperatorDeps, 'client' | 'leadership' | 'log' | 'run' | 'signal'>;

export async function openIdentity(settings: OperatorSettings, deps: IdentityDeps): Promise<Identity> {
  const { podAddress, listen } = settings;
  const names = [...settings.names, podAddress, listen.host].filter((name) => name !== '');
  const { client } = deps;
  if (client !== null && settings.podNamespace !== '') return { names, ...(await ofCluster(settings, client, deps)) };
  const authority = await openAuthority(settings.stateDir);
  const tokenFile = settings.tokenFile === '' ? join(settings.stateDir, 'token') : settings.tokenFile;
  const verifier = await tokenFileVerifier(tokenFile);
  deps.log.info({ ca: authority.path, tokenFile }, 'proxies need these two files to connect');
  return {
    authority,
    verifier,
    sidecars: await tokenFileVerifier(tokenFile, anyServiceAudience),
    cluster: null,
    names,
  };
}

/** Keeps certificates and the session ticket secret in sync with the API server. */
export function followIdentity(
  { authority, cluster }: Identity,
  { push, sessions, metrics, log, run }: IdentityUsers,
): void {
  run.defer(authority.onChange(() => push.renew()));
  run.use(announceExpiry(authority, { log, metrics, wallClock: Date.now, inCluster: cluster !== null }));
  if (cluster === null) return;
  run.use(cluster.shareTickets((secret) => sessions.shareTickets(secret)));
  registerIdentityMetrics(metrics, { proxy: cluster.push, replica: cluster.peers, sidecar: cluster.sidecars });
}

interface IdentityUsers {
  readonly push: PushServer;
  readonly sessions: Sessions;
  readonly metrics: Metrics;
  readonly log: OperatorDeps['log'];
  readonly run: AsyncDisposableStack;
}

async function ofCluster(
  settings: OperatorSettings,
  client: ApiClient,
  { leadership, log, run, signal }: IdentityDeps,
): Promise<Omit<Identity, 'names'>> {
  const cluster = run.use(
    await openClusterIdentity({
      client,
      namespace: settings.podNamespace,
      release: settings.release,
      proxies: settings.proxyServiceAccounts,
      runners: settings.functionRuntimes.includes('inline') ? settings.functionNamespaces : [],
      // A replica that cannot read its token reports nothing. The error surfaces when it tries to reach a peer.
      ownToken: await readFile(settings.peerTokenFile, 'utf8').catch(() => ''),
      namespaced: settings.namespace.length > 0,
      leadership,
      clock: systemClock,
      random: Math.random,
      log,
      ...(signal === undefined ? {} : { signal }),
    }),
  );
  return { authority: cluster.authority, verifier: cluster.push, sidecars: cluster.sidecars, cluster };
}
