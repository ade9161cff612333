// The control plane without a network: source, store, compile, publish and status. The operator puts its push server in
// front of it; `easegress run` hands its sessions to a proxy in the same process.

import { build } from '#proxy/process/build.ts';
import { systemClock } from '#proxy/process/clock.ts';
import type { Log } from '#proxy/process/log.ts';
import { trimAfter } from '#proxy/process/trim.ts';
import { createCompiler, type Compiler, type CompilerOptions } from '#operator/compile/compile.ts';
import type { GatewayApiFacts } from '#operator/compile/gateway-facts.ts';
import type { CompileDelta } from '#operator/compile/result.ts';
import { startLoop, type Loop } from '#operator/loop/loop.ts';
import { FleetQuestions, type AskFleet } from '#operator/publish/ask-fleet.ts';
import { Sessions } from '#operator/publish/sessions.ts';
import { Purges } from '#operator/purge/purges.ts';
import { ChildRunner, type ChildRunnerOptions } from '#operator/runner/child.ts';
import type { ObjectSource } from '#operator/sources/object-event.ts';
import { startReporter } from '#operator/status/reporter.ts';
import { createStatusTable, type StatusTable } from '#operator/status/status.ts';
import type { StatusWriting } from '#operator/status/writing/open-writing.ts';
import type { StatusWriter } from '#operator/status/writing/status-writer.ts';
import { createStore, type Store } from '#operator/store/store.ts';
import { RecentChanges } from '#operator/top/recent-changes.ts';
import { ingressOfFiles } from '#operator/compile/ingress/options.ts';
import { Registries, type RegistriesOptions } from '#operator/registries/registries.ts';
import { functionsOfFolder, gatewayOf, type StartFunctions } from './open-functions.ts';

export interface Control extends AsyncDisposable {
  readonly sessions: Sessions;
  /** Asks all proxies, including those of other replicas. */
  readonly askFleet: AskFleet;
  readonly questions: FleetQuestions;
  readonly store: Store;
  readonly compiler: Compiler;
  readonly compiling: CompilerOptions;
  readonly statuses: StatusTable;
  readonly changes: RecentChanges;
  readonly loop: Loop;
  readonly purges: Purges;
  readonly registries: Registries;
  /** Null = nothing is written. */
  readonly writer: StatusWriter | null;
}

export interface ControlOptions {
  /** The control plane takes ownership and disposes of it. */
  readonly source: ObjectSource;
  readonly log: Log;
  /** Absent = as for a folder of manifests. */
  readonly compiling?: CompilerOptions;
  /** Absent = no status is written. */
  readonly writing?: StatusWriting;
  /** Absent = as for a folder, without an address for cron calls. */
  readonly functions?: StartFunctions;
  /** Absent = registries may be at any address. */
  readonly registries?: RegistriesOptions;
  /** For the runner of inline functions, which is a child process unless status is written to a cluster. */
  readonly runner?: ChildRunnerOptions;
  /** Gets the facts about objects of the Gateway API that a compile has changed. */
  readonly onFacts?: (facts: ReadonlyMap<string, GatewayApiFacts | null>) => void;
  /** Gets the claims on hosts that a compile has changed. */
  readonly onHostClaims?: (claims: NonNullable<CompileDelta['hostClaims']>) => void;
  /** Aborts a start that is waiting for its source. */
  readonly signal?: AbortSignal;
  /** Gets a line for each object whose conditions changed. */
  readonly print: (line: string) => void;
}

/** Resolves when the initial compile has been published. */
export async function startControl({
  source,
  compiling,
  log,
  print,
  signal,
  writing,
  onFacts,
  onHostClaims,
  functions: given,
  registries: registryOptions,
  runner = { env: {}, argv: [] },
}: ControlOptions): Promise<Control> {
  await using run = new AsyncDisposableStack();
  const store = createStore();
  const compiler = createCompiler(compiling);
  const gateway = gatewayOf(compiling?.ingress ?? ingressOfFiles, '');
  const startFunctions = given ?? functionsOfFolder({ gateway, compiling: compiling ?? {}, log });
  const refresh = (stale: readonly string[]): void => reporter.update({ stale });
  const functions = startFunctions(store, refresh);
  const registries = new Registries({ ...registryOptions, store, refresh, clock: systemClock, log });
  const statuses = createStatusTable(() => writing?.wallClock() ?? Date.now(), writing?.stored, functions, registries);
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
  run.use(functions);
  run.use(registries);
  const sessions = new Sessions({ log, build, onAcks: (acks, units) => loop.acked(acks, units) });
  const questions = new FleetQuestions(sessions, systemClock);
  const recent = new RecentChanges(() => systemClock.now());
  const purges = run.use(new Purges({ sessions, units: () => compiler.units(), clock: systemClock }));
  const childKit = { ...runner, sessions, store, log, release: compiling?.functions?.release };
  const child = writing === undefined ? run.use(new ChildRunner(childKit)) : null;
  run.use(source);
  const loop = run.use(
    startLoop({
      source,
      store,
      compile(changes) {
        const delta = compiler.update(changes);
        if (delta.facts !== undefined) onFacts?.(delta.facts);
        if (delta.hostClaims !== undefined) onHostClaims?.(delta.hostClaims);
        registries.compiled(delta);
        return delta;
      },
      slices: compiler,
      publish(delta) {
        sessions.publish(delta);
        child?.published(delta);
        recent.published(delta);
        trimAfter(delta.upserts.length);
      },
      status: (change) => reporter.update(change),
      clock: systemClock,
      log,
    }),
  );
  await unlessAborted(loop.started, signal);
  recent.start();
  const parts = run.move();
  return {
    sessions,
    askFleet: questions.askFleet,
    questions,
    store,
    compiler,
    compiling: compiling ?? { portMode: 'files' },
    statuses,
    changes: recent,
    loop,
    purges,
    registries,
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
