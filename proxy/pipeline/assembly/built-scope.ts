// Implements FilterScope on top of the runtime dependencies that pipelines are built with.

import { eventSeries, meterSeries } from '#proxy/common/contract/filter-schema.ts';
import type { TableRequest } from '#proxy/common/contract/reports/shared-data.ts';
import type { OwnPaths } from '#proxy/common/contract/units/own-paths.ts';
import type { PipelineContent, Unit } from '#proxy/common/contract/units/units.ts';
import { withoutSecrets } from '#proxy/common/primitives/schema/redact.ts';
import { pathId, sourceId, type SourcedText, type ValueSource } from '#proxy/common/primitives/schema/sourced-text.ts';
import { fileText } from '#proxy/common/primitives/text/file-text.ts';
import type { Outbound } from '#proxy/common/process/outbound.ts';
import {
  currentVersionOf,
  type Forwarder,
  type ForwarderSettings,
  type PoolHandle,
  type Upstream,
} from '#proxy/upstream/upstream.ts';
import { CounterLease, type Counters, type OpenCounters } from '#proxy/common/process/counter-lease.ts';
import { type Background, BackgroundFetch, type BackgroundDeps, type Backgrounds } from '../background.ts';
import type { DataThread } from '../data-thread.ts';
import type { FilterScope, FilterMetricsRecorder } from '../filter.ts';
import type { HeldFilter, UpstreamsByPath } from '../held-filter.ts';
import { cellOf } from '../own-events.ts';
import { RareWarning } from '../rare-warning.ts';
import type { ConsumerDirectory } from '../consumer-directory.ts';
import { FailingCalls } from '../failing-calls.ts';

type FilterContent = PipelineContent['filters'][number];

/** The external values that the filter refers to. Key: `sourceId`. */
export type FilterValues = ReadonlyMap<string, Buffer>;

/** What scopes need from the runtime. */
export interface ScopeDeps extends BackgroundDeps {
  readonly shared: OpenCounters;
  /** The returned function adds to the event with that index; by default 1. */
  readonly counter?: (series: string) => (event: number, amount?: number) => void;
  /** Registers the name of an event that the filter's schema does not list. */
  readonly nameEvent?: (series: string, event: number, name: string) => void;
  readonly meter?: (series: string) => FilterMetricsRecorder;
  readonly thread?: DataThread;
  readonly outbound: Outbound;
  /** The folders that filters may serve files from. Null or absent = any folder. */
  readonly fileRoots?: readonly string[] | null;
  /** The proxy's own state folder. A unit adds the operator's paths. */
  readonly ownPaths?: OwnPaths;
  readonly cache?: object;
  readonly consumers?: (unitName: string) => ConsumerDirectory;
  readonly waitUntil?: (work: Promise<void>) => void;
  readonly openTable?: (request: TableRequest) => Promise<SharedArrayBuffer>;
  readonly log?: (
    level: Parameters<FilterScope['log']>[0],
    fields: Readonly<Record<string, string>>,
    message: string,
  ) => void;
  /** With `outside`, the forwarder is a tenant's, and must not reach addresses inside the cluster. */
  readonly forwarder?: (name: string, settings: ForwarderSettings, outside: boolean) => Forwarder;
}

interface ScopeContext {
  readonly unit: Unit<'pipeline'>;
  readonly deps: ScopeDeps;
  readonly upstreams: UpstreamsByPath;
  /** The background fetches of the filter's previous build. */
  readonly former: Backgrounds | null;
  /** The lease of the filter's previous build. */
  readonly formerLease: CounterLease | null;
  /** The events that the filter kind counts. */
  readonly events: readonly string[];
}

/** Lives as long as its filter, so it retains only what it needs: neither the unit nor the previous pipeline. */
export class BuiltScope implements FilterScope {
  readonly name: string;
  readonly pipeline: string;
  readonly now: () => number;
  readonly random: () => number;
  readonly outbound: Outbound;
  readonly fileRoots: readonly string[] | null;
  readonly ownPaths: OwnPaths;
  readonly isCopy: boolean;
  readonly id: string;
  tenant: string;
  private readonly upstreams: UpstreamsByPath;
  /** Null = the filter has none. */
  backgrounds: Backgrounds | null = null;
  failingCalls: FailingCalls | null = null;
  /** Null until the filter is built. */
  filter: HeldFilter | null = null;
  /** For shared(). All builds of a filter have one lease, because a module may open its counters long after an edit. */
  readonly lease: CounterLease;
  /** For sharedByAll() during `create`. Those keys contain settings, so this lease ends with the build. */
  buildLease: CounterLease | null = null;
  private readonly startTimer: ScopeDeps['timer'];
  private readonly counters: ScopeDeps['shared'];
  private readonly warn: ScopeDeps['warn'];
  private readonly openTable: ScopeDeps['openTable'];
  private readonly delayShutdown: ScopeDeps['waitUntil'];
  private readonly writeLog: ScopeDeps['log'];
  private readonly events: readonly string[];
  private readonly countEvent: ((event: number, amount?: number) => void) | undefined;
  private readonly nameEvent: ScopeDeps['nameEvent'];
  private readonly kind: string;
  private readonly directory: ConsumerDirectory | undefined;
  private deps: ScopeDeps | null;
  private former: ReadonlyMap<string, Background<unknown>> | null;
  private values: FilterValues | null;
  /** Null once the filter is built. */
  private makeForwarder: ((settings: ForwarderSettings) => Forwarder | undefined) | null;

  constructor(
    { name, kind, inside, retry, consumers, ownPaths, isCopy }: FilterContent,
    values: FilterValues,
    { unit, deps, upstreams, former, formerLease, events }: ScopeContext,
  ) {
    this.name = name;
    this.pipeline = unit.content.title;
    this.id = `${unit.name}/${name}`;
    this.tenant = unit.origins[0]?.namespace ?? unit.name;
    this.upstreams = upstreams;
    this.values = values;
    this.now = deps.now;
    this.random = deps.random;
    this.outbound = inside === undefined ? deps.outbound : deps.outbound.within(inside);
    this.fileRoots = deps.fileRoots ?? null;
    this.ownPaths =
      ownPaths === undefined && deps.ownPaths !== undefined
        ? deps.ownPaths
        : { ...ownPaths, state: [...(ownPaths?.state ?? []), ...(deps.ownPaths?.state ?? [])] };
    this.isCopy = isCopy === true;
    this.makeForwarder = (settings) =>
      deps.forwarder?.(`forward/${this.id}`, { ...settings, retry }, inside !== undefined);
    this.startTimer = deps.timer;
    this.counters = deps.shared;
    this.lease = formerLease?.retain() ?? new CounterLease(unit.name);
    this.warn = deps.warn;
    this.openTable = deps.openTable;
    this.delayShutdown = deps.waitUntil;
    this.writeLog = deps.log;
    this.former = former;
    this.events = events;
    this.nameEvent = deps.nameEvent;
    this.kind = kind;
    this.directory = consumers === undefined ? undefined : deps.consumers?.(consumers);
    this.deps = deps;
    this.countEvent =
      events.length === 0 ? undefined : deps.counter?.(eventSeries(unit.content.identity ?? unit.name, name, kind));
  }

  hasUpstream(path: string): boolean {
    return Object.hasOwn(this.upstreams, path);
  }

  upstream(path: string): PoolHandle {
    const upstream = this.hasUpstream(path) ? this.upstreams[path] : undefined;
    if (upstream === undefined) throw new Error(`no upstream for ${path}`);
    return upstream;
  }

  liveUpstream(pool: PoolHandle): Upstream | null {
    return this.filter?.isLive === true ? currentVersionOf(pool) : null;
  }

  forwarder(settings: ForwarderSettings): Forwarder {
    const made = this.makeForwarder?.(settings);
    if (made === undefined) throw new Error('there is no forwarder here');
    return made;
  }

  value(field: SourcedText): string {
    return typeof field === 'string' ? field : fileText(this.bytes(field), sourceId(field.valueFrom));
  }

  bytes(field: SourcedText): Buffer {
    if (typeof field === 'string') return Buffer.from(field);
    const id = sourceId(field.valueFrom);
    const value = this.values?.get(id);
    if (value === undefined) throw new Error(`no value for ${id}`);
    return value;
  }

  hasValue(source: ValueSource): boolean {
    return this.values?.has(sourceId(source)) === true;
  }

  fileOf(field: SourcedText): string {
    return typeof field === 'string' ? '' : (this.values?.get(pathId(field.valueFrom))?.toString() ?? '');
  }

  background<T>(key: string, fetch: (signal: AbortSignal) => Promise<T>, refreshMs = 0): Background<T> {
    const fields = { pipeline: this.pipeline, filter: this.name, what: withoutSecrets(key) };
    // The same key always has the same type of value.
    const former = this.former?.get(key) as BackgroundFetch<T> | undefined;
    const { now, random, startTimer: timer, warn } = this;
    const url = /^https?:/.test(key) ? URL.parse(key) : null;
    const advice = url === null ? '' : this.outbound.adviceFor(url);
    const made = new BackgroundFetch<T>({ fields, advice, fetch, refreshMs, former }, { now, random, timer, warn });
    // A filter that downloads its code once reports a failure itself.
    if (url !== null && refreshMs > 0) this.trackCalls().watch(key, made);
    this.backgrounds ??= new Map();
    this.backgrounds.set(key, made);
    return made;
  }

  trouble(what: string, message?: string): (error: unknown) => void {
    const fields = { pipeline: this.pipeline, filter: this.name, what: withoutSecrets(what) };
    const warning = new RareWarning(fields, this.warn);
    const calls = message === undefined ? this.trackCalls() : null;
    return (error) => {
      calls?.note(what, error);
      warning.report(message ?? 'a request that a filter depends on failed', error, this.now());
    };
  }

  private trackCalls(): FailingCalls {
    return (this.failingCalls ??= new FailingCalls(this.name, this.now));
  }

  timer(ms: number, fn: () => void): () => void {
    return this.startTimer(ms, fn);
  }

  waitUntil(work: Promise<void>): void {
    this.delayShutdown?.(work);
  }

  shared(key: string, slots: number): Counters {
    return this.counters(`${this.id}/${key}`, slots, this.lease);
  }

  sharedByAll(key: string, slots: number): Counters {
    const lease = this.deps === null ? this.lease : (this.buildLease ??= new CounterLease(this.lease.unit));
    return this.counters(key, slots, lease);
  }

  sharedData(version: string, values: Readonly<Record<string, string>>): Promise<SharedArrayBuffer> {
    if (this.openTable === undefined) throw new Error('there is no shared data here');
    return this.openTable({ unit: this.id.slice(0, -this.name.length - 1), filter: this.name, version, values });
  }

  log(level: Parameters<FilterScope['log']>[0], text: string): void {
    this.writeLog?.(level, { pipeline: this.pipeline, filter: this.name, text }, 'output of a filter');
  }

  consumers(): ConsumerDirectory {
    if (this.directory === undefined) throw new Error('there are no consumers here');
    return this.directory;
  }

  cacheStore(): object {
    const store = this.deps?.cache;
    if (store === undefined) throw new Error('there is no cache here');
    return store;
  }

  meter(value: string): FilterMetricsRecorder {
    return this.deps?.meter?.(meterSeries(this.kind, `${this.tenant}/${value}`)) ?? { request() {}, add() {} };
  }

  thread(): DataThread {
    const thread = this.deps?.thread;
    if (thread === undefined) throw new Error('there is no data thread here');
    return thread;
  }

  count(event: string): void {
    const index = this.events.indexOf(event);
    if (index === -1) throw new Error(`${JSON.stringify(event)} is not among the events of the filter's schema`);
    this.countEvent?.(index);
  }

  counter(event: string): ((amount?: number) => void) | null {
    // The series of a removed filter must not get new names.
    if (this.lease.hasEnded) return () => {};
    const cell = cellOf(event, (key, slots) => this.shared(key, slots), this.events.length);
    if (cell === null) return null;
    // Must match eventSeries(). Only generated pipelines have an `identity`, and their filters name no events of their own.
    const series = `events/${this.id}/${this.kind}`;
    const count = this.countEvent ?? this.deps?.counter?.(series);
    if (count !== undefined) this.nameEvent?.(series, cell, event);
    return (amount) => count?.(cell, amount);
  }

  /** Called once the filter is built. Drops the values, which may be large or secret. */
  close(): void {
    this.values = null;
    this.tenant = this.id;
    this.former = null;
    this.makeForwarder = null;
    this.deps = null;
  }

  /** Called if the filter could not be built. */
  dispose(): void {
    this.close();
    for (const background of this.backgrounds?.values() ?? []) background[Symbol.dispose]();
    this.buildLease?.release();
    this.lease.release();
  }
}
