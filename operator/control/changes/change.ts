// A change groups the edits that were made in one namespace in quick succession. It watches the traffic of the affected
// hosts, and derives a verdict from that traffic.
//
//   watching ─┬─ errors rise on a host ─▶ bad, and a problem until the errors stop or 15 minutes have passed
//             └─ a minute has passed, or later changes have taken over all hosts ─▶ good or unknown

import { randomUUID } from 'node:crypto';
import type { Kinds } from '#operator/resources/kind.ts';
import { keyOf, type ObjectKey } from '#operator/resources/object.ts';
import { type Edit, editOf, joinEdits, type Versions } from './edits.ts';
import { type HostOutcome, HostWatch } from './host-watch.ts';
import type { HostEffect } from './effects.ts';

export type Verdict = 'watching' | 'good' | 'bad' | 'unknown';

export const changeLimits = {
  /** Edits at most this far apart belong to one change. A change accepts further edits for at most `maxEditingMs`. */
  groupMs: 5_000,
  maxEditingMs: 30_000,
  watchMs: 60_000,
  problemMs: 15 * 60_000,
  objects: 50,
  /** The maximum number of hosts that a change keeps after its verdict. */
  listedHosts: 20,
} as const;

/** The evidence for a bad verdict. */
export interface Blame {
  readonly watch: HostWatch;
  readonly edit: Edit;
  /** The Services behind the host whose endpoints changed at about the same time. */
  readonly endpointsOf: readonly ObjectKey[];
  /** The number of other hosts whose errors had risen too. */
  readonly moreHosts: number;
}

/** The evidence for the verdict `good` or `unknown`. */
export interface Summary {
  /** The outcome of the host that decides the verdict. */
  readonly outcome: HostOutcome;
  readonly watch: HostWatch;
  readonly goodHosts: number;
}

export class Change {
  readonly id = randomUUID();
  readonly namespace: string;
  /** Monotonic milliseconds. */
  readonly startedAt: number;
  editedAt: number;
  readonly edits = new Map<string, Edit>();
  omittedEdits = 0;
  /** By the name of the host. */
  readonly watches = new Map<string, HostWatch>();
  /** The watches whose traffic is still requested from the proxies. */
  readonly active = new Set<HostWatch>();
  /** The number of affected hosts, including those that `watches` lacks because of a limit. */
  hostCount = 0;
  /**
   * The number of hosts that were not watched because of a limit. They may be failing, so they prevent a good verdict.
   */
  unwatchedHosts = 0;
  /** Whether the change touches a protection or removes a route, so that refusals may be intended (protections.ts). */
  isProtective = false;
  verdict: Verdict = 'watching';
  blame: Blame | null = null;
  summary: Summary | null = null;
  /** Counts how often the proxies were asked for traffic, and how often a response was missing or partial. */
  readonly questions = { asked: 0, incomplete: 0, hasOlderProxy: false };

  constructor(namespace: string, now: number) {
    this.namespace = namespace;
    this.startedAt = this.editedAt = now;
  }

  get isProblem(): boolean {
    return this.verdict === 'bad' && this.active.size > 0;
  }

  /**
   * True if over a quarter of the results were incomplete. A few gaps, as during a rollout, do not prevent a verdict.
   */
  get lacksProxies(): boolean {
    return this.questions.incomplete * 4 > this.questions.asked;
  }

  /**
   * Whether a further edit belongs to this change. An edit after a bad verdict, such as a rollback, starts a new
   * change.
   */
  accepts(now: number): boolean {
    const { groupMs, maxEditingMs } = changeLimits;
    return this.verdict === 'watching' && now - this.editedAt <= groupMs && now - this.startedAt <= maxEditingMs;
  }

  addEdit(object: Versions, kinds: Kinds): void {
    const known = this.edits.get(keyOf(object));
    if (known !== undefined) this.edits.set(keyOf(object), joinEdits(known, editOf(object, kinds)));
    else if (this.edits.size < changeLimits.objects) this.edits.set(keyOf(object), editOf(object, kinds));
    else this.omittedEdits++;
  }

  /** Starts or restarts the watch of a host. Returns the watch if it is new, and null otherwise. */
  addHost(effect: HostEffect, hasRoom: boolean): HostWatch | null {
    const known = this.watches.get(effect.name);
    known?.restart(effect, this.editedAt);
    if (known !== undefined) return null;
    this.hostCount++;
    if (!hasRoom) return null;
    const watch = new HostWatch(effect, this.editedAt);
    this.watches.set(effect.name, watch);
    this.active.add(watch);
    return watch;
  }

  /** Updates the verdict, or the recovery after a bad one. Returns true if this call has decided the verdict. */
  judge(now: number, endpointsOf: (watch: HostWatch) => ObjectKey[]): boolean {
    const age = now - this.editedAt;
    if (this.verdict !== 'watching') {
      if (age >= changeLimits.problemMs) this.active.clear();
      for (const watch of this.active) if (watch.hasRecovered) this.active.delete(watch);
      return false;
    }
    const blamed = [...this.active]
      .filter(({ isBlamed }) => isBlamed)
      .toSorted((a, b) => b.after.errors - a.after.errors);
    const [watch] = blamed;
    if (watch === undefined && (this.active.size > 0 ? age < changeLimits.watchMs : this.accepts(now))) return false;
    if (watch === undefined) {
      this.summary = summaryOf([...this.watches.values()]);
      this.unwatchedHosts = this.hostCount - this.watches.size;
      const isComplete = !this.lacksProxies && this.unwatchedHosts === 0;
      this.verdict = this.summary?.outcome === 'good' && isComplete ? 'good' : 'unknown';
    } else {
      this.blame = {
        watch,
        edit: this.blamedEdit(watch),
        endpointsOf: endpointsOf(watch),
        moreHosts: blamed.length - 1,
      };
      this.verdict = 'bad';
    }
    const listed = [...new Set([...blamed, ...this.watches.values()])].slice(0, changeLimits.listedHosts);
    this.watches.clear();
    this.active.clear();
    for (const one of listed) this.watches.set(one.effect.name, one);
    for (const one of blamed.slice(0, changeLimits.listedHosts)) this.active.add(one);
    return true;
  }

  /** Chooses the edit to blame, preferring the object that defines the pipeline or rule in which the errors arise. */
  private blamedEdit({ effect: { editedBy }, causes: [cause] }: HostWatch): Edit {
    // Every host of a change has at least one edited object.
    const [first] = [...editedBy.values()] as [ObjectKey];
    const [byPipeline, byRule] = [editedBy.get(cause?.pipeline ?? ''), editedBy.get(cause?.rule ?? '')];
    const object = byPipeline ?? byRule ?? first;
    return this.edits.get(keyOf(object)) ?? { ...object, action: 'changed', fields: [], manager: '' };
  }
}

/**
 * Chooses the host that decides the verdict. Hosts with too few requests do not prevent a good verdict, but any other
 * outcome than `good` does.
 */
function summaryOf(watches: readonly HostWatch[]): Summary | null {
  const busiestFirst = watches.toSorted((a, b) => b.after.requests - a.after.requests);
  const byOutcome = Map.groupBy(busiestFirst, (watch) => watch.outcome());
  for (const outcome of ['unexplained', 'silent', 'failing', 'good', 'tooFew'] as const) {
    const [watch] = byOutcome.get(outcome) ?? [];
    if (watch !== undefined) return { outcome, watch, goodHosts: byOutcome.get('good')?.length ?? 0 };
  }
  return null;
}
