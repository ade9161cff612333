// The proxies of other replicas, which the leader counts like its own. The leader's view of a proxy's audiences
// determines which units it should have. The replica that serves it reports which it has applied.
//
// A replica counts once its initial report is complete. It keeps counting for ten seconds after a disconnect, so that a
// broken connection cannot wrongly make an object Programmed. The numbers of replicas, sessions and units are bounded.

import type { Views } from '#operator/fleet/publish/views/views.ts';
import type { View } from '#operator/fleet/publish/views/view.ts';
import { standingOf } from '#operator/fleet/publish/sessions/standing.ts';
import type { Clock } from '#proxy/common/process/clock.ts';
import type { SessionAcks } from '#operator/fleet/publish/acks.ts';
import { diagnosticCodes, type Diagnostic, type DiagnosticCode } from '#proxy/common/contract/diagnostics.ts';
import { maxBehind, maxRejected, type FleetMessage, type SessionReport, type ToLeader } from './messages.ts';

export type AboutSessions = Exclude<ToLeader, FleetMessage | { readonly type: 'refreshCall' }>;

export interface RemoteOptions {
  readonly views: Views;
  readonly clock: Clock;
  /** Called with the units whose reported state changed; `all` when a proxy joined, left or is counted differently. */
  readonly changed: (units: readonly string[] | 'all') => void;
}

/** A replica that exceeds these limits is refused. */
const maxReplicas = 32;
const maxSessions = 10_000;
const maxUnits = 1_000_000;
/** How long a disconnected replica still counts, in milliseconds. */
export const lingerMs = 10_000;

interface RemoteSession {
  readonly report: SessionReport;
  readonly view: View;
  readonly acks: SessionAcks;
  readonly behind: ReadonlySet<string> | null;
}

/** The state that a replica reported on one connection. */
class Replica {
  readonly id = crypto.randomUUID();
  identity = '';
  complete = false;
  connected = true;
  cancel: () => void = () => undefined;
  readonly inputs = new Map<string, string>();
  readonly sessions = new Map<string, RemoteSession>();
}

/** A replica sent an invalid report, and its connection is no longer usable. */
export class ReportError extends Error {}

export class RemoteSessions {
  private readonly options: RemoteOptions;
  private readonly replicas = new Set<Replica>();

  constructor(options: RemoteOptions) {
    this.options = options;
  }

  /** Returns null if the replica limit is reached. */
  open(): RemoteReport | null {
    if (this.replicas.size >= maxReplicas) return null;
    const replica = new Replica();
    this.replicas.add(replica);
    return {
      take: (message) => this.take(replica, message),
      closed: () => this.disconnected(replica),
    };
  }

  acks(): SessionAcks[] {
    return this.counted().flatMap(({ sessions }) => [...sessions.values()].map(({ acks }) => acks));
  }

  /** Identities of the connected replicas whose initial report is complete. */
  reported(): readonly string[] {
    return [...this.replicas]
      .filter(({ complete, connected }) => complete && connected)
      .map(({ identity }) => identity);
  }

  rows(): readonly Readonly<Record<string, unknown>>[] {
    return [...this.replicas].map(({ identity, complete, connected, inputs, sessions }) => ({
      identity,
      complete,
      connected,
      units: inputs.size,
      sessions: proxiesOf(sessions).map(({ report: { id, proxy, quarantined, behind, rejected } }) => ({
        session: id,
        proxy,
        quarantined,
        behind: behind === null ? 'everything' : behind.length,
        rejected: Object.fromEntries(rejected.map(({ unit, diagnostics }) => [unit, diagnostics.map(reasonOf)])),
      })),
    }));
  }

  /** The number of proxies on all counted replicas, for metrics. */
  get count(): number {
    return this.counted().reduce((sum, { sessions }) => sum + proxiesOf(sessions).length, 0);
  }

  private counted(): Replica[] {
    return [...this.replicas].filter(({ complete }) => complete);
  }

  private take(replica: Replica, message: AboutSessions): void {
    switch (message.type) {
      case 'hello':
        replica.identity = message.identity.slice(0, 512);
        return;
      case 'sessions':
        return this.takeSessions(replica, message.sessions, message.removes);
      case 'units':
        return this.takeUnits(replica, message.inputs, message.removes);
      case 'complete':
        return this.completed(replica);
      case 'bye':
        return this.drop(replica);
      default:
        return message satisfies never;
    }
  }

  private takeSessions(replica: Replica, reports: readonly SessionReport[], removes: readonly string[]): void {
    const units = new Set<string>();
    let all = false;
    // A runner or a sidecar affects only the units of its view.
    const concernsAll = (session: RemoteSession | undefined): boolean => {
      if (session?.acks.noProxy !== true) return true;
      for (const unit of session.view.names()) units.add(unit);
      return false;
    };
    for (const id of removes) {
      if (concernsAll(replica.sessions.get(id))) all = true;
      this.forget(replica, id);
    }
    for (const report of reports) {
      const before = replica.sessions.get(report.id);
      const after = this.remember(replica, report);
      if (replica.sessions.size > maxSessions) throw new ReportError('too many sessions');
      const both = before !== undefined && before.behind !== null && after.behind !== null;
      if (!both || before.report.quarantined !== report.quarantined) all = concernsAll(after) || all;
      else for (const unit of differing(before, after)) units.add(unit);
    }
    if (replica.complete) this.options.changed(all ? 'all' : [...units]);
  }

  private remember(replica: Replica, report: SessionReport): RemoteSession {
    this.forget(replica, report.id);
    const view = this.options.views.of(report.audiences);
    view.users++;
    const tooMany = (report.behind?.length ?? 0) > maxBehind * 2 || report.rejected.length > maxRejected * 2;
    if (tooMany) throw new ReportError('a session with too many units');
    const behind = report.behind === null ? null : new Set(report.behind);
    const { id, proxy, pod, quarantined, rejected } = report;
    const acks: SessionAcks = {
      id,
      proxy,
      ...(pod === undefined ? {} : { pod }),
      ...standingOf(view),
      quarantined,
      applied: (unit) => (behind === null || behind.has(unit) ? undefined : replica.inputs.get(unit)),
      progress: () => JSON.stringify([replica.id, report.audiences, report.behind]),
      rejected: new Map(rejected.map(({ unit, diagnostics }) => [unit, diagnostics.map(ours)])),
    };
    const session = { report, view, acks, behind };
    replica.sessions.set(id, session);
    return session;
  }

  private forget(replica: Replica, id: string): void {
    const session = replica.sessions.get(id);
    if (session === undefined) return;
    session.view.users--;
    replica.sessions.delete(id);
  }

  private takeUnits(replica: Replica, inputs: Readonly<Record<string, string>>, removes: readonly string[]): void {
    const changed: string[] = [];
    for (const name of removes) if (replica.inputs.delete(name)) changed.push(name);
    for (const [name, value] of Object.entries(inputs)) {
      if (replica.inputs.get(name) === value) continue;
      replica.inputs.set(name, value);
      changed.push(name);
    }
    if (replica.inputs.size > maxUnits) throw new ReportError('too many units');
    if (replica.complete && replica.sessions.size > 0 && changed.length > 0) this.options.changed(changed);
  }

  private completed(replica: Replica): void {
    replica.complete = true;
    // Discard reports from earlier connections of this process or the one it replaced.
    for (const other of this.replicas) {
      if (other !== replica && other.identity === replica.identity) this.forgetReplica(other);
    }
    this.options.changed('all');
  }

  private disconnected(replica: Replica): void {
    if (!this.replicas.has(replica) || !replica.connected) return;
    replica.connected = false;
    if (!replica.complete || replica.sessions.size === 0) return this.drop(replica);
    replica.cancel = this.options.clock.timer(lingerMs, () => this.drop(replica));
  }

  private drop(replica: Replica): void {
    if (!this.replicas.has(replica)) return;
    const counted = replica.complete && replica.sessions.size > 0;
    this.forgetReplica(replica);
    if (counted) this.options.changed('all');
  }

  private forgetReplica(replica: Replica): void {
    replica.cancel();
    for (const id of replica.sessions.keys()) this.forget(replica, id);
    this.replicas.delete(replica);
  }
}

export interface RemoteReport {
  /** Throws a ReportError if the message exceeds a limit. */
  take(message: AboutSessions): void;
  closed(): void;
}

function proxiesOf(sessions: ReadonlyMap<string, RemoteSession>): RemoteSession[] {
  return [...sessions.values()].filter(({ acks }) => acks.noProxy !== true);
}

function differing(a: RemoteSession, b: RemoteSession): Set<string> {
  const [before, after] = [a.report.behind ?? [], b.report.behind ?? []];
  const moved = [
    ...before.filter((unit) => b.behind?.has(unit) !== true),
    ...after.filter((unit) => a.behind?.has(unit) !== true),
  ];
  // A unit that is still rejected may have different reasons.
  return new Set([...moved, ...a.acks.rejected.keys(), ...b.acks.rejected.keys()]);
}

function reasonOf({ code, message }: Found): string {
  return `${code}: ${message}`;
}

type Found = SessionReport['rejected'][number]['diagnostics'][number];

function ours(found: Found): Diagnostic {
  const known = Object.hasOwn(diagnosticCodes, found.code);
  return { ...found, code: known ? (found.code as DiagnosticCode) : 'UnsupportedByProxy' };
}
