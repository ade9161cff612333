// Compiles the Rego policies that a set of objects uses, a few at a time. Each result is an object that is named after the
// digest of its source, so it may reach the store before the objects that use it.

import { backOff } from '#proxy/common/primitives/back-off.ts';
import type { Clock } from '#proxy/common/process/clock.ts';
import { NamespaceQueue } from '#operator/kubernetes/namespace-queue.ts';
import type { CompiledRego } from '#operator/resources/pipeline/rego.ts';
import { fileEvent } from '../named-files.ts';
import type { ObjectEvent } from '../object-event.ts';
import type { buildRego } from './opa-build.ts';
import { PolicyIndex, type PolicyUse } from './policy-index.ts';

/** The initial sync waits this long for policies. */
export const initialWaitMs = 30_000;
const firstRetryMs = 5000;
const lastRetryMs = 300_000;

const stillCompiling: CompiledRego = {
  fault: 'the policy is still being compiled',
  remedy: 'wait, or compile it with `opa build -t wasm -e http/allow` and refer to the bundle with `valueFrom`',
};

interface BuildDeps {
  readonly build: typeof buildRego;
  readonly clock: Clock;
}

interface Job extends Pick<PolicyUse, 'key' | 'base64'> {
  readonly namespace: string;
  attempts: number;
  cancelRetry?: () => void;
}

export class PolicyBuilds implements AsyncDisposable {
  private readonly deps: BuildDeps;
  private readonly onResult: (event: ObjectEvent) => void;
  private readonly index = new PolicyIndex();
  /** By name of the compiled policy. */
  private readonly jobs = new Map<string, Job>();
  /** The jobs whose policy has no object in the store yet. */
  private readonly unreported = new Set<Job>();
  private readonly unused = new Set<Job>();
  private readonly queue = new NamespaceQueue<Job>({ total: 3, perNamespace: 2 }, (job) => this.build(job));
  private readonly ended = new AbortController();

  constructor(deps: BuildDeps, onResult: (event: ObjectEvent) => void) {
    this.deps = deps;
    this.onResult = onResult;
  }

  /** Whether the objects use a policy that is being compiled, and for which settle() has not ended the wait. */
  get isBusy(): boolean {
    return [...this.unreported].some((job) => !this.unused.has(job));
  }

  /** Takes changes of objects, Secrets and ConfigMaps, and starts the builds of new policies. */
  take(events: readonly ObjectEvent[]): void {
    if (!this.index.apply(events)) return;
    for (const job of this.jobs.values()) this.unused.add(job);
    for (const use of this.index.uses()) {
      const known = this.jobs.get(use.key.name);
      if (known !== undefined) {
        this.unused.delete(known);
        continue;
      }
      const job = { key: use.key, base64: use.base64, namespace: use.user.namespace, attempts: 0 };
      this.jobs.set(use.key.name, job);
      this.unreported.add(job);
      this.queue.add(job);
    }
  }

  /** Returns what must reach the store with the changes: deletions of unused policies, and stand-ins for unfinished ones. */
  settle(): ObjectEvent[] {
    const deletions = Array.from(this.unused, (job): ObjectEvent => {
      this.cancel(job);
      return { type: 'delete', key: job.key };
    });
    const standIns = Array.from(this.unreported, ({ key }) => fileEvent(key, stillCompiling));
    this.unreported.clear();
    return [...deletions, ...standIns];
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const job of this.jobs.values()) this.cancel(job);
    this.ended.abort();
    await Promise.all(this.queue.running.keys());
  }

  private cancel(job: Job): void {
    job.cancelRetry?.();
    for (const set of [this.queue, this.unreported, this.unused]) set.delete(job);
    this.jobs.delete(job.key.name);
  }

  private async build(job: Job): Promise<void> {
    const { build, clock } = this.deps;
    const { result, retry } = await build(Buffer.from(job.base64, 'base64'), this.ended.signal);
    if (this.jobs.get(job.key.name) !== job) return;
    const pauseMs = backOff(firstRetryMs, lastRetryMs, job.attempts++);
    if (retry) job.cancelRetry = clock.timer(pauseMs, () => this.queue.add(job));
    this.unreported.delete(job);
    this.onResult(fileEvent(job.key, result));
  }
}
