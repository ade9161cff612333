// What a data thread keeps of functions beyond one build of one filter. Several pipelines may call the same function, and
// waiting requests and asynchronous calls outlive an update.

import type { LiveState } from '#proxy/contract/live-state.ts';
import type { DataThread, ThreadKit } from '#proxy/pipeline/data-thread.ts';
import { AsyncQueue } from './async-queue.ts';
import { Cancellations } from './cancellations.ts';
import { DemandReports } from './demand.ts';
import type { Gate } from './gate.ts';
import { InstancePlaces } from './places.ts';
import { Troubles } from './troubles.ts';
import { Bell } from './turns.ts';
import { WaitingRoom } from './waiting-room.ts';

/** One for each data thread. */
export class Functions {
  readonly kit: ThreadKit;
  readonly bell: Bell;
  readonly demand: DemandReports;
  readonly cancellations: Cancellations;
  /** Bytes that asynchronous calls hold. */
  asyncBytes = 0;
  private readonly byTitle = new Map<string, FunctionState>();
  private table: InstancePlaces | null = null;

  constructor(thread: DataThread) {
    this.kit = thread.kit;
    this.bell = new Bell(thread.kit);
    this.demand = new DemandReports(thread.kit);
    this.cancellations = new Cancellations(thread, (title, id) => this.byTitle.get(title)?.cancel(id));
  }

  get instances(): InstancePlaces {
    return (this.table ??= new InstancePlaces(this.kit));
  }

  /** The caller must release() it. */
  hold(namespace: string, name: string): FunctionState {
    const title = `${namespace}/${name}`;
    const state = this.byTitle.get(title) ?? new FunctionState(this, namespace, title);
    this.byTitle.set(title, state);
    state.holders++;
    return state;
  }

  release(state: FunctionState): void {
    if (--state.holders === 0) this.byTitle.delete(state.title);
  }
}

export class FunctionState {
  readonly functions: Functions;
  readonly namespace: string;
  /** `namespace/name`. */
  readonly title: string;
  readonly troubles: Troubles;
  /** Filters and unfinished asynchronous calls. */
  holders = 0;
  /** Filters that are live. */
  readonly gates = new Set<Gate>();
  // Created on demand, because shared memory is never freed.
  private waitingRoom: WaitingRoom | null = null;
  private asyncQueue: AsyncQueue | null = null;

  constructor(functions: Functions, namespace: string, title: string) {
    this.functions = functions;
    this.namespace = namespace;
    this.title = title;
    this.troubles = new Troubles(title, functions.kit);
  }

  /** Null if the function was removed. All its filters have the same settings. */
  get liveGate(): Gate | null {
    const [gate = null] = this.gates;
    return gate;
  }

  get room(): WaitingRoom {
    return (this.waitingRoom ??= new WaitingRoom(this));
  }

  get async(): AsyncQueue {
    return (this.asyncQueue ??= new AsyncQueue(this));
  }

  /** False if the call is not in this thread. */
  cancel(id: string): boolean {
    return this.asyncQueue?.cancel(id) === true;
  }

  settingsChanged(): void {
    this.asyncQueue?.settingsChanged();
  }

  async flush(): Promise<void> {
    await this.asyncQueue?.flush();
  }

  *states(): Generator<LiveState> {
    const subject = `function ${this.title}`;
    const waiting = this.waitingRoom?.places.taken ?? 0;
    if (waiting > 0) {
      const reason = `${waiting} ${waiting === 1 ? 'request waits' : 'requests wait'} for an instance`;
      yield { kind: 'function', subject, state: 'queueing', degraded: false, reason };
    }
    const calls = this.asyncQueue?.places.taken ?? 0;
    if (calls > 0) {
      const reason = `${calls} asynchronous ${calls === 1 ? 'call is' : 'calls are'} not finished`;
      yield { kind: 'function', subject, state: 'working', degraded: false, reason };
    }
    yield* this.troubles.states();
  }
}
