// One revision behind one filter: tracks which of its instances can accept a request.
//
// Kubernetes still lists an instance briefly after it stops listening, and a runner receives a revision slightly later
// than a proxy. An instance that rejects a request unprocessed is therefore skipped briefly, and then probed with one
// request.

import { demandKey } from '#proxy/common/contract/reports/function-demand.ts';
import type { PoolHandle } from '#proxy/upstream/upstream.ts';
import { RevisionUsage } from './demand.ts';
import type { InstanceKey } from './slots.ts';
import type { ThreadState } from './thread-state.ts';
import type { SlotQueue } from './slot-queue.ts';

const restMs = 50;
const noServers: readonly string[] = [];

/** Permission to send one request. */
export interface Permit {
  /** Undefined = the pool chooses. */
  readonly server: string | undefined;
  /** The handle from InstanceSlots; 0 = none. */
  readonly entry: number;
}

export interface Waiter {
  readonly waitsSince: number;
  /** Ends the wait. */
  proceed(permit: Permit): void;
  /** Called when the settings under which the request waits were replaced. */
  reconsider(): void;
}

/** What a revision needs from its function. */
interface RevisionOwner {
  readonly namespace: string;
  readonly thread: ThreadState;
  readonly room: { readonly scheduler: SlotQueue };
}

/** Identifies the target revision of a request to Knative. */
export interface KnativeAddress {
  readonly host: string;
  readonly headers: readonly (readonly [name: string, value: string])[];
}

type RevisionParts = Pick<Revision, 'name' | 'upstream' | 'concurrency'> & {
  readonly knative?: KnativeAddress | null;
  readonly isRunner?: boolean;
  readonly lost?: boolean | undefined;
  readonly usage?: RevisionUsage;
};

const anyServer: Permit = { server: undefined, entry: 0 };

export class Revision {
  readonly name: string;
  /** Null in the placeholder revision of a function that has no revisions yet. */
  readonly upstream: PoolHandle | null;
  readonly concurrency: number;
  readonly knative: KnativeAddress | null;
  /** `traffic` names the revision, but it does not exist. */
  readonly isLost: boolean;
  readonly usage: RevisionUsage;
  /** In order of arrival. */
  readonly waiters = new Set<Waiter>();
  /** Why an instance last rejected a request. Cleared when an instance accepts a request. */
  refusal = '';
  private readonly state: RevisionOwner;
  /** Servers that have rejected a request, and whether they may be tried again. Null = none. */
  private resting: Map<Permit['server'], boolean> | null = null;
  private readonly isRunner: boolean;
  private keyedServers = noServers;
  private keys: readonly InstanceKey[] = [];

  constructor(state: RevisionOwner, parts: RevisionParts) {
    this.state = state;
    this.isRunner = parts.isRunner ?? false;
    this.isLost = parts.lost ?? false;
    this.name = parts.name;
    this.upstream = parts.upstream;
    this.concurrency = parts.concurrency;
    this.knative = parts.knative ?? null;
    this.usage = parts.usage ?? new RevisionUsage(demandKey(state.namespace, parts.name), state.thread.demand);
  }

  /**
   * The usable instances. Terminating containers are left out, so that requests wait and trigger a replacement.
   * Terminating runners stay in use, because their replacements are already starting.
   */
  get servers(): readonly string[] {
    return (this.isRunner ? this.upstream?.servingServers : undefined) ?? this.upstream?.readyServers ?? noServers;
  }

  /** No instance accepts requests, as opposed to all instances being busy. */
  get isCold(): boolean {
    const { servers, resting } = this;
    if (servers.length === 0 || resting === null) return servers.length === 0;
    return this.concurrency === 0 || servers.every((server) => resting.has(server));
  }

  /** The same revision, reached through another version of its pool. */
  withUpstream(upstream: PoolHandle): Revision {
    if (upstream === this.upstream) return this;
    const { name, concurrency, knative, isRunner, isLost: lost, usage } = this;
    return new Revision(this.state, { name, upstream, concurrency, knative, isRunner, lost, usage });
  }

  take(): Permit | null {
    const { servers } = this;
    if (servers.length === 0) return null;
    if (this.concurrency > 0) return this.takeInstance(servers);
    if (this.resting === null) return anyServer;
    if (this.resting.get(undefined) === false) return null;
    this.rest(undefined);
    return anyServer;
  }

  release({ entry }: Permit): void {
    if (entry === 0) return;
    this.state.thread.instances.release(entry);
    this.state.room.scheduler.freed();
  }

  refused({ server }: Permit, reason: string): void {
    this.refusal = reason;
    if (this.resting?.get(server) !== false) this.rest(server);
  }

  accepted({ server }: Permit): void {
    if (this.resting?.delete(server) !== true) return;
    if (this.resting.size === 0) this.resting = null;
    this.refusal = '';
    this.wake();
  }

  serversChanged(): void {
    this.resting = null;
    this.refusal = '';
    this.wake();
  }

  private wake(): void {
    if (this.waiters.size > 0) this.state.room.scheduler.advanceSoon();
  }

  private rest(server: Permit['server']): void {
    const resting = (this.resting ??= new Map());
    resting.set(server, false);
    this.state.thread.deps.timer(restMs, () => {
      if (!resting.has(server)) return;
      resting.set(server, true);
      this.wake();
    });
  }

  /** Starts at a random instance to spread the load, because proxies do not know each other's requests. */
  private takeInstance(servers: readonly string[]): Permit | null {
    const { instances } = this.state.thread;
    if (servers !== this.keyedServers) {
      this.keyedServers = servers;
      this.keys = servers.map((server) => instances.keyOf(`${this.usage.key} ${server}`));
    }
    const start = Math.floor(Math.random() * servers.length);
    for (let i = 0; i < servers.length; i++) {
      const index = (start + i) % servers.length;
      const [server, key] = [servers[index], this.keys[index]];
      const mayTry = this.resting?.get(server);
      const entry = key === undefined || mayTry === false ? 0 : instances.take(key, this.concurrency);
      if (entry === 0) continue;
      if (mayTry === true) this.rest(server);
      return { server, entry };
    }
    return null;
  }
}
