// Everything that a data thread runs, and how it applies a change: it parses and builds the changed units next to the
// running ones, then swaps them all at once. The cost depends on the size of the change, and unchanged units are not
// touched.
//
//   prepare:  endpoints, certificates · upstreams, values ─▶ pipelines, features ─▶ rules ─▶ owners · listeners
//             (each unit fails alone)
//   commit:   the same order, less what some thread rejected, then what was removed
//
// Units refer to each other through slots, so a change does not rebuild the units that refer to it. An empty slot answers
// 503. Running requests keep the pipelines and upstreams that they began with (pipelines.ts).

import { mostUrgent, type UnitState } from '#proxy/common/contract/reports/live-state.ts';
import type { LiveChange, Rejection, WireUnit } from '#proxy/common/contract/messages.ts';
import {
  unitKinds,
  type AnyUnit,
  type OwnerContent,
  type Unit,
  type UnitKind,
} from '#proxy/common/contract/units/units.ts';
import type { Cut } from '#proxy/protocols/exchange/cut.ts';
import type { PipelineDeps } from '#proxy/pipeline/pipeline.ts';
import { shareTexts, SharedTexts } from '#proxy/common/primitives/text/shared-texts.ts';
import { resultWithin } from '#proxy/common/process/clock.ts';
import { resolveLazyGlobals } from '#proxy/common/node-internals/lazy-globals.ts';
import type { Log } from '#proxy/common/process/log.ts';
import { threadCell, type SeriesPages } from '#proxy/common/process/metrics/series.ts';
import { Tunnels } from '#proxy/runtime/request/tunnels.ts';
import { seriesKey } from '#proxy/runtime/threads/shared-memory.ts';
import type { ServingPlane } from '#proxy/runtime/threads/thread-host.ts';
import type { ReceivedStep, ResolvedNames, ServerNews } from '#proxy/runtime/threads/thread-messages.ts';
import type { UpstreamDeps } from '#proxy/upstream/deps.ts';
import { Certificates } from './certificates.ts';
import { Challenges } from './challenges.ts';
import { Pipelines } from './pipelines.ts';
import { Ports, type PortDeps } from './ports.ts';
import { UnitReferences } from './unit-references.ts';
import { Routes, type Hosts } from './routes.ts';
import type { Staged } from './staged.ts';
import type { ThreadGroupFacts, ThreadFeature, ThreadPart } from './thread-feature.ts';
import { isRejection, readUnit, rejectionOf } from './read-unit.ts';
import { Upstreams } from './upstreams.ts';
import { Values } from './values.ts';
import { Consumers } from './consumers.ts';

/** Features get this long to close, even if requests have used up the deadline of a shutdown. */
const minCloseMs = 2000;

export interface PlaneDeps {
  readonly log: Log;
  readonly series: SeriesPages;
  readonly upstream: UpstreamDeps;
  readonly pipeline: Omit<PipelineDeps, 'previous' | 'upstream' | 'value'>;
  /** Adds kinds to `pipeline.filters`, and returns the errors by kind. */
  readonly loadFilters: (kinds: readonly string[]) => Promise<ReadonlyMap<string, unknown>>;
  readonly port: PortDeps;
  readonly stateDir?: string | undefined;
  readonly features?: readonly ThreadFeature[];
  /** Absent = this is the only data thread. */
  readonly group?: ThreadGroupFacts | undefined;
}

/** A prepared change that is not yet committed or aborted. */
interface Preparing {
  readonly step: ReceivedStep;
  readonly units: AnyUnit[];
  readonly staged: Map<string, Staged>;
  readonly rejected: Map<string, Rejection>;
  /** Shares equal strings, because names of units occur in many other units. */
  readonly texts: SharedTexts;
  /** Records the unit that is being built, or ``. If the thread crashes, the main thread knows which unit is to blame. */
  readonly mark: (unit: string) => void;
}

export function createDataPlane(deps: PlaneDeps): ServingPlane {
  return new ThreadPlane(deps);
}

class ThreadPlane implements ServingPlane {
  readonly answers: NonNullable<ServingPlane['answers']>;
  private readonly deps: PlaneDeps;
  private readonly parts: readonly ThreadPart[];
  private readonly upstreams: Upstreams;
  private readonly values = new Values();
  private readonly consumers: Consumers;
  private readonly challenges = new Challenges();
  private readonly pipelines: Pipelines;
  private readonly routes: Routes;
  private readonly certificates: Certificates;
  private readonly ports: Ports;
  private readonly tunnels: Tunnels;
  private readonly references: UnitReferences;
  private preparing: Preparing | null = null;

  constructor(deps: PlaneDeps) {
    resolveLazyGlobals();
    this.deps = deps;
    this.upstreams = new Upstreams(deps.upstream);
    this.consumers = new Consumers(deps.port.timer);
    const pipelineDeps: Omit<PipelineDeps, 'previous'> = {
      ...deps.pipeline,
      upstream: (name) => this.upstreams.slots.slot(name),
      consumers: (name) => this.consumers.directory(name),
      value: (name) => this.values.find(name),
      forwarder: (name, settings, outside) => this.upstreams.forwarder(name, settings, outside),
    };
    this.pipelines = new Pipelines(pipelineDeps, (count) => {
      const { cells, base } = deps.series.thread;
      cells[base + threadCell.retiredPipelines] = count;
    });
    this.references = new UnitReferences(this.pipelines, this.upstreams);
    const { log, group, features = [], stateDir = '' } = deps;
    const { outbound, shared, thread } = deps.pipeline;
    this.routes = new Routes((name) => this.pipelines.slots.slot(name));
    this.certificates = new Certificates((listener, host) => this.routes.ownerOf(listener, host));
    const { drainMs = 30_000, timer, index, observer } = deps.port;
    this.tunnels = new Tunnels({ drainMs, log, clock: { timer, now: () => performance.now() } });
    const hosts = (listener: string): Hosts => this.routes.table(listener);
    const own = { pipelines: this.pipelines, backends: this.upstreams, tunnels: this.tunnels, hosts };
    this.parts = features.map((create) =>
      create({ log, group, index, observer, outbound, shared, thread, stateDir, ...own }),
    );
    this.answers = {
      ...Object.fromEntries(this.parts.flatMap(({ answers = {} }) => Object.entries(answers))),
      prebuild: (wire: WireUnit) => this.prebuild(wire),
    };
    this.ports = new Ports(deps.port, {
      tunnels: this.tunnels,
      challenges: this.challenges,
      serviceOf: (name, content) => this.parts.flatMap((part) => part.listener?.(name, content) ?? [])[0],
      transportOf: (...asked) => this.parts.flatMap((part) => part.transport?.(...asked) ?? [])[0],
      streamOf: (...asked) => this.parts.flatMap((part) => part.stream?.(...asked) ?? [])[0],
      certificates: this.certificates,
      hosts,
      pipeline: (name) => this.pipelines.slots.find(name) ?? undefined,
    });
  }

  async prepare(step: ReceivedStep): Promise<readonly Rejection[]> {
    this.abort();
    const texts = new SharedTexts(Number.POSITIVE_INFINITY);
    this.takeSeries(step, texts);
    this.upstreams.begin();
    for (const news of step.servers ?? []) this.servers(news);
    const places = new Map<string, number>();
    const mark = this.marker(places);
    const change: Preparing = { step, units: [], staged: new Map(), rejected: new Map(), texts, mark };
    this.preparing = change;
    for (const wire of step.change.upserts) {
      places.set(wire.name, places.size + 1);
      this.read(wire, change);
    }
    for (const unit of ofKind(change, 'upstream')) {
      stage(change, unit, () => this.upstreams.prepare(unit, step.resolved));
    }
    for (const unit of ofKind(change, 'value')) stage(change, unit, () => this.values.prepare(unit));
    for (const unit of ofKind(change, 'challenge')) stage(change, unit, () => this.challenges.prepare(unit));
    for (const unit of ofKind(change, 'consumers')) stage(change, unit, () => this.consumers.prepare(unit));
    await this.preparePipelines(change);
    // The change was replaced by another one or aborted.
    if (this.preparing !== change) return [];
    this.prepareRoutes(change);
    await Promise.all(ofKind(change, 'listener').map((unit) => this.prepareListener(unit, change)));
    change.mark('');
    return [...change.rejected.values()];
  }

  /** Only pipelines have parts that are slow to build. */
  private async prebuild(wire: WireUnit): Promise<boolean> {
    const unit = readUnit(wire);
    return !isRejection(unit) && (unit.kind !== 'pipeline' || this.pipelines.prebuild(unit));
  }

  commit(rejections: readonly Rejection[]): void {
    const change = this.preparing;
    if (change === null) return;
    this.preparing = null;
    const rejected = new Set(rejections.map((rejection) => rejection.unit));
    const { removes } = change.step.change;
    this.keepUpstreams([...change.staged.keys(), ...removes].filter((name) => !rejected.has(name)));
    for (const unit of change.units) {
      if (isLive(unit)) this.setLive(unit);
    }
    const late: [name: string, staged: Staged][] = [];
    for (const [name, staged] of change.staged) {
      change.mark(name);
      if (rejected.has(name)) staged.discard();
      else if (change.step.addresses[name] === undefined) staged.commit();
      else late.push([name, staged]);
    }
    const rules = this.routes.commit(removes, rejected);
    for (const part of this.parts) part.rulesChanged?.(rules.before, rules.after);
    for (const unit of ofKind(change, 'owner')) if (!rejected.has(unit.name)) this.certificates.setOwner(unit);
    for (const unit of ofKind(change, 'listener')) if (!rejected.has(unit.name)) this.certificates.setListener(unit);
    for (const [name, staged] of late) {
      change.mark(name);
      staged.commit();
    }
    const accepted = change.units.filter(({ name }) => !rejected.has(name));
    for (const part of this.parts) part.committed?.(accepted);
    this.references.add(accepted);
    for (const unit of change.units) if (rejected.has(unit.name)) this.references.discard(unit);
    for (const name of removes) this.references.remove(name, () => this.remove(name));
    this.consumers.removeAll(removes, () => [...this.pipelines.retired].some(({ identifies }) => identifies));
    this.upstreams.retired.review();
    if (removes.length > 0 || change.units.some(({ kind }) => kind === 'owner' || kind === 'rule')) {
      this.tunnels.routesChanged();
      this.ports.routesChanged();
    }
    change.mark('');
  }

  /** Preserves the upstreams among the `changing` units for the requests that are running. */
  private keepUpstreams(changing: readonly string[]): void {
    const { slots, retired } = this.upstreams;
    this.pipelines.keepUpstreams(new Set(changing.flatMap((name) => slots.find(name) ?? [])), (slot) =>
      retired.keep(slot),
    );
  }

  abort(): void {
    const change = this.preparing;
    this.preparing = null;
    if (change === null) return;
    for (const staged of change.staged.values()) staged.discard();
    this.routes.forgetStaged();
    for (const unit of change.units) this.references.discard(unit);
  }

  live(change: LiveChange): void {
    for (const wire of change.upserts) {
      const unit = readUnit(wire);
      if (isRejection(unit))
        this.deps.log.warn({ unit: wire.name }, 'cannot read live unit; keeping the previous version');
      else if (isLive(unit)) this.setLive(unit);
    }
    for (const name of change.removes) this.removeLive(name);
  }

  private setLive(unit: LiveUnit): void {
    if (unit.kind === 'endpoints') this.upstreams.setEndpoints(unit.name, unit.content);
    else this.certificates.set(unit.name, unit.content);
  }

  private removeLive(name: string): void {
    this.upstreams.setEndpoints(name, null);
    this.certificates.set(name, null);
  }

  resolved(names: ResolvedNames): void {
    this.upstreams.setResolved(names);
  }

  servers(news: ServerNews): void {
    this.upstreams.setServers(news);
  }

  releaseSeries(names: readonly string[]): void {
    for (const name of names) this.deps.series.release(name);
  }

  states(): readonly UnitState[] {
    return mostUrgent(this.allStates());
  }

  private *allStates(): Generator<UnitState> {
    yield* this.upstreams.states();
    yield* this.pipelines.states();
    for (const part of this.parts) yield* part.states?.() ?? [];
  }

  async drain(graceMs: number, deadlineMs: number): Promise<Cut> {
    const end = performance.now() + graceMs + deadlineMs;
    const draining = Promise.all(this.parts.map(async (part) => part.drain?.(graceMs, deadlineMs)));
    const [, cut] = await Promise.all([draining, this.ports.drain(graceMs, deadlineMs)]);
    await this.closeParts(Math.max(minCloseMs, end - performance.now()));
    if (!(await this.pipelines.flush(Math.max(0, end - performance.now()))))
      this.deps.log.warn({ deadlineMs }, 'the deadline has passed; messages that filters had queued are lost');
    this.upstreams.dispose();
    return cut;
  }

  /** A feature may wait for a silent server, which must not use up the time for the last logs and spans. */
  private async closeParts(withinMs: number): Promise<void> {
    const closed = Promise.all(this.parts.map(async (part) => part.close?.()));
    if ((await resultWithin(withinMs, closed, this.deps.port.timer)) === null)
      this.deps.log.warn({}, 'the deadline has passed; unfinished work, such as wills of MQTT clients, may be lost');
  }

  /** Records which unit is being built, by its position from 1, so that the main thread can blame it for a crash. */
  private marker(places: ReadonlyMap<string, number>): (unit: string) => void {
    const { cells, base } = this.deps.series.thread;
    return (unit) => void (cells[base + threadCell.building] = places.get(unit) ?? 0);
  }

  private read(wire: WireUnit, change: Preparing): void {
    change.mark(wire.name);
    const unit = readUnit(wire);
    if (!isRejection(unit)) {
      change.units.push(sharing(unit, change.texts));
      return;
    }
    change.rejected.set(wire.name, unit);
    if (wire.kind === 'rule') this.routes.refuseRule(wire);
  }

  /** Slow builds run concurrently. */
  private async preparePipelines(change: Preparing): Promise<void> {
    const units = ofKind(change, 'pipeline');
    const missing = units.flatMap(kindsOf).filter((kind) => !this.deps.pipeline.filters.has(kind));
    const failures = missing.length === 0 ? null : await this.deps.loadFilters(missing);
    const lacksSteps = (unit: Unit<'pipeline'>): boolean => this.pipelines.mustLoadSteps(unit);
    const stepFailure = units.some(lacksSteps) ? await this.pipelines.loadSteps().catch(String) : undefined;
    if (this.preparing !== change) return;
    const late: Promise<void>[] = [];
    for (const unit of units) {
      attempt(change, unit, () => {
        if (failures !== null) checkLoaded(unit, failures);
        if (lacksSteps(unit))
          throw new Error(`cannot load the code of steps: ${String(stepFailure)}; restart the proxy`);
        const staged = this.pipelines.prepare(unit);
        if (staged instanceof Promise) late.push(this.stageLater(change, unit, staged));
        else change.staged.set(unit.name, staged);
      });
    }
    for (const part of this.parts) {
      for (const unit of change.units) {
        const building = part.prepare?.(unit) ?? null;
        if (building !== null) late.push(this.stageLater(change, unit, building));
      }
    }
    if (late.length > 0) await Promise.all(late);
  }

  private async stageLater(change: Preparing, unit: AnyUnit, building: Promise<Staged>): Promise<void> {
    try {
      const staged = await building;
      if (this.preparing === change) change.staged.set(unit.name, staged);
      else staged.discard();
    } catch (error) {
      change.rejected.set(unit.name, rejectionOf(unit, error));
    }
  }

  private prepareRoutes(change: Preparing): void {
    const owners = new Map<string, OwnerContent>(ofKind(change, 'owner').map((unit) => [unit.name, unit.content]));
    const semanticsOf = this.routes.semantics(owners);
    for (const unit of ofKind(change, 'rule')) {
      attempt(change, unit, () => this.routes.prepareRule(unit, semanticsOf(unit.name)));
    }
    for (const unit of ofKind(change, 'owner')) attempt(change, unit, () => this.routes.prepareOwner(unit));
  }

  private async prepareListener(unit: Unit<'listener'>, change: Preparing): Promise<void> {
    const address = change.step.addresses[unit.name];
    if (address === undefined) return;
    change.mark(unit.name);
    const result = await this.ports.prepare(unit, address, change.step.shared);
    if ('diagnostics' in result) change.rejected.set(unit.name, result);
    else change.staged.set(unit.name, result);
  }

  private remove(name: string): void {
    for (const part of this.parts) part.remove?.(name);
    this.pipelines.remove(name);
    this.upstreams.remove(name);
    this.values.remove(name);
    this.challenges.remove(name);
    this.removeLive(name);
    this.certificates.removeOwner(name);
    this.ports.remove(name);
  }

  private takeSeries(step: ReceivedStep, texts: SharedTexts): void {
    for (const { key, buffer } of step.shared) {
      if (key.startsWith(seriesKey)) this.deps.series.addPage(Number(key.slice(seriesKey.length)), buffer);
    }
    for (const [name, slot] of Object.entries(step.series)) this.deps.series.assign(texts.shared(name), slot);
  }
}

function kindsOf({ content }: Unit<'pipeline'>): string[] {
  return content.filters.map(({ kind }) => kind);
}

function checkLoaded(unit: Unit<'pipeline'>, failures: ReadonlyMap<string, unknown>): void {
  const kind = kindsOf(unit).find((each) => failures.has(each));
  if (kind === undefined) return;
  throw new Error(`cannot load the code of filter kind ${kind}: ${String(failures.get(kind))}; restart the proxy`);
}

/** Shares the long-lived strings of a unit. Leaves fields without a schema unchanged. */
function sharing(unit: AnyUnit, texts: SharedTexts): AnyUnit {
  const { kind, content } = unit;
  if (kind !== 'pipeline') shareTexts<unknown>(content, texts);
  else for (const { upstreams } of content.filters) shareTexts(upstreams, texts);
  return { ...unit, name: texts.shared(unit.name) };
}

type LiveUnit = Unit<'endpoints'> | Unit<'certificate'>;

function isLive(unit: AnyUnit): unit is LiveUnit {
  return unitKinds[unit.kind].live;
}

function ofKind<K extends UnitKind>(change: Preparing, kind: K): Unit<K>[] {
  return change.units.filter((unit) => unit.kind === kind) as Unit<K>[];
}

function stage(change: Preparing, unit: AnyUnit, build: () => Staged): void {
  attempt(change, unit, () => void change.staged.set(unit.name, build()));
}

/** Builders throw on invalid content, which only affects the unit itself. */
function attempt(change: Preparing, unit: AnyUnit, build: () => void): void {
  change.mark(unit.name);
  try {
    build();
  } catch (error) {
    change.rejected.set(unit.name, rejectionOf(unit, error));
  }
}
