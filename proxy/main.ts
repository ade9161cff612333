// The composition root of a proxy; reads like the picture. `easegress run` and `npm start` hand in a source of their
// own; otherwise units come from the operator's push stream.

import { readFile } from 'node:fs/promises';
import { operatorName } from '#proxy/contract/messages.ts';
import { filterKinds } from '#proxy/filters/index.ts';
import { unitKinds } from '#proxy/contract/units.ts';
import { IdentityKeeper, type KeeperOptions } from '#proxy/identity/identity-keeper.ts';
import { startAdmin, type Admin } from '#proxy/process/admin.ts';
import { build } from '#proxy/process/build.ts';
import { watchDescriptors } from '#proxy/process/descriptors.ts';
import type { Log } from '#proxy/process/log.ts';
import { logFaults } from '#proxy/process/faults.ts';
import { createLogger } from '#proxy/process/logger.ts';
import { watchClockJumps } from '#proxy/process/clock-jumps.ts';
import { createMetrics, type Metrics } from '#proxy/process/metrics.ts';
import { onReopen, onShutdown } from '#proxy/process/shutdown.ts';
import { trimAfterStart } from '#proxy/process/trim.ts';
import { keepHeapsSmall } from '#proxy/threads/engine-flags.ts';
import {
  crashThread,
  describeMemory,
  describeOperator,
  describeThreads,
  describeUnits,
  describeRequest,
} from '#proxy/runtime/debug.ts';
import { registerEasegressMetrics } from '#proxy/runtime/easegress-metrics.ts';
import { registerLimitMetrics } from '#proxy/runtime/fleet-limits.ts';
import { registerDemandMetrics } from '#proxy/runtime/thread-parts.ts';
import { registerMetrics, registerStreamMetrics } from '#proxy/runtime/runtime-metrics.ts';
import { registerBrokerMetrics } from '#proxy/runtime/broker-metrics.ts';
import { answerAboutBrokers } from '#proxy/runtime/broker-questions.ts';
import { manageCache } from '#proxy/runtime/cache.ts';
import { handOverData, manageSharedData } from '#proxy/runtime/shared-data.ts';
import type { RequestHooks } from '#proxy/data-plane/thread-settings.ts';
import { registerTlsMetrics } from '#proxy/data-plane/tls-cells.ts';
import type { Runtime } from '#proxy/runtime/runtime.ts';
import { accessLogSettings } from '#proxy/records/access-log-settings.ts';
import { startServing, type Serving } from '#proxy/runtime/serving.ts';
import { answerAboutRequests } from '#proxy/sample/questions.ts';
import { fileSource } from '#proxy/sources/file.ts';
import { type Freshness, openFreshness } from '#proxy/sources/freshness.ts';
import { SettingsError } from '#proxy/process/flags.ts';
import type { UnitSink, UnitSource } from '#proxy/sources/source.ts';
import type { ProxySelf } from '#proxy/sources/stream-conversation.ts';
import { StreamSource, streamSource } from '#proxy/sources/stream.ts';
import { registerSpanMetrics } from '#proxy/tracing/span-metrics.ts';
import type { ProxySettings } from './settings.ts';
import { proxyTracingOf } from './tracing-settings.ts';

export interface ProxyOptions {
  /** Default: the operator that the settings name. */
  readonly source?: (settings: ProxySettings, log: Log, identity: IdentityKeeper) => UnitSource;
  /** For a sidecar: its service, and the folder for its certificate. */
  readonly sidecar?: Pick<KeeperOptions, 'member' | 'stateDir'>;
  /** What the source talks to. Default: the runtime. */
  readonly sink?: (runtime: Runtime) => UnitSink;
  /** A further reason why /readyz fails. */
  readonly notReady?: (runtime: Runtime) => string | null;
  readonly hooks?: RequestHooks;
  readonly log?: Log;
  /** The operator in the same process reports rejected units, so they are not logged here. */
  readonly tellsRejections?: boolean;
  /** Registers the debug pages and metrics of other components in the process. */
  readonly pages?: (admin: Admin, metrics: Metrics) => void;
  /** Data threads keep ending. Default: the process ends. */
  readonly fatal?: (error: Error) => void;
}

export interface Proxy extends AsyncDisposable {
  readonly log: Log;
  readonly metrics: Metrics;
  readonly admin: Admin;
  readonly runtime: Runtime;
  readonly identity: IdentityKeeper;
  /** Accepts for the grace period, then lets requests end until the deadline. */
  drain(): Promise<void>;
}

/** Resolves once the admin pages and the units from disk are served, without waiting for the operator. */
export async function startProxy(settings: ProxySettings, options: ProxyOptions = {}): Promise<Proxy> {
  await using run = new AsyncDisposableStack();
  const log = options.log ?? createLogger({ level: settings.logLevel, format: settings.logFormat });
  if (settings.otel?.unused.length) {
    const remedy = 'docs/tracing.md lists those that are read; most need OTEL_TRACES_EXPORTER=otlp';
    log.warn({ variables: settings.otel.unused, remedy }, 'variables of OpenTelemetry have no effect');
  }
  for (const reason of settings.otel?.mistakes ?? []) log.warn({ reason }, 'an export of OpenTelemetry is off');
  const metrics = createMetrics(log);
  run.use(watchClockJumps({ metrics, log }));
  let taken = (): string | null => 'loading units from the state folder';
  // Start this first, so that a liveness probe does not kill a process that starts slowly.
  const admin = run.use(
    await startAdmin({
      address: settings.admin,
      debugPort: settings.debugPort,
      metrics,
      log,
      notReady: () => taken(),
    }),
  );
  const serving = await startServing(
    {
      ...settings,
      ...accessLogSettings(settings),
      tracing: proxyTracingOf(settings, settings.name),
      ...(options.hooks === undefined ? {} : { hooks: options.hooks }),
      ...(options.tellsRejections === true ? { tellsRejections: true } : {}),
    },
    log,
    options.fatal ?? endProcess(log),
  );
  const runtime = run.use(serving.runtime);
  const identity = run.use(
    await openIdentity({ ...settings, member: null, ...options.sidecar }, { serving, log, metrics }),
  );
  taken = () => runtime.notReady() ?? options.notReady?.(runtime) ?? identity.notReady();
  registerMetrics(metrics, serving);
  if (settings.easegressMetrics) registerEasegressMetrics(metrics, serving, settings.name);
  registerTlsMetrics(metrics, serving.series);
  registerSpanMetrics(metrics, serving.series);
  registerLimitMetrics(metrics, runtime.memory.budgets);
  registerDemandMetrics(metrics, serving.parts);
  answerAboutRequests(runtime, metrics);
  answerAboutBrokers(runtime);
  registerBrokerMetrics(metrics, runtime);
  run.use(manageCache(serving, { log, metrics }));
  run.use(manageSharedData(serving, { metrics, admin }));
  run.use(watchDescriptors({ log, clients: serving.clients }));
  admin.debug('units', (query) => describeUnits(runtime, query));
  admin.debug('fleet', () => runtime.fleet.states());
  admin.debug('live', () => runtime.states.collect());
  admin.debug('threads', () => describeThreads(runtime));
  admin.debug('memory', () => describeMemory(runtime, settings.threads > 0));
  // Without data threads it would end the process.
  if (settings.threads > 0) admin.action('crash-thread', () => crashThread(runtime));
  admin.debug('explain', (query) => describeRequest(runtime, settings.portOffset, query));
  options.pages?.(admin, metrics);
  const source = run.use((options.source ?? sourceOf)(settings, log, identity));
  if (source instanceof StreamSource) run.use(await followOperator(source, settings, { log, metrics, admin }));
  await source.start(options.sink?.(runtime) ?? runtime);
  log.info({ proxy: settings.name, admin: admin.port, threads: settings.threads, build }, 'proxy has started');

  const parts = run.move();
  return {
    log,
    metrics,
    admin,
    runtime,
    identity,
    async drain() {
      await runtime.drain(settings.grace, settings.deadline, settings.readyUntil);
      await handOverData(serving.sharedData);
    },
    [Symbol.asyncDispose]: () => parts.disposeAsync(),
  };
}

/** A sidecar asks for its certificate of the mesh at once, and a proxy of the gateway when a unit needs it. */
async function openIdentity(
  settings: Omit<KeeperOptions, 'log' | 'use'>,
  { serving: { mesh, runtime }, log, metrics }: { readonly serving: Serving } & Pick<Proxy, 'log' | 'metrics'>,
): Promise<IdentityKeeper> {
  const keeper = new IdentityKeeper({ ...settings, log, use: (credentials) => mesh.take(credentials) });
  if (settings.operator.length === 0) return keeper;
  keeper.register(metrics);
  await keeper.load();
  if (settings.member === null) void mesh.needed.promise.then(() => keeper.start(runtime.notReady() === null));
  else keeper.start();
  return keeper;
}

/** How old what is served may be: known from the start, whether an operator answers or not. */
async function followOperator(
  source: StreamSource,
  { stateDir: dir }: ProxySettings,
  { log, metrics, admin }: Pick<Proxy, 'log' | 'metrics' | 'admin'>,
): Promise<Freshness> {
  const timer = (ms: number, fn: () => void): (() => void) => {
    const running = setTimeout(fn, ms).unref();
    return () => clearTimeout(running);
  };
  const freshness = await openFreshness({ dir, wallClock: () => Date.now(), timer, log });
  source.onStep = (inStep) => freshness.step(inStep);
  registerStreamMetrics(metrics, source, freshness);
  admin.debug('operator', () => describeOperator(source, freshness));
  return freshness;
}

/** `easegress proxy`: from start to signal to a clean end. */
export async function runProxy(settings: ProxySettings, options: ProxyOptions = {}): Promise<void> {
  using shutdown = onShutdown(() => process.exit(1));
  const log = options.log ?? createLogger({ level: settings.logLevel, format: settings.logFormat });
  using _faults = settings.logFormat === 'json' ? logFaults(log, () => process.exit(1)) : null;
  keepHeapsSmall();
  await using proxy = await startProxy(settings, { ...options, log });
  if (settings.threads === 0) trimAfterStart();
  using _reopen = onReopen(() => {
    proxy.runtime.threads.post({ type: 'reopenLog' });
    proxy.log.info({ file: settings.accessLog }, 'reopened the access log');
  });
  await new Promise<void>((resolve) => {
    if (shutdown.signal.aborted) resolve();
    else shutdown.signal.addEventListener('abort', () => resolve(), { once: true });
  });
  proxy.log.info({ graceMs: settings.grace, deadlineMs: settings.deadline }, 'proxy is shutting down');
  await proxy.drain();
}

function sourceOf(settings: ProxySettings, log: Log, { readCa, headers }: IdentityKeeper): UnitSource {
  if (settings.units !== '') return fileSource(settings.units, log);
  if (settings.operator.length === 0) throw new SettingsError('one of --operator and --units is needed');
  if (settings.tokenFile === '') throw new SettingsError('--operator needs --token-file');
  if (settings.ca === '' && settings.caFile === '') throw new SettingsError('--operator needs --ca-file or --ca');
  return streamSource({
    addresses: settings.operator,
    serverName: operatorName,
    readCa,
    headers,
    readToken: () => readFile(settings.tokenFile, 'utf8'),
    self: proxySelf(settings.name),
    log,
  });
}

function proxySelf(name: string): ProxySelf {
  return { name, build, unitKinds: Object.keys(unitKinds), filterKinds: [...filterKinds] };
}

function endProcess(log: Log): (error: Error) => void {
  return (error) => {
    log.error({ err: error }, 'data threads keep crashing; exiting');
    process.exit(1);
  };
}
