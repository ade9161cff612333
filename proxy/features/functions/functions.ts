// The functions of a runner: takes `function` units from the operator, and hands each request to its revision. A change
// is acknowledged once a worker has tried to load each new revision, so that a broken revision is rejected before it
// gets traffic.
//
// Proxies and runners receive a change at different times. A request for an unknown revision therefore waits briefly,
// and a removed revision keeps serving for a while.

import { diagnostic } from '#proxy/common/contract/diagnostics.ts';
import { functionContent, functionUnitName, type FunctionContent } from '#proxy/common/contract/units/function-unit.ts';
import type { Rejection, UnitChange, WireUnit } from '#proxy/common/contract/messages.ts';
import { readWhole } from '#proxy/protocols/exchange/body.ts';
import type { Body, Exchange } from '#proxy/protocols/exchange/exchange.ts';
import type { ApplyResult, FleetMember, UnitSink, UnitTable } from '#proxy/runtime/sources/source.ts';
import { refuse, revisionField } from './call.ts';
import { Revision, runsSameCode } from './revision.ts';
import type { Workers } from './workers.ts';
import { UnreadUnits } from '#proxy/runtime/sources/unread/unread-units.ts';

const lookMs = 100;
const lingerMs = 30_000;
const unknownMs = 5000;
const maxUnknown = 1024;
const loadsAtOnce = 4;
/** Loading may fail for a transient reason, such as a failed request at the top level of the module. */
const firstRetryMs = 10_000;
const maxRetryMs = 300_000;
const reportMs = 5000;
/** A body up to this size is posted with its call. */
const smallBodyBytes = 64 * 1024;

interface Entry {
  readonly unit: WireUnit;
  /** Null if the unit is not a function that this runner can read. */
  readonly revision: Revision | null;
  rejection: Rejection | null;
  retry: { readonly at: number; readonly afterMs: number } | null;
}

export class Functions implements UnitSink, Disposable {
  onVerdict: UnitSink['onVerdict'] = null;
  /** True once a change has been applied. */
  synced = false;
  /** By `<namespace>/<revision>`. */
  readonly serving = new Map<string, Revision>();
  readonly fleet: FleetMember = {
    report: null,
    connected: () => void (this.reported = { text: '', at: 0 }),
    receive: () => {},
    answer: (question) => Promise.reject(new Error(`a runner does not answer the question ${question}`)),
  };
  private readonly workers: Workers;
  private readonly entries = new Map<string, Entry>();
  private readonly unread = new UnreadUnits((name) => this.entries.get(name)?.unit);
  /** Every revision that can have workers. */
  private readonly open = new Set<Revision>();
  /** Removed revisions, and when they stop serving. */
  private readonly lingering = new Map<Revision, number>();
  private readonly unknown = new Set<{ readonly key: string; readonly until: number; readonly retry: () => void }>();
  private readonly timer = setInterval(() => this.look(performance.now()), lookMs);
  private version = '';
  private reported = { text: '', at: 0 };
  private disposed = false;

  constructor(workers: Workers) {
    this.workers = workers;
  }

  async apply(change: UnitChange): Promise<ApplyResult> {
    const { version, upserts, removes } = this.unread.resolve(change);
    for (const name of removes) this.remove(name);
    const loads = upserts.map((unit) => this.put(unit)).values();
    const loadInTurn = async (): Promise<void> => {
      for (const load of loads) if (!this.disposed) await load();
    };
    await Promise.all(Array.from({ length: loadsAtOnce }, loadInTurn));
    this.version = version;
    this.synced = true;
    return this.verdict();
  }

  /** A runner's view has no live units. */
  live(): void {}

  table(): UnitTable {
    const entries = Object.fromEntries([...this.entries].map(([name, { unit }]) => [name, unit.hash]));
    return this.unread.asSent({ version: this.version, entries });
  }

  readonly handle = (exchange: Exchange): void => {
    const key = exchange.head.headers.get(revisionField);
    const { body } = exchange;
    if (key === undefined) return refuse(exchange, 'UnknownRevision');
    if (body === null || body.length < 0 || body.length > smallBodyBytes) return this.route(key, exchange, body);
    readWhole(body, smallBodyBytes, (error, data) => {
      if (error === null) this.route(key, exchange, data);
      else refuse(exchange, 'Overloaded');
    });
  };

  [Symbol.dispose](): void {
    this.disposed = true;
    clearInterval(this.timer);
    this.workers.endAll();
  }

  private route(key: string, exchange: Exchange, body: Buffer | Body | null): void {
    const revision = this.serving.get(key);
    if (revision !== undefined) return revision.call(exchange, body);
    if (this.unknown.size >= maxUnknown) return refuse(exchange, 'UnknownRevision');
    const retry = (): void => {
      if (this.serving.has(key)) this.route(key, exchange, body);
      else refuse(exchange, 'UnknownRevision');
    };
    const waiting = { key, until: performance.now() + unknownMs, retry };
    this.unknown.add(waiting);
    exchange.onAbort = () => void this.unknown.delete(waiting);
  }

  /** Returns a function that does the slow part. */
  private put(unit: WireUnit): () => Promise<void> {
    const content = unit.kind === 'function' ? functionContent.safeParse(unit.content).data : undefined;
    if (content === undefined || unit.name !== functionUnitName(content.namespace, content.revision)) {
      const message = 'this runner cannot read the function; upgrade it';
      const rejection = unit.kind === 'stamps' ? null : rejectionOf(unit, 'UnsupportedByProxy', message);
      this.remove(unit.name);
      this.entries.set(unit.name, { unit, revision: null, rejection, retry: null });
      return () => Promise.resolve();
    }
    const former = this.entries.get(unit.name);
    // Code that could not load may have lacked a destination.
    const mayLoadNow =
      former?.rejection != null && String(former.revision?.content.destinations) !== String(content.destinations);
    const current = this.serving.get(keyOf(content));
    if (current !== undefined) current.content = { ...current.content, destinations: content.destinations };
    if (former?.revision != null && runsSameCode(former.revision.content, content) && !mayLoadNow) {
      former.revision.content = content;
      this.entries.set(unit.name, { ...former, unit });
      return () => Promise.resolve();
    }
    const revision = new Revision(content, this.workers);
    const entry: Entry = { unit, revision, rejection: null, retry: null };
    if (former?.revision != null && former.revision !== current) former.revision.closing = true;
    this.entries.set(unit.name, entry);
    // If only a value from a Secret changed, the previous workers serve until the new worker has loaded. Different code
    // under the same name belongs to a deleted function.
    if (current?.content.code !== content.code) this.serve(revision);
    else this.lingering.delete(current);
    return () => this.load(entry, revision);
  }

  private async load(entry: Entry, revision: Revision): Promise<void> {
    this.open.add(revision);
    await revision.load();
    const current = this.entries.get(entry.unit.name);
    if (current?.revision !== revision) return;
    if (revision.fault === '') {
      current.rejection = current.retry = null;
      return this.serve(revision);
    }
    const afterMs = Math.min(maxRetryMs, current.retry === null ? firstRetryMs : current.retry.afterMs * 2);
    current.retry = { at: performance.now() + afterMs, afterMs };
    current.rejection = rejectionOf(current.unit, 'FunctionLoadFailed', revision.fault);
  }

  private serve(revision: Revision): void {
    const key = keyOf(revision.content);
    const former = this.serving.get(key);
    if (former !== undefined && former !== revision) former.closing = true;
    this.serving.set(key, revision);
    this.open.add(revision);
    this.retryUnknown(0);
  }

  private remove(name: string): void {
    const revision = this.entries.get(name)?.revision ?? null;
    this.entries.delete(name);
    if (revision === null) return;
    const current = this.serving.get(keyOf(revision.content));
    if (current !== revision) revision.closing = true;
    if (current !== undefined) this.lingering.set(current, performance.now() + lingerMs);
  }

  private look(now: number): void {
    for (const [revision, until] of this.lingering) {
      if (now < until) continue;
      this.lingering.delete(revision);
      revision.closing = true;
      if (this.serving.get(keyOf(revision.content)) === revision) this.serving.delete(keyOf(revision.content));
    }
    for (const revision of this.open) {
      revision.look(now);
      if (revision.closing && revision.workers.size + revision.queue.size === 0) this.open.delete(revision);
    }
    this.workers.look(now);
    this.retryUnknown(now);
    for (const entry of this.entries.values())
      if (entry.retry !== null && now >= entry.retry.at) void this.reload(entry);
    this.report(now);
  }

  private retryUnknown(now: number): void {
    for (const waiting of this.unknown) {
      if (!this.serving.has(waiting.key) && now < waiting.until) continue;
      this.unknown.delete(waiting);
      waiting.retry();
    }
  }

  private async reload(entry: Entry): Promise<void> {
    if (entry.revision === null || entry.retry === null) return;
    entry.retry = { ...entry.retry, at: Infinity };
    await this.load(entry, entry.revision);
    if (entry.revision.fault === '') this.onVerdict?.(this.verdict());
  }

  /** Reports the topic `runners` as soon as it changes. */
  private report(now: number): void {
    const counts = [...this.serving].flatMap(([key, { workers }]) => (workers.size > 0 ? [[key, workers.size]] : []));
    const text = JSON.stringify(counts);
    if (text === this.reported.text && now - this.reported.at < reportMs) return;
    if (this.fleet.report?.('runners', Object.fromEntries(counts)) === true) this.reported = { text, at: now };
  }

  private verdict(): ApplyResult {
    const rejected = [...this.entries.values()].flatMap(({ rejection }) => rejection ?? []);
    return { version: this.version, rejected: [...rejected, ...this.unread.rejections] };
  }
}

function keyOf({ namespace, revision }: FunctionContent): string {
  return `${namespace}/${revision}`;
}

function rejectionOf(unit: WireUnit, code: 'FunctionLoadFailed' | 'UnsupportedByProxy', message: string): Rejection {
  const diagnostics = unit.origins.map((origin) => diagnostic(code, origin, 'spec.source', message.slice(0, 1000)));
  return { unit: unit.name, diagnostics };
}
