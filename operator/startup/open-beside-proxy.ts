// The operator's half of `easegress run`: the control plane over a folder, with its console and admin API, for a proxy in
// the same process.

import type { Admin } from '#proxy/process/admin.ts';
import type { Log, LogLevel } from '#proxy/process/log.ts';
import { createLogger, lineOutlet, linePrinter } from '#proxy/process/logger.ts';
import type { Metrics } from '#proxy/process/metrics.ts';
import type { LoadRouter } from '#operator/commands/explain/request.ts';
import type { IngressOptions } from '#operator/compile/ingress/options.ts';
import { acceptLocalPurges } from '#operator/purge/local-purges.ts';
import { soleLeadership } from '#operator/kubernetes/leadership.ts';
import { registerAnnouncementMetrics } from '#operator/registries/announce/metrics.ts';
import { registerRegistryMetrics } from '#operator/registries/metrics.ts';
import { adminApiFields } from '#operator/settings/admin-api.ts';
import { consoleSettingsSchema } from '#operator/settings/console.ts';
import type { Address } from '#operator/settings/optional-address.ts';
import { connectPolicyOf } from '#proxy/primitives/connect-policy.ts';
import { startControl, type Control } from './control.ts';
import { registerPages } from './debug-pages.ts';
import { prepareAdminApi } from './open-admin-api.ts';
import { openAnnouncements } from './open-announcements.ts';
import { announceConsole, openConsole } from './open-console.ts';
import { functionsOfFolder, gatewayOf } from './open-functions.ts';
import { folderSource } from './open-source.ts';

/** Flags of `easegress run` that belong to the operator, besides those for Ingresses. */
export const besideProxySettings = consoleSettingsSchema.safeExtend(adminApiFields);

export interface BesideProxyOptions {
  readonly console: Address | null;
  readonly apiAddr: Address | null;
  readonly files: string;
  readonly ingress: IngressOptions;
  readonly loadRouter: LoadRouter;
  readonly proxy: {
    readonly logLevel: LogLevel;
    readonly logFormat: 'json' | 'text';
    readonly portOffset: number;
  } & Parameters<typeof connectPolicyOf>[0];
  /** For the runner of inline functions. */
  readonly runnerFlags: readonly string[];
}

export interface BesideProxy extends AsyncDisposable {
  readonly control: Control;
  readonly log: Log;
  /** Adds the operator's pages and metrics to those of the proxy. */
  readonly pages: (admin: Admin, metrics: Metrics) => void;
}

export async function openBesideProxy(options: BesideProxyOptions): Promise<BesideProxy> {
  await using run = new AsyncDisposableStack();
  const { files, ingress, loadRouter } = options;
  const { logLevel, logFormat, portOffset } = options.proxy;
  const api = await prepareAdminApi(options.apiAddr, createLogger({ level: logLevel, format: logFormat }));
  const { log } = api;
  const compiling = { portMode: 'files', ingress } as const;
  const control = run.use(
    await startControl({
      source: await folderSource(files, compiling),
      compiling,
      functions: functionsOfFolder({ gateway: gatewayOf(ingress, '127.0.0.1', portOffset), compiling, log }),
      registries: { policy: connectPolicyOf(options.proxy) },
      log,
      // The access log may have standard output for itself.
      print: linePrinter(logFormat, log, lineOutlet(2)),
      runner: { env: process.env, argv: options.runnerFlags },
    }),
  );
  if (![...control.compiler.units().values()].some(({ unit }) => unit.kind === 'owner' || unit.kind === 'broker')) {
    log.warn({ files }, 'nothing is served yet: the files contain no usable route, function or MQTTProxy');
  }
  const announcements = run.use(
    openAnnouncements(control, { client: null, cluster: null, leadership: soleLeadership, log }),
  );
  const source = { control, loadRouter, portOffset, now: () => Date.now() };
  const web =
    options.console === null ? null : run.use(await openConsole(options.console, { source, cluster: null, log }));
  if (web !== null) announceConsole(web.link, logFormat, log);
  const proxyMetrics = Promise.withResolvers<Metrics>();
  run.use(await api.open({ control, files, compiling, metrics: async () => (await proxyMetrics.promise).render() }));
  const opened = run.move();
  return {
    control,
    log,
    pages(admin, metrics) {
      proxyMetrics.resolve(metrics);
      web?.register(admin, metrics);
      registerPages(admin, control);
      registerRegistryMetrics(metrics, control.registries);
      registerAnnouncementMetrics(metrics, announcements);
      acceptLocalPurges(admin, control);
    },
    [Symbol.asyncDispose]: () => opened.disposeAsync(),
  };
}
