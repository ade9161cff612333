// Opens the source of objects: the Kubernetes API or a folder of manifests. Called by the composition root.

import { access } from 'node:fs/promises';
import { codeOf } from '#proxy/common/primitives/errors.ts';
import { systemClock } from '#proxy/common/process/clock.ts';
import type { Log } from '#proxy/common/process/log.ts';
import { containingBugs } from '#operator/control/compile-bugs.ts';
import { editValidator } from '#operator/control/admission/edit-validator.ts';
import { neededObjects } from '#operator/control/admission/needed-objects.ts';
import type { CompilerOptions } from '#operator/compile/options.ts';
import { createApiClient, type ApiClient } from '#operator/kubernetes/client/client.ts';
import { openCluster } from '#operator/kubernetes/client/open-cluster.ts';
import { keepReach } from '#operator/kubernetes/client/reach-keeper.ts';
import type { OperatorSettings } from './settings/settings.ts';
import { fileSource } from '#operator/control/sources/files.ts';
import { kubernetesSource, type KubernetesSource } from '#operator/control/sources/kubernetes.ts';
import { withNamedFiles } from '#operator/control/sources/named-files.ts';
import type { ObjectSource } from '#operator/control/sources/object-event.ts';
import { withCompiledPolicies } from '#operator/control/sources/rego/compiled-policies.ts';
import type { OperatorDeps } from './deps.ts';
import { withDefaultCertificate } from './open-default-certificate.ts';

/** The users' objects, with their policies compiled and with the default certificate if the fleet needs one. */
export async function openSource(
  settings: OperatorSettings,
  compiling: CompilerOptions,
  deps: OperatorDeps,
): Promise<ObjectSource> {
  const { client, cluster } = deps;
  if (client === null || cluster === null) return folderSource(settings.files, containingBugs(compiling));
  const needsCertificate = compiling.portMode === 'fleet' && compiling.fleet.selfMade;
  return needsCertificate ? withDefaultCertificate(cluster, settings, { ...deps, client }) : cluster;
}

/** A missing mount must not be served as an empty folder: proxies would drop their configuration. */
export async function folderSource(files: string, compiling: CompilerOptions): Promise<ObjectSource> {
  try {
    await access(files);
    const { kinds } = compiling;
    const edits = { validateEdit: editValidator(compiling), findNeeded: neededObjects(compiling) };
    const source = withNamedFiles(fileSource(files, { kinds, ...edits }), files, kinds);
    return withCompiledPolicies(source);
  } catch (error) {
    const reason = codeOf(error) || String(error);
    throw new Error(`cannot access the manifests in ${files} (${reason}); create the folder or correct --files`, {
      cause: error,
    });
  }
}

/** Outlives the control plane, which disposes of the source. */
export async function openClient(
  { kubeconfig, context, namespace }: OperatorSettings,
  env: NodeJS.ProcessEnv,
  { log, run }: Pick<OperatorDeps, 'log' | 'run'>,
): Promise<ApiClient> {
  const cluster = await openCluster(kubeconfig, env, () => Date.now(), context);
  log.info({ server: cluster.server, namespaces: namespace }, 'reading objects from the Kubernetes API');
  const client = run.use(createApiClient(cluster));
  run.use(keepReach({ client, clock: systemClock, random: Math.random, log }));
  return client;
}

export function clusterSource(
  compiling: CompilerOptions,
  ownNamespace: string,
  { client, log }: { readonly client: ApiClient; readonly log: Log },
): KubernetesSource {
  const secrets = compiling.defaultCertificate === undefined ? [] : [compiling.defaultCertificate];
  return kubernetesSource({
    client,
    reading: compiling,
    secrets,
    ownNamespace,
    clock: systemClock,
    random: Math.random,
    log,
  });
}
