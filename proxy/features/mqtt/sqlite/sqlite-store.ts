// The store of a single proxy that survives a restart: a memory store whose changes go to an SQLite file.
//
//   call ─▶ memory store ─▶ journal ─▶ group commit ─▶ answer
//
// If the file fails, memory is ahead of it. The store then ends all connections, forgets its memory and reads the file
// again, as after a crash. Until that succeeds, every call is rejected.

import path from 'node:path';
import { messageOf } from '#proxy/common/primitives/errors.ts';
import type { Log } from '#proxy/common/process/log.ts';
import type { Clock } from '#proxy/common/process/clock.ts';
import { MemoryStore } from '../store/memory-store.ts';
import type {
  Answer,
  Message,
  OpenRefusal,
  OpenRequest,
  PublishResult,
  Receiver,
  Session,
  SessionQuery,
  Store,
  StoreLimits,
  StoreOptions,
  StoreStats,
} from '../store/store.ts';
import { Commits } from './commits.ts';
import { StoreFile } from './file.ts';
import { damagedFileMessage, digestOf } from './format.ts';
import { restore } from './restore.ts';
import { DeliveryGate, SqliteSession } from './sqlite-session.ts';

export interface SqliteOptions extends StoreOptions {
  /** --state-dir. Empty if the proxy has none. */
  readonly stateDir: string;
  /** `namespace/name` of the MQTTProxy. */
  readonly object: string;
  readonly log: Pick<Log, 'info' | 'error'>;
  readonly clock?: Clock;
}

interface Loaded {
  readonly file: StoreFile;
  readonly memory: MemoryStore;
  readonly commits: Commits;
}

const minRetryMs = 500;
const maxRetryMs = 10_000;
const maxNameLength = 200;

export class SqliteStore implements Store {
  fault: string | undefined;
  isStarting = true;
  readonly #options: SqliteOptions;
  readonly #path: string;
  #limits: StoreLimits;
  #loaded: Loaded | undefined;
  /** The latest attempt to read the file, or to close it after a failure. Never rejects. */
  #busy: Promise<void>;
  #retry: NodeJS.Timeout | undefined;
  #retryMs = minRetryMs;
  #isDisposed = false;

  constructor(options: SqliteOptions) {
    this.#options = options;
    this.#limits = options.limits;
    this.#path = path.join(options.stateDir, 'mqtt', fileNameOf(options.object));
    this.#busy = this.#load();
  }

  get fileBytes(): number {
    return this.#loaded?.file.bytes ?? 0;
  }

  open(request: OpenRequest, receiver: Receiver): Answer<Session | OpenRefusal> {
    return this.#call(({ memory, commits }) => {
      // The client may have left while the file was being read.
      if (receiver.closed === true) return 'hasLeft';
      const gate = new DeliveryGate(receiver, commits, () => this.#options.onDrop('tooLarge', 1));
      const session = memory.open(request, gate);
      return typeof session === 'string' ? session : new SqliteSession(session, gate, commits);
    });
  }

  publish(message: Message): Answer<PublishResult> {
    return this.#call(({ memory }) => memory.publish(message));
  }

  list(query: SessionQuery): ReturnType<Store['list']> {
    return this.#call(({ memory }) => memory.list(query));
  }

  largest(count: number): ReturnType<Store['largest']> {
    return this.#loaded?.memory.largest(count) ?? [];
  }

  end(clientId: string): Answer<boolean> {
    return this.#call(({ memory }) => memory.end(clientId));
  }

  figures(): StoreStats {
    return (this.#loaded?.memory ?? new MemoryStore(this.#options)).figures();
  }

  setLimits(limits: StoreLimits): void {
    this.#limits = limits;
    this.#loaded?.memory.setLimits(limits);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#isDisposed = true;
    clearTimeout(this.#retry);
    await this.#busy;
    // A timer of the memory store may change something during a commit.
    for (let stored; (stored = this.#loaded?.commits.stored());) await Promise.allSettled([stored]);
    const loaded = this.#loaded;
    this.#loaded = undefined;
    loaded?.memory.abandon();
    await (loaded?.file.close() ?? this.#busy);
  }

  /** Calls that arrive while the file is read for the first time wait for that. */
  #call<T>(run: (loaded: Loaded) => T): Answer<T> {
    if (this.#loaded) return this.#loaded.commits.answer(run(this.#loaded));
    if (this.isStarting) return this.#busy.then(() => this.#call(run));
    return Promise.reject(new Error(this.fault ?? 'the store is closed'));
  }

  async #load(): Promise<void> {
    const { stateDir, clock, log, object } = this.#options;
    if (stateDir === '')
      return this.#report('`store.sqlite` needs a folder for its file; start the proxy with --state-dir');
    let file: StoreFile | undefined;
    try {
      file = new StoreFile();
      const commits = new Commits(file, (error) => {
        if (this.#loaded?.commits === commits) this.#busy = this.#fail(error, file);
      });
      const memory = new MemoryStore(this.#options, clock, commits.journal);
      await file.open(this.#path);
      const lastSequence = await restore(file, memory, commits.journal);
      // The broker is gone, so wills that are due stay in the file.
      if (this.#isDisposed) return await file.close();
      memory.setLimits(this.#limits);
      this.#loaded = { file, memory, commits };
      this.fault = undefined;
      log.info({ object: `MQTTProxy ${object}`, file: this.#path, ...memory.figures() }, 'the MQTT store is restored');
      memory.finishRestoring(lastSequence);
    } catch (error) {
      await this.#fail(error, file);
    } finally {
      this.isStarting = false;
    }
  }

  async #fail(error: unknown, file: StoreFile | undefined): Promise<void> {
    const loaded = this.#loaded;
    this.#loaded = undefined;
    this.#report(`cannot use ${this.#path}: ${error instanceof SyntaxError ? damagedFileMessage : messageOf(error)}`);
    loaded?.memory.abandon('unavailable');
    await file?.close();
    if (this.#isDisposed) return;
    this.#retry = setTimeout(() => void (this.#busy = this.#load()), this.#retryMs).unref();
    this.#retryMs = Math.min(2 * this.#retryMs, maxRetryMs);
  }

  #report(fault: string): void {
    const { log, object } = this.#options;
    if (fault !== this.fault)
      log.error({ object: `MQTTProxy ${object}`, reason: fault }, 'the MQTT store is unavailable; clients are refused');
    this.fault = fault;
    this.isStarting = false;
  }
}

/** `NAMESPACE_NAME.db`. A name that is too long for a file ends in its digest. */
function fileNameOf(object: string): string {
  const name = encodeURIComponent(object).replaceAll('_', '%5F').replace('%2F', '_');
  return `${name.length > maxNameLength ? `${name.slice(0, maxNameLength)}_${digestOf(object)}` : name}.db`;
}
