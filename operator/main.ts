// The composition root of the operator. Each part is opened by a file in `startup`, and closed in reverse order.
//
//   source ─▶ store ─▶ compile ─▶ publish ═▶ proxies
//                          └──────▶ status ◀── acks

import { startAdmin } from '#proxy/process/admin.ts';
import { build } from '#proxy/process/build.ts';
import { watchClockJumps } from '#proxy/process/clock-jumps.ts';
import { systemClock } from '#proxy/process/clock.ts';
import { logFaults } from '#proxy/process/faults.ts';
import type { Log } from '#proxy/process/log.ts';
import { createLogger, lineOutlet, linePrinter } from '#proxy/process/logger.ts';
import { createMetrics } from '#proxy/process/metrics.ts';
import { onReopen, onShutdown } from '#proxy/process/shutdown.ts';
import type { LoadRouter } from '#operator/commands/explain/request.ts';
import { openCluster } from './kubernetes/open-cluster.ts';
import type { PushServer } from './publish/server.ts';
import { registerAnnouncementMetrics } from './registries/announce/metrics.ts';
import { registerRegistryMetrics } from './registries/metrics.ts';
import { compilerOptionsOf } from './settings/compiler.ts';
import { nginxOptionsOf } from './settings/ingress.ts';
import type { OperatorSettings } from './settings/settings.ts';
import { openInstances } from './sidecars/open-instances.ts';
import { registerWatchMetrics } from './sources/watch-metrics.ts';
import { startControl, type Control, type ControlOptions } from './startup/control.ts';
import { registerPages, registerUnitsPage } from './startup/debug-pages.ts';
import { watchDefaultCertificate } from './startup/default-certificate-watch.ts';
import type { OperatorKit } from './startup/kit.ts';
import { prepareAdminApi } from './startup/open-admin-api.ts';
import { openAdmission } from './startup/open-admission.ts';
import { openAnnouncements } from './startup/open-announcements.ts';
import { announceConsole, openConsole } from './startup/open-console.ts';
import { joinFleet, openPush, type Fleet, type FleetKit } from './startup/open-fleet.ts';
import { openFunctions } from './startup/open-functions.ts';
import { openGateways } from './startup/open-gateways.ts';
import { openIdentity } from './startup/open-identity.ts';
import { openMqttApi } from './startup/open-mqtt-api.ts';
import { openPurges } from './startup/open-purges.ts';
import { knativeGatewayOf } from './settings/knative.ts';
import { announcePolicyOf, registryPolicyOf } from './settings/registries.ts';
import { joinReplicas } from './startup/open-replicas.ts';
import { clusterSource, openClient, openSource } from './startup/open-source.ts';
import { openWriting } from './status/writing/open-writing.ts';
import { registerWriterMetrics } from './status/writing/writer-metrics.ts';
import { openHostRecord } from './tenancy/open-host-record.ts';

export interface Operator extends AsyncDisposable {
  readonly control: Control;
  readonly push: PushServer;
  readonly adminPort: number;
  readonly debugPort: number;
  /** Null if the console is off. */
  readonly consoleLink: string | null;
}

export interface OperatorOptions {
  /** The console explains requests with the router that serves them. */
  readonly loadRouter: LoadRouter;
  readonly log?: Log;
  readonly print?: (line: string) => void;
  /** Aborts a start that is waiting for the initial sync. */
  readonly signal?: AbortSignal;
  /** Default: compiles what the settings name. */
  readonly control?: (options: ControlOptions) => Promise<Control>;
}

/** Resolves when proxies can connect. */
export async function startOperator(settings: OperatorSettings, options: OperatorOptions): Promise<Operator> {
  await using run = new AsyncDisposableStack();
  const processLog = options.log ?? createLogger({ level: settings.logLevel, format: settings.logFormat });
  const api = await prepareAdminApi(settings.apiAddr, processLog);
  const { log } = api;
  const print = options.print ?? linePrinter(settings.logFormat, log, lineOutlet(1));
  const metrics = createMetrics(log);
  run.use(watchClockJumps({ metrics, log }));
  const client = settings.kubernetes ? await openClient(settings, process.env, { log, run }) : null;
  const cluster = client === null ? null : clusterSource(settings, client, log);
  let notReady = (): string | null => cluster?.blocked ?? 'the initial sync has not finished';
  const { admin: address, debugPort } = settings;
  const admin = run.use(await startAdmin({ address, debugPort, metrics, log, notReady: () => notReady() }));
  const replica = joinReplicas(settings, client, { log, run });
  const abortable = options.signal === undefined ? {} : { signal: options.signal };
  const kit: OperatorKit = { client, cluster, leadership: replica.leadership, admin, metrics, log, run, ...abortable };

  const identity = await openIdentity(settings, kit);
  const compiling = compilerOptionsOf(settings);
  const hosts = await openHostRecord(settings, kit);
  const objects = await openSource(settings, compiling, kit);
  const recorded = hosts?.join(objects) ?? { source: objects };
  let fleet: Fleet | null = null;
  const writing = openStatusWriting(settings, () => replica.elected === null || fleet?.peers?.complete === true, kit);
  const start = options.control ?? startControl;
  const { start: functions, follow } = openFunctions(settings, kit, writing.writing);
  const runner = { env: process.env, argv: [] };
  const registries = { policy: registryPolicyOf(settings, process.env) };
  const control = run.use(
    await start({ ...recorded, compiling, functions, registries, log, print, runner, ...abortable, ...writing }),
  );
  await hosts?.start();

  const parts: FleetKit = { ...kit, replica, identity, control };
  fleet = joinFleet(settings, parts);
  follow(fleet.sharing);
  if (client === null) await openInstances(settings.stateDir, parts);
  const push = await openPush(settings, fleet, parts);
  const { store, compiler: compiled } = control;
  await openAdmission(settings, { ...kit, store, compiling, compiled, authority: identity.authority });
  openPurges(settings, control, kit);
  await openMqttApi(settings, control, kit);
  const announcePolicy = announcePolicyOf(registries.policy, settings);
  registerAnnouncementMetrics(metrics, run.use(openAnnouncements(control, kit, announcePolicy)));
  openMonitoring(settings, fleet, parts);
  const consoleLink = await openOperatorConsole(settings, options.loadRouter, parts);
  run.use(await api.open({ control, files: settings.files, compiling, metrics: () => metrics.render() }));

  const { yields } = fleet;
  notReady = () => (yields() ? `the watches on the API server have stalled: ${cluster?.stalled().join(', ')}` : null);
  run.defer(() => void (notReady = () => 'shutting down'));
  log.info({ ca: identity.authority.path, admin: admin.port, build }, 'operator has started');
  const opened = run.move();
  return {
    control,
    push,
    adminPort: admin.port,
    debugPort: admin.debugPort,
    consoleLink,
    [Symbol.asyncDispose]: () => opened.disposeAsync(),
  };
}

/** Status and the Services of Gateways are only written in a cluster. */
function openStatusWriting(
  settings: OperatorSettings,
  fleetKnown: () => boolean,
  kit: OperatorKit,
): Pick<ControlOptions, 'writing' | 'onFacts'> {
  const { client, cluster: source, leadership, log, run } = kit;
  if (client === null || source === null) return {};
  const nginx = nginxOptionsOf(settings);
  const knative = knativeGatewayOf(settings);
  const gateways = openGateways(settings, kit);
  const writing = openWriting(settings, {
    client,
    source,
    leadership,
    fleetKnown,
    nginx,
    knative,
    gatewayAddresses: gateways,
    clock: systemClock,
    log,
  });
  return { writing: run.use(writing), onFacts: (facts) => gateways?.take(facts) };
}

/** Metrics, debug pages and the expiry check of the default certificate. */
function openMonitoring({ defaultCertificate }: OperatorSettings, fleet: Fleet, kit: FleetKit): void {
  const { client, cluster, control, admin, metrics, log, run } = kit;
  if (client !== null && cluster !== null) registerWatchMetrics(metrics, cluster, client);
  registerRegistryMetrics(metrics, control.registries);
  if (control.writer !== null) registerWriterMetrics(metrics, control.writer);
  const wallClock = (): number => client?.serverClock.now() ?? Date.now();
  const certificateKit = { store: control.store, metrics, clock: systemClock, wallClock, log };
  if (defaultCertificate !== '') run.use(watchDefaultCertificate(defaultCertificate, certificateKit));
  registerPages(admin, control, fleet.sharing);
  registerUnitsPage(admin, control);
}

/** Returns the link to the console, or null if it is off. */
async function openOperatorConsole(
  settings: OperatorSettings,
  loadRouter: LoadRouter,
  kit: FleetKit,
): Promise<string | null> {
  const { client, control, admin, metrics, log, run } = kit;
  if (settings.console === null) return null;
  const now = (): number => client?.serverClock.now() ?? Date.now();
  const source = { control, loadRouter, portOffset: 0, now };
  const access =
    client === null ? null : await openCluster(settings.kubeconfig, process.env, Date.now, settings.context);
  const cluster = access === null ? null : { access, proxyNamespace: settings.podNamespace };
  const opened = run.use(await openConsole(settings.console, { source, cluster, log }));
  opened.register(admin, metrics);
  return opened.link;
}

/** `easegress operator`: runs until a signal asks it to shut down. */
export async function runOperator(settings: OperatorSettings, loadRouter: LoadRouter): Promise<void> {
  using shutdown = onShutdown(() => process.exit(1));
  const log = createLogger({ level: settings.logLevel, format: settings.logFormat });
  using _faults = settings.logFormat === 'json' ? logFaults(log, () => process.exit(1)) : null;
  // The signals that make a proxy reopen its access log must not end an operator, which has none.
  using _reopen = onReopen(() => log.info({}, 'the operator has no log file to reopen'));
  const { signal } = shutdown;
  try {
    await using operator = await startOperator(settings, { loadRouter, log, signal });
    if (operator.consoleLink !== null) announceConsole(operator.consoleLink, settings.logFormat, log);
    if (!signal.aborted)
      await new Promise<void>((resolve) => signal.addEventListener('abort', () => resolve(), { once: true }));
  } catch (error) {
    // A shutdown during the initial sync is not a failure.
    if (error !== signal.reason) throw error;
  }
}
