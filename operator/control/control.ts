// The control plane without a network: source, store, compile, publish and status. The operator puts its push server in
// front of it; `easegress run` hands its sessions to a proxy in the same process.

import { build } from '#proxy/common/process/build.ts';
import { type Clock, runLater, systemClock } from '#proxy/common/process/clock.ts';
import type { Log } from '#proxy/common/process/log.ts';
import { trimAfter } from '#proxy/common/process/v8/after-load.ts';
import { logBugsTo, contain } from '#proxy/common/process/contain.ts';
import { createCompiler, type Compiler } from '#operator/compile/compile.ts';
import type { CompilerOptions } from '#operator/compile/options.ts';
import type { CompileDelta } from '#operator/compile/result.ts';
import type { ChangeObserver } from '#operator/control/loop/change-observer.ts';
import { startLoop, type Loop } from '#operator/control/loop/loop.ts';
import { FleetQuestions, type AskFleet } from '#operator/fleet/publish/ask-fleet.ts';
import { Sessions } from '#operator/fleet/publish/sessions/sessions.ts';
import type { ObjectSource } from '#operator/control/sources/object-event.ts';
import { startReporter } from '#operator/control/status/reporter.ts';
import { createStatusTable, type StatusTable, type KindStatus } from '#operator/control/status/status.ts';
import type { CreateWriter } from '#operator/control/status/writing/kind-writer.ts';
import type { StatusWriting } from '#operator/control/status/writing/open-writing.ts';
import type { StatusWriter } from '#operator/control/status/writing/status-writer.ts';
import { createStore, type Store } from './store.ts';
import { ChangeHistory } from './changes/history.ts';
import { eventText, verdictText } from './changes/verdict-text.ts';
import { containingBugs, deliver } from './compile-bugs.ts';
import { RecentChanges } from './recent-changes.ts';
import type { UsageRow } from './usage/usage-rows.ts';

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
  readonly history: ChangeHistory;
  readonly loop: Loop;
  /** What all consumers have used, sorted by name. Rejects if the totals cannot be read. */
  readonly usage: () => Promise<UsageRow[]>;
  /** Null = nothing is written. */
  readonly writer: StatusWriter | null;
}

/** The parts that exist before the initial compile. */
export interface ControlCore extends Pick<Control, 'store' | 'sessions' | 'compiler' | 'compiling'> {
  /** Schedules a status update for these objects. */
  readonly refresh: (keys: readonly string[]) => void;
  readonly log: Log;
  /** Aborts a start that is waiting for the API server. */
  readonly signal?: AbortSignal | undefined;
  /** Disposed after the loop has stopped. */
  readonly run: AsyncDisposableStack;
}

/** What an extension adds to the loop. */
export interface ControlPart {
  readonly status?: KindStatus;
  /** Only used in a cluster. */
  readonly writer?: CreateWriter;
  /** Called with the result of each compile, before it is published. */
  compiled?(delta: CompileDelta): void;
  /** Called with the same result once the sessions have it. */
  published?(delta: CompileDelta): void;
  usage?(): Promise<UsageRow[]>;
}

export interface ControlOptions {
  /** The control plane takes ownership and disposes of it. */
  readonly source: ObjectSource;
  /** The source is a cluster's. */
  readonly readsCluster?: boolean;
  readonly log: Log;
  readonly compiling: CompilerOptions;
  readonly extend: (core: ControlCore) => Promise<readonly ControlPart[]>;
  /** Absent = no status is written. */
  readonly writing?: StatusWriting;
  readonly observer?: ChangeObserver | undefined;
  readonly onHostClaims?: (claims: NonNullable<CompileDelta['hostClaims']>) => void;
  /** Aborts a start that is waiting for its source. */
  readonly signal?: AbortSignal;
  /** The clock by which changes are grouped and watched. The default is the system clock. */
  readonly historyClock?: Clock | undefined;
  /** Called with a line for each object whose conditions changed, and for each bad verdict. */
  readonly print: (line: string) => void;
}

/** Resolves when the initial compile has been published. */
export async function startControl(options: ControlOptions): Promise<Control> {
  const { source, compiling, log, print, signal, writing, observer, onHostClaims, readsCluster = false } = options;
  const { kinds } = compiling;
  await using run = new AsyncDisposableStack();
  run.use(logBugsTo(log));
  const store = createStore();
  const compiler = createCompiler(containingBugs(compiling));
  const sessions = new Sessions({ log, build, readsCluster, onAcks: (acks, units) => loop.acked(acks, units) });
  // An extension can ask for a refresh while later extensions are still starting, before the reporter exists. That
  // request is dropped, because the initial compile computes the status of every object.
  let isReporting = false;
  const refresh = (stale: readonly string[]): void => {
    if (isReporting) reporter.update({ stale });
  };
  const extended = run.use(new AsyncDisposableStack());
  const added = await options.extend({ store, sessions, compiler, compiling, refresh, log, signal, run: extended });
  const statuses = createStatusTable({
    kinds,
    statuses: added.flatMap(({ status }) => status ?? []),
    now: () => writing?.wallClock() ?? Date.now(),
    stored: (key) => writer?.stored(key) ?? [],
  });
  const writers = added.flatMap((part) => part.writer ?? []);
  const writer: StatusWriter | null = run.use(writing?.start(store, { statuses, kinds, writers, observer }) ?? null);
  const timer = (ms: number, fn: () => void): (() => void) => systemClock.timer(ms, fn);
  const reporter = run.use(
    startReporter({
      statuses,
      store,
      print,
      timer,
      changed: (...args) => writer?.take(...args),
      whole: () => writing?.leads() ?? true,
    }),
  );
  isReporting = true;
  // Registered a second time, so that the extensions are disposed of before the reporter that they call.
  run.use(extended);
  const questions = new FleetQuestions(sessions, systemClock);
  const recent = new RecentChanges(() => systemClock.now());
  const { historyClock = systemClock } = options;
  const history = run.use(
    new ChangeHistory({
      compiler,
      kinds,
      askFleet: questions.askFleet,
      clock: historyClock,
      log,
      onBad(change, objects) {
        print(verdictText(change, historyClock.now()));
        writer?.badChange(objects, eventText(change, historyClock.now()), change.id);
      },
    }),
  );
  run.use(source);
  const announce = (delta: CompileDelta): CompileDelta => {
    for (const part of added) deliver(delta, (some) => part.compiled?.(some));
    return delta;
  };
  // A collection between the slices of a compile would delay endpoints, and shrink the heap that the compile needs. A
  // proxy's first ack changes the status of every object, which leaves new garbage.
  const expectsWork = (): boolean => !loop.quiet || sessions.opened().some(({ ackedSeq }) => ackedSeq === -1);
  const loop: Loop = run.use(
    startLoop({
      source,
      store,
      compile(changes, waiting, edits) {
        contain(verdicts, () => history.compiling(changes));
        const delta = compiler.update(changes, waiting, edits);
        if (delta.hostClaims !== undefined) onHostClaims?.(delta.hostClaims);
        return announce(delta);
      },
      overtake: (changes, edits) => announce(compiler.overtake(changes, edits)),
      isLive: (kind) => compiler.isLive(kind),
      slices: compiler,
      observer,
      publish(delta) {
        sessions.publish(delta);
        for (const part of added) deliver(delta, (some) => part.published?.(some));
        contain({ work: 'feature', feature: 'recent changes' }, () => recent.published(delta));
        contain(verdicts, () => history.published(delta));
        trimAfter(delta.upserts.length, expectsWork);
      },
      status: (change) => contain({ work: 'feature', feature: 'status' }, () => reporter.update(change)),
      // An exception that reaches the loop has left no consistent state, so it must end the process.
      clock: { ...systemClock, timer: runLater },
      log,
    }),
  );
  await unlessAborted(loop.started, signal);
  recent.start();
  history.start();
  const parts = run.move();
  return {
    sessions,
    askFleet: questions.askFleet,
    questions,
    store,
    compiler,
    compiling,
    statuses,
    changes: recent,
    history,
    usage: async () =>
      (await Promise.all(added.flatMap((part) => part.usage?.() ?? [])))
        .flat()
        .toSorted((a, b) => a.namespace.localeCompare(b.namespace) || a.consumer.localeCompare(b.consumer)),
    loop,
    writer,
    [Symbol.asyncDispose]: () => parts.disposeAsync(),
  };
}

const verdicts = { work: 'feature', feature: 'verdicts' } as const;

function unlessAborted(work: Promise<void>, signal?: AbortSignal): Promise<void> {
  if (signal === undefined) return work;
  const { promise, reject } = Promise.withResolvers<never>();
  const abort = (): void => reject(signal.reason);
  signal.addEventListener('abort', abort, { once: true });
  if (signal.aborted) abort();
  return Promise.race([work, promise]).finally(() => signal.removeEventListener('abort', abort));
}
