// The composition root of the operator; reads like the picture:
//
//   source ─▶ store ─▶ compile ─▶ publish ═▶ proxies
//                          └──────▶ status ◀── acks
//
// startControl() is that without a network: `easegress run` hands its sessions to a proxy in the same process.

import { access } from 'node:fs/promises';
import { startAdmin, type Admin } from '#proxy/process/admin.ts';
import { build } from '#proxy/process/build.ts';
import { logFaults } from '#proxy/process/faults.ts';
import type { Log } from '#proxy/process/log.ts';
import { createLogger, lineOutlet, linePrinter } from '#proxy/process/logger.ts';
import { createMetrics } from '#proxy/process/metrics.ts';
import { onReopen, onShutdown } from '#proxy/process/shutdown.ts';
import { trimAfter } from '#proxy/process/trim.ts';
import { createCompiler, type Compiler, type CompilerOptions } from './compile/compile.ts';
import { nginxOptionsOf } from './settings/ingress.ts';
import { compilerOptionsOf } from './settings/compiler.ts';
import { datedReader } from './loop/dated.ts';
import { editJudge } from './admission/edit-judge.ts';
import { watchDefaultCertificate } from './startup/default-certificate-watch.ts';
import { startLoop, type Loop } from './loop/loop.ts';
import { followIdentity, openIdentity } from './startup/open-identity.ts';
import { joinReplicas, openPeers, openYielding } from './startup/open-replicas.ts';
import { registerFleetMetrics } from './peers/fleet-metrics.ts';
import { FleetSharing } from './peers/fleet-sharing.ts';
import { describeStates } from './peers/fleet-states.ts';
import { peerPath } from './peers/messages.ts';
import type { Peers } from './peers/peers.ts';
import { systemClock } from '#proxy/process/clock.ts';
import { registerPushMetrics } from './publish/push-metrics.ts';
import { startPushServer, type PushServer } from './publish/server.ts';
import { Sessions } from './publish/sessions.ts';
import { watchPurges } from './purge/cluster-purges.ts';
import { acceptLocalPurges } from './purge/local-purges.ts';
import { Purges } from './purge/purges.ts';
import { redactedObject, redactedUnit } from './resources/redacted.ts';
import type { OperatorSettings } from './settings/settings.ts';
import { createApiClient, type ApiClient } from './kubernetes/client.ts';
import { openCluster } from './kubernetes/open-cluster.ts';
import { keepReach } from './kubernetes/reach-keeper.ts';
import { openAdmission } from './startup/open-admission.ts';
import { withDefaultCertificate } from './startup/open-default-certificate.ts';
import { fileSource } from './sources/files.ts';
import { withNamedFiles } from './sources/named-files.ts';
import { kubernetesSource, type KubernetesSource } from './sources/kubernetes.ts';
import type { ObjectSource } from './sources/object-event.ts';
import { withCompiledPolicies } from './sources/rego/compiled-policies.ts';
import { registerWatchMetrics } from './sources/watch-metrics.ts';
import { startReporter } from './status/reporter.ts';
import { createStatusTable, type StatusTable } from './status/status.ts';
import { openWriting, type StatusWriting } from './status/writing/open-writing.ts';
import type { StatusWriter } from './status/writing/status-writer.ts';
import { registerWriterMetrics } from './status/writing/writer-metrics.ts';
import { createStore, type Store } from './store/store.ts';

export interface Control extends AsyncDisposable {
  readonly sessions: Sessions;
  readonly store: Store;
  readonly compiler: Compiler;
  readonly statuses: StatusTable;
  readonly loop: Loop;
  readonly purges: Purges;
  /** Null = nothing is written. */
  readonly writer: StatusWriter | null;
}

export interface ControlOptions {
  /** It belongs to the control plane from now on, which ends it. */
  readonly source: ObjectSource;
  readonly log: Log;
  /** Absent = as for a folder of manifests. */
  readonly compiling?: CompilerOptions;
  /** Absent = no status is written. */
  readonly writing?: StatusWriting;
  /** Ends a start that waits for its source. */
  readonly signal?: AbortSignal;
  /** Gets a line for each object whose conditions changed. */
  readonly print: (line: string) => void;
}

/** Resolves when initial compile finished and published. */
export async function startControl({
  source,
  compiling,
  log,
  print,
  signal,
  writing,
}: ControlOptions): Promise<Control> {
  await using run = new AsyncDisposableStack();
  const store = createStore();
  const compiler = createCompiler(compiling);
  const statuses = createStatusTable(() => writing?.wallClock() ?? Date.now(), writing?.stored);
  const writer = writing === undefined ? null : run.use(writing.start(statuses, store));
  const timer = (ms: number, fn: () => void): (() => void) => systemClock.timer(ms, fn);
  const reporter = run.use(
    startReporter({
      statuses,
      store,
      print,
      timer,
      changed: (...told) => writer?.take(...told),
      whole: () => writing?.leads() ?? true,
    }),
  );
  const sessions = new Sessions({ log, build, onAcks: (acks, units) => loop.acked(acks, units) });
  const purges = run.use(new Purges({ sessions, units: () => compiler.units(), clock: systemClock }));
  run.use(source);
  const loop = run.use(
    startLoop({
      source,
      store,
      compile: (changes) => compiler.update(changes),
      slices: compiler,
      publish(delta) {
        sessions.publish(delta);
        trimAfter(delta.upserts.length);
      },
      status: (change) => reporter.update(change),
      clock: systemClock,
      log,
    }),
  );
  await unlessAborted(loop.started, signal);
  const parts = run.move();
  return {
    sessions,
    store,
    compiler,
    statuses,
    loop,
    purges,
    writer,
    [Symbol.asyncDispose]: () => parts.disposeAsync(),
  };
}

function unlessAborted(work: Promise<void>, signal?: AbortSignal): Promise<void> {
  if (signal === undefined) return work;
  const { promise, reject } = Promise.withResolvers<never>();
  const abort = (): void => reject(signal.reason);
  signal.addEventListener('abort', abort, { once: true });
  if (signal.aborted) abort();
  return Promise.race([work, promise]).finally(() => signal.removeEventListener('abort', abort));
}

/**
 * A mount that is not there yet must not be served as a folder without objects: proxies would drop what they have.
 */
export async function folderSource(files: string, compiling?: CompilerOptions): Promise<ObjectSource> {
  try {
    await access(files);
    const source = withNamedFiles(fileSource(files, { judge: editJudge(compiling) }), files);
    return withCompiledPolicies(source, 'all changes');
  } catch (error) {
    const reason = error instanceof Error && 'code' in error ? String(error.code) : String(error);
    throw new Error(`the manifests in ${files} cannot be reached (${reason}); create the folder or correct --files`, {
      cause: error,
    });
  }
}

export interface Operator extends AsyncDisposable {
  readonly control: Control;
  readonly push: PushServer;
  readonly adminPort: number;
  readonly debugPort: number;
}

export interface OperatorOptions {
  readonly log?: Log;
  readonly print?: (line: string) => void;
  /** Ends a start that waits for its objects. */
  readonly signal?: AbortSignal;
  /** Default: compiles what the settings name. */
  readonly control?: (options: ControlOptions) => Promise<Control>;
}

/** Resolves when proxies can connect. */
export async function startOperator(settings: OperatorSettings, options: OperatorOptions = {}): Promise<Operator> {
  await using run = new AsyncDisposableStack();
  const log = options.log ?? createLogger({ level: settings.logLevel, format: settings.logFormat });
  const print = options.print ?? linePrinter(settings.logFormat, log, lineOutlet(1));
  const metrics = createMetrics(log);
  const client = settings.kubernetes ? await openClient(settings, { log, run }) : null;
  const cluster = client === null ? null : clusterSource(settings, client, log);
  let ready = false;
  const notReady = (): string | null => {
    if (!ready) return cluster?.blocked ?? 'what exists was not published yet';
    return unready() ? `nothing is heard about ${cluster?.stalled().join(', ')} from the API server` : null;
  };
  const { debugPort } = settings;
  const admin = run.use(await startAdmin({ address: settings.admin, debugPort, metrics, log, notReady }));
  const start = options.control ?? startControl;
  const { signal } = options;
  const waits = signal === undefined ? {} : { signal };
  const replica = joinReplicas(settings, client, { log, run });
  const { leadership } = replica;
  let peers: Peers | null = null;
  const fleetKnown = (): boolean => replica.elected === null || peers?.complete === true;
  const identity = await openIdentity(settings, { client, leadership, log, run, ...waits });
  const { authority, verifier, names } = identity;
  const compiling = compilerOptionsOf(settings);
  const objects =
    cluster === null
      ? await folderSource(settings.files, compiling)
      : withCompiledPolicies(cluster, 'affected objects');
  const needsOwn = client !== null && compiling.portMode === 'fleet' && compiling.fleet.selfMade;
  const source = needsOwn
    ? await withDefaultCertificate(objects, settings, { client, leadership, log, run, ...waits })
    : objects;
  const writing =
    client === null || cluster === null
      ? {}
      : {
          writing: run.use(
            openWriting(settings, {
              client,
              source: cluster,
              leadership,
              fleetKnown,
              nginx: nginxOptionsOf(settings),
              clock: systemClock,
              log,
            }),
          ),
        };
  const control = run.use(await start({ source, compiling, log, print, ...waits, ...writing }));
  if (cluster !== null && replica.elected !== null) {
    const { election } = replica.elected;
    const quiet = (): boolean => control.loop.quiet;
    control.sessions.date(datedReader({ versions: () => cluster.versions(), quiet, cluster: () => election.uid }));
  }
  peers = openPeers(settings, { client, replica, identity, sessions: control.sessions, metrics, admin, log, run });
  const fleet = peers?.fleet ?? run.use(new FleetSharing(control.sessions, systemClock));
  registerFleetMetrics(metrics, fleet, leadership);
  if (peers !== null) run.defer(peers.onComplete(() => control.writer?.refresh()));
  // Read the status that the previous leader wrote before writing our own.
  run.defer(leadership.onChange(() => control.loop.acked(control.sessions.acks(), 'all')));
  const stalled = (): boolean => (cluster?.stalled() ?? []).length > 0;
  const unready = openYielding(replica, stalled, { sessions: control.sessions, run });
  const push = run.use(
    await startPushServer({
      address: settings.listen,
      certificate: () => authority.issue(names),
      verifier,
      sessions: control.sessions,
      unready,
      ...(peers === null ? {} : { doors: new Map([[peerPath, peers.door]]) }),
      log,
    }),
  );
  followIdentity(identity, { push, sessions: control.sessions, metrics, run });
  await openAdmission(settings, {
    store: control.store,
    compiling,
    compiled: control.compiler,
    authority,
    client,
    leadership,
    metrics,
    log,
    run,
  });
  registerPushMetrics(metrics, control.sessions, push);
  if (client !== null && cluster !== null) registerWatchMetrics(metrics, cluster, client);
  if (control.writer !== null) registerWriterMetrics(metrics, control.writer);
  const { defaultCertificate: named } = settings;
  const wallClock = (): number => client?.serverClock.now() ?? Date.now();
  const certificateKit = { store: control.store, metrics, clock: systemClock, wallClock, log };
  if (named !== '') run.use(watchDefaultCertificate(named, certificateKit));
  registerPages(admin, control, fleet);
  const { store, purges } = control;
  const uidOf = (key: string): string => cluster?.observed(key)?.uid ?? '';
  if (client === null) acceptLocalPurges(admin, control);
  else run.defer(watchPurges({ settings, client, store, purges, uidOf, log }));
  metrics.gauge(
    { name: 'easegress_operator_purges_kept', help: 'Purges kept for proxies that connect later.' },
    () => purges.size,
  );
  admin.debug('units', ({ name }) => {
    const units = [...control.compiler.units().values()].map(({ unit }) => unit);
    return namedOrAll(units, name, redactedUnit);
  });
  ready = true;
  run.defer(() => void (ready = false));
  log.info({ ca: authority.path, admin: admin.port, build }, 'operator has started');
  const parts = run.move();
  return {
    control,
    push,
    adminPort: admin.port,
    debugPort: admin.debugPort,
    [Symbol.asyncDispose]: () => parts.disposeAsync(),
  };
}

/** Outlives the control plane, which ends the source. */
async function openClient(
  { kubeconfig, context, namespace }: OperatorSettings,
  { log, run }: { log: Log; run: AsyncDisposableStack },
): Promise<ApiClient> {
  const cluster = await openCluster(kubeconfig, process.env, () => Date.now(), context);
  log.info({ server: cluster.server, namespaces: namespace }, 'reading objects from the Kubernetes API');
  const client = run.use(createApiClient(cluster));
  run.use(keepReach({ client, clock: systemClock, random: () => Math.random(), log }));
  return client;
}

function clusterSource(settings: OperatorSettings, client: ApiClient, log: Log): KubernetesSource {
  const { namespace: namespaces, className, configMaps, defaultCertificate } = settings;
  const random = (): number => Math.random();
  const secrets = defaultCertificate === '' ? [] : [defaultCertificate];
  const nginx = nginxOptionsOf(settings);
  return kubernetesSource({
    client,
    namespaces,
    className,
    configMaps,
    secrets,
    nginx,
    clock: systemClock,
    random,
    log,
  });
}

/** `easegress operator`: from start to signal to a clean end. */
export async function runOperator(settings: OperatorSettings): Promise<void> {
  using shutdown = onShutdown(() => process.exit(1));
  const log = createLogger({ level: settings.logLevel, format: settings.logFormat });
  using _faults = settings.logFormat === 'json' ? logFaults(log, () => process.exit(1)) : null;
  // The signals that make a proxy reopen its access log must not end an operator, which has none.
  using _reopen = onReopen(() => log.info({}, 'the operator has no log file to reopen'));
  const { signal } = shutdown;
  try {
    await using _operator = await startOperator(settings, { log, signal });
    if (!signal.aborted)
      await new Promise<void>((resolve) => signal.addEventListener('abort', () => resolve(), { once: true }));
  } catch (error) {
    // Asked to end while it still waited for its objects: that is a clean end.
    if (error !== signal.reason) throw error;
  }
}

/** Milliseconds. */
const figuresMs = 2_000;

/** Debug pages of the control plane, also beside a proxy's own in `easegress run`. */
export function registerPages(
  admin: Admin,
  { store, statuses, sessions }: Control,
  fleet: FleetSharing | null = null,
): void {
  admin.debug('objects', ({ name }) => namedOrAll(store.list(), name, redactedObject));
  admin.debug('sessions', () => sessions.rows());
  admin.debug('figures', () => sessions.askAll('figures', null, figuresMs));
  admin.debug('states', () => describeStates(sessions, fleet));
  admin.debug('status', () => [...statuses.all.values()]);
  admin.debug('files', () => [...store.placeDiagnostics().values()].flat());
}

/** `?name=` filters a page by name. */
function namedOrAll<T extends { readonly name: string }>(
  all: readonly T[],
  name: string | undefined,
  show: (one: T) => unknown,
): unknown[] {
  return all.filter((one) => name === undefined || one.name === name).map(show);
}
