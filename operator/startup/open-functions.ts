// Sets up revisions, workloads and cron triggers of functions. The control plane starts them, because they need its store and
// its status table.

import type { FleetState } from '#proxy/contract/fleet-topics.ts';
import { allFunctions, runnerAudience } from '#proxy/contract/function-unit.ts';
import { sameValue } from '#proxy/primitives/same-value.ts';
import { systemClock } from '#proxy/process/clock.ts';
import type { IngressOptions } from '#operator/compile/ingress/options.ts';
import type { Gateway } from '#operator/functions/addresses.ts';
import { ClusterBackend } from '#operator/functions/cluster.ts';
import { folderBackend } from '#operator/functions/folder.ts';
import { Functions, type FunctionsKit } from '#operator/functions/functions.ts';
import { registerFunctionMetrics, registerScalingMetrics } from '#operator/functions/metrics.ts';
import { watchReadyProxies } from '#operator/functions/ready-proxies.ts';
import { soleLeadership } from '#operator/kubernetes/leadership.ts';
import type { FleetSharing } from '#operator/peers/fleet-sharing.ts';
import { compilerOptionsOf } from '#operator/settings/compiler.ts';
import { ingressOptionsOf } from '#operator/settings/ingress.ts';
import type { OperatorSettings } from '#operator/settings/settings.ts';
import type { StatusWriting } from '#operator/status/writing/open-writing.ts';
import type { Store } from '#operator/store/store.ts';
import type { OperatorKit } from './kit.ts';

export type StartFunctions = (store: Store, refresh: (keys: readonly string[]) => void) => Functions;

export interface OpenFunctions {
  readonly start: StartFunctions;
  /** Connects them to the reports of proxies and runners. */
  readonly follow: (sharing: FleetSharing) => void;
}

const mostWorkers = 100_000;

/** `host`: where the proxies are, or ``. `offset`: what they add to their ports. */
export function gatewayOf(ingress: IngressOptions, host: string, offset = 0): Gateway {
  const { http, https, publicHttps, private: port, privateHost } = ingress;
  const inside = privateHost === '' ? { host, port: (port ?? 0) + offset } : { host: privateHost, port: 80 };
  return {
    host,
    http: http + offset,
    https: https + offset,
    publicHttps: publicHttps === https ? https + offset : publicHttps,
    private: port === null ? null : inside,
  };
}

type FolderKit = Pick<FunctionsKit, 'gateway' | 'compiling' | 'log'> & Partial<Pick<FunctionsKit, 'workers'>>;

export function functionsOfFolder(given: FolderKit): StartFunctions {
  return (store, refresh) =>
    new Functions({
      workers: () => null,
      ...given,
      refresh,
      objectOf: (key) => store.get(key),
      backend: (kit) => folderBackend(store, kit),
      published: () => [],
      stored: () => undefined,
      leadership: soleLeadership,
      clock: systemClock,
      wallClock: () => Date.now(),
    });
}

export function openFunctions(settings: OperatorSettings, kit: OperatorKit, writing?: StatusWriting): OpenFunctions {
  const { client, cluster, leadership, metrics, log, run } = kit;
  const { podNamespace, release, functionNamespaces: namespaces, functionRuntimes: runtimes } = settings;
  const gateway = gatewayOf(ingressOptionsOf(settings), settings.functionGateway);
  const compiling = compilerOptionsOf(settings);
  const runners = new Map<string, FleetState['values']>();
  const workers = (namespace: string, revision: string): number | null => {
    const reported = runners.get(client === null ? allFunctions : runnerAudience(namespace));
    if (reported === undefined) return null;
    // A tenant's runner can report any number, and the API server would refuse a status with it.
    return Math.min(mostWorkers, Math.round(Number(reported[`${namespace}/${revision}`] ?? 0)));
  };
  let functions: Functions | null = null;
  let backend: ClusterBackend | null = null;

  const create: StartFunctions = (store, refresh) => {
    if (client === null || cluster === null)
      return functionsOfFolder({ gateway, compiling, log, workers })(store, refresh);
    const shared = { client, leadership, clock: systemClock, log };
    const scales = namespaces.length > 0 && runtimes.includes('container') && podNamespace !== '';
    const proxies = scales
      ? run.use(watchReadyProxies({ namespace: podNamespace, name: `${release}-proxy` }, shared))
      : null;
    const uidOf = (key: string): string | undefined => cluster.observed(key)?.uid;
    const own = { namespaces, runtimes, uidOf, readyProxies: () => proxies?.count() ?? 0, random: () => Math.random() };
    return new Functions({
      ...shared,
      compiling,
      gateway,
      workers,
      refresh,
      objectOf: (key) => store.get(key),
      backend: (given) => (backend = new ClusterBackend({ ...shared, ...own, ...given })),
      published: () => writing?.addresses.addresses.map((each) => ('ip' in each ? each.ip : each.hostname)) ?? [],
      stored: (key) => cluster.observed(key)?.status,
      wallClock: () => client.serverClock.now(),
    });
  };

  return {
    start(store, refresh) {
      const started = create(store, refresh);
      functions = started;
      registerFunctionMetrics(metrics, started);
      if (backend !== null) registerScalingMetrics(metrics, backend.scaling);
      if (writing !== undefined) run.defer(writing.addresses.onChange(() => started.changed()));
      return started;
    },
    follow(sharing) {
      sharing.listens('functions', (report) => backend?.scaling.hear(report));
      sharing.listens('runners', ({ fleet, values }) => {
        if (sameValue(runners.get(fleet), values)) return;
        runners.set(fleet, values);
        functions?.changed();
      });
    },
  };
}
