// All sessions of this operator. Takes the results of compile, notifies the sessions whose view changed, and passes the
// fleet's acks to status. Transports (server.ts, and the process that runs both halves) open sessions here.

import { randomBytes } from 'node:crypto';
import type { CompileDelta } from '#operator/compile/result.ts';
import { messageOf } from '#proxy/common/primitives/errors.ts';
import type { AckState, SessionAcks } from '../acks.ts';
import { isTopic, type FleetState, type FleetValues } from '#proxy/common/contract/reports/fleet-topics.ts';
import { protocolVersion, type OperatorHealth, type ToProxy } from '#proxy/common/contract/messages.ts';
import { type RefreshCall, withoutLeader } from '#proxy/common/contract/reports/login-refreshes.ts';
import type { TicketSecret } from '#proxy/common/primitives/crypto/ticket-keys.ts';
import type { Log } from '#proxy/common/process/log.ts';
import { systemClock, type Clock } from '#proxy/common/process/clock.ts';
import { contain } from '#proxy/common/process/contain.ts';
import { Departures } from './departures.ts';
import { FleetParts, fleetOf, type FleetPlace } from '../fleet-parts.ts';
import { FleetTickets } from '../fleet-tickets.ts';
import { LargeUnits } from './large-units.ts';
import { SessionsPerPod } from './sessions-per-pod.ts';
import { admittedReport } from '../runner-reports.ts';
import { Session, sessionTimes, type Dated, type Outlet, type SessionTimes } from './session.ts';
import { SidecarSessions } from './sidecar-sessions.ts';
import { roleOf, standingOf, type SessionRole } from './standing.ts';
import { FlappingProxies } from '../flapping-proxies.ts';
import type { VerifiedIdentity } from '../verifier.ts';
import type { View } from '../views/view.ts';
import { Views } from '../views/views.ts';

export interface SessionsOptions {
  readonly log: Log;
  readonly build: string;
  /** The objects come from a cluster, and not from a folder. */
  readonly readsCluster?: boolean;
  /** Reports acks to status (operator/fleet/publish/acks.ts). */
  readonly onAcks?: (acks: AckState, units: readonly string[] | 'all') => void;
  readonly clock?: Clock;
  readonly random?: () => number;
  readonly times?: SessionTimes;
  readonly maxSessions?: number;
}

/** A session as debug pages show it. */
export interface SessionRow {
  readonly session: string;
  readonly identity: string;
  readonly proxy: string;
  readonly build: string;
  /** The proxy's push protocol version; `` = it has not sent hello yet. */
  readonly protocol: string;
  readonly audiences: readonly string[];
  readonly phase: string;
  readonly version: string;
  /** The current version of its view. */
  readonly wanted: string;
  readonly quarantined: boolean;
  readonly rejected: Readonly<Record<string, readonly string[]>>;
  readonly reports: readonly string[];
  readonly counts: Readonly<Record<string, number>>;
}

export interface AnswerRow {
  readonly session: string;
  readonly identity: string;
  /** Unvalidated JSON. */
  readonly value: unknown;
  /** Empty if the proxy answered. */
  readonly error: string;
}

export interface SessionsObserver {
  /** Proxies of other replicas, which status counts as well. */
  others(): readonly SessionAcks[];
  /** Called when a session sent a message, joined or left. */
  acked(): void;
  published(delta: CompileDelta): void;
}

/** A tenant can start any number of Pods with the ServiceAccount of its runner. */
const maxRunnersPerNamespace = 32;

type Who = SessionRole | 'all';
type Renew = (token: string) => Promise<VerifiedIdentity | null>;

export class Sessions {
  readonly views = new Views();
  readonly large = new LargeUnits();
  /** Our proxies' reports on the topics that fleets share. */
  readonly reported: FleetParts;
  readonly sidecars: SidecarSessions;
  readonly departures = new Departures(() => this.options.clock.now());
  /** Returns how long a required watch has been failing if this replica is stale, and otherwise 0. */
  staleMs: () => number = () => 0;
  /** Passes a proxy's call about the refresh of a login to the leader. Returns false if no leader can be reached. */
  relayRefreshCall: (from: Session, call: RefreshCall) => boolean = () => false;
  private readonly tickets = new FleetTickets();
  private readonly options: Required<SessionsOptions>;
  private readonly sessions = new Map<string, Session>();
  private readonly unproven: FlappingProxies;
  readonly sessionsPerPod: SessionsPerPod<Session>;
  private observer: SessionsObserver | null = null;
  private dated: () => Dated | null = () => null;
  /** The counters of sessions that have ended. */
  private readonly ended: Record<string, number> = {};

  constructor(options: SessionsOptions) {
    const defaults = { clock: systemClock, random: Math.random, times: sessionTimes, maxSessions: 10_000 };
    this.options = { onAcks: () => {}, readsCluster: false, ...defaults, ...options };
    this.unproven = new FlappingProxies(this.options.times.ack, this.options.maxSessions);
    this.reported = new FleetParts(() => this.options.clock.now());
    this.sessionsPerPod = new SessionsPerPod(() => this.options.clock.now());
    this.sidecars = new SidecarSessions({ ...this.options, acked: (units) => this.notify(units) });
  }

  get count(): number {
    return this.of('proxies').length;
  }

  get health(): OperatorHealth {
    return { staleMs: this.staleMs(), hasMarks: this.views.marks.size > 0 };
  }

  /** Returns null if the session limit is reached. */
  open(identity: VerifiedIdentity, outlet: Outlet, renew: Renew): Session | null {
    const { clock, random, log, times, build, readsCluster, maxSessions } = this.options;
    if (this.sessions.size >= maxSessions) return null;
    // Tokens from a file are not bound to a Pod, so no per-Pod limit applies.
    const pod = identity.pod?.uid;
    if (pod !== undefined && !this.sessionsPerPod.mayOpen(pod)) return null;
    const role = roleOf(identity.audiences);
    if (role === 'runners' && !this.hasRoomFor(identity)) return null;
    if (role === 'sidecars' && !this.sidecars.enter(identity.audiences)) return null;
    const id = randomBytes(8).toString('hex');
    const view = this.views.of(identity.audiences);
    view.users++;
    const who = identity.pod?.uid ?? identity.name;
    const from = clock.now();
    const changed = (units: readonly string[] | 'all'): void => {
      if (session.phase === 'closed' && this.sessions.delete(id)) {
        session.view.users--;
        if (role === 'sidecars') this.sidecars.leave(identity.audiences);
        if (role === 'proxies' && session.minor !== -1) this.departures.add(session.proxy || identity.name);
        if (pod !== undefined) this.sessionsPerPod.leave(pod, session);
        this.reported.leave(pod ?? id, outlet);
        addTo(this.ended, session);
        this.unproven.ended(who, session.counts.acks > 0, { from, now: clock.now() });
      }
      if (role === 'sidecars') return this.sidecars.changed(session, units);
      // A runner must not be able to make the operator recheck all objects repeatedly.
      this.notify(role === 'runners' && units === 'all' ? [...session.view.names()] : units);
    };
    const tickets = (of: View): ToProxy | null => (role === 'proxies' ? this.tickets.messageFor(of.audiences) : null);
    const viewFor = (minor: number): View => {
      const known = this.views.of(identity.audiences, minor);
      session.view.users--;
      known.users++;
      return known;
    };
    const dated = (): Dated | null => this.dated();
    const reported = (topic: string, payload: unknown): void => {
      if (role === 'sidecars') return this.sidecars.reported(identity.audiences, topic, payload);
      const values = admittedReport(identity.audiences, topic, payload);
      if (!isTopic(topic) || values === undefined) return;
      const place = { fleet: fleetOf(identity.audiences), topic };
      this.reported.take({ name: pod ?? id, connection: outlet }, place, {
        values: values as FleetValues,
        proxies: 1,
      });
    };
    const onRefreshCall = (call: RefreshCall): void => {
      // Tenants control runners and sidecars. These must not claim the refresh of a login session, or use up the memory
      // that the leader has for the refreshes of another namespace.
      if (role !== 'proxies' || !this.relayRefreshCall(session, call)) session.sendRefreshReply(withoutLeader(call));
    };
    const about = { viewFor, tickets, changed, dated, reported, large: this.large, health: () => this.health };
    const deps = { clock, random, log, times, build, readsCluster, renew, onRefreshCall, ...about };
    const session = new Session({ id, identity, view, outlet }, deps);
    this.sessions.set(id, session);
    if (this.unproven.has(who, from)) session.markUnresponsive();
    if (pod !== undefined) this.sessionsPerPod.take(pod, session);
    return session;
  }

  publish(delta: CompileDelta): void {
    // The proxies of a broken view connect again, and get a new view.
    const endSessionsOf = (view: View): void => {
      for (const session of this.sessions.values()) if (session.view === view) session.end('internal error');
    };
    const changed = new Set(this.views.update(delta, endSessionsOf));
    contain({ work: 'feature', feature: 'replicas' }, () => this.observer?.published(delta));
    if (changed.size === 0) return;
    for (const session of this.sessions.values()) {
      if (!changed.has(session.view)) continue;
      contain(
        { work: 'connection', proxy: session.proxy },
        () => session.poke(),
        () => session.end('internal error'),
      );
    }
  }

  /** Distributes the secret that lets TLS clients resume a session at any proxy of a fleet. */
  shareTickets(secret: TicketSecret): void {
    this.tickets.secret = secret;
    for (const session of this.sessions.values()) session.sendTickets();
  }

  /** Sends a fleet's merged reports to all of its proxies. */
  share({ fleet, topic }: FleetPlace, state: FleetState): void {
    for (const session of this.sessions.values()) {
      if (fleetOf(session.identity.audiences) === fleet) session.sendFleet(topic, state);
    }
  }

  /** Asks all proxies connected to this replica. Those that do not answer in time are listed with the reason. */
  async askAll(question: string, input: unknown, ms: number): Promise<AnswerRow[]> {
    return Promise.all(
      this.opened().map(async ({ id, identity, questions }): Promise<AnswerRow> => {
        const row = { session: id, identity: identity.name, value: null, error: '' };
        try {
          return { ...row, value: await questions.ask(question, input, ms) };
        } catch (error) {
          return { ...row, error: messageOf(error) };
        }
      }),
    );
  }

  /** The number of proxies that use an older protocol version and lack newer features. */
  get older(): number {
    return this.opened().filter(({ minor }) => minor < protocolVersion.minor).length;
  }

  /** The sessions that have sent hello. Runners and sidecars get no questions and no purges. */
  opened(who: Who = 'proxies'): Session[] {
    return this.of(who).filter(({ phase }) => phase === 'open' || phase === 'table');
  }

  acks(): AckState {
    return { sessions: [...this.opened('all').map(acksOf), ...(this.observer?.others() ?? [])] };
  }

  /** Sets the source of the versions that proxies use to detect a lagging replica. */
  date(dated: () => Dated | null): void {
    this.dated = dated;
  }

  /** There is only one observer at a time. */
  observe(observer: SessionsObserver | null): void {
    this.observer = observer;
  }

  /** Called by the observer when acks from other replicas' proxies change. */
  othersChanged(units: readonly string[] | 'all'): void {
    this.options.onAcks(this.lazyAcks(), units);
  }

  rows(who: Who = 'proxies'): SessionRow[] {
    return this.of(who).map(row);
  }

  /** The counters of all sessions, including those that have ended. */
  totals(): Readonly<Record<string, number>> {
    const totals = { ...this.ended };
    for (const session of this.sessions.values()) addTo(totals, session);
    return totals;
  }

  find(id: string): Session | undefined {
    return this.sessions.get(id);
  }

  /** Sends `goodbye` to all sessions, because the operator is going away. */
  end(reason: string): void {
    for (const session of this.sessions.values()) session.end(reason);
  }

  private notify(units: readonly string[] | 'all'): void {
    this.observer?.acked();
    this.options.onAcks(this.lazyAcks(), units);
  }

  /** Only the last state of a burst of acks is read. Building every state would be quadratic in the number of proxies. */
  private lazyAcks(): AckState {
    let known: AckState | undefined;
    const read = (): AckState => (known ??= this.acks());
    return {
      get sessions() {
        return read().sessions;
      },
    };
  }

  private of(who: Who): Session[] {
    const all = [...this.sessions.values()];
    return who === 'all' ? all : all.filter(({ identity }) => roleOf(identity.audiences) === who);
  }

  private hasRoomFor({ audiences, pod }: VerifiedIdentity): boolean {
    const fleet = fleetOf(audiences);
    const others = this.of('runners').filter(({ identity }) => fleetOf(identity.audiences) === fleet);
    // The Pods of a namespace share one rate limit for new sessions.
    return others.length < maxRunnersPerNamespace && (pod === undefined || this.sessionsPerPod.mayOpen(fleet));
  }
}

function acksOf(session: Session): SessionAcks {
  return {
    id: session.id,
    proxy: session.identity.name,
    ...(session.identity.pod === undefined ? {} : { pod: session.identity.pod }),
    ...standingOf(session.view),
    quarantined: session.quarantined,
    applied: (unit) => session.applied(unit),
    progress: () => JSON.stringify([session.view.audiences, session.minor, session.ackedSeq]),
    rejected: session.rejected,
  };
}

function row(session: Session): SessionRow {
  const rejected = [...session.rejected].map(([unit, found]): [string, string[]] => [
    unit,
    found.map(({ code, message }) => `${code}: ${message}`),
  ]);
  return {
    session: session.id,
    identity: session.identity.name,
    proxy: session.proxy,
    build: session.build,
    protocol: session.minor === -1 ? '' : `${protocolVersion.major}.${session.minor}`,
    audiences: session.identity.audiences,
    phase: session.phase,
    version: session.version,
    wanted: session.view.version,
    quarantined: session.quarantined,
    rejected: Object.fromEntries(rejected),
    reports: session.reports.topics(),
    counts: countsOf(session),
  };
}

function countsOf({ sent, counts, reports, questions }: Session): Readonly<Record<string, number>> {
  const { asked, refused, late } = questions;
  const reportCounts = { reports: reports.taken, reportsDropped: reports.dropped };
  return { ...sent, ...counts, ...reportCounts, questions: asked, questionsRefused: refused, questionsLate: late };
}

function addTo(totals: Record<string, number>, session: Session): void {
  totals['sessions'] = (totals['sessions'] ?? 0) + 1;
  for (const [name, value] of Object.entries(countsOf(session))) totals[name] = (totals[name] ?? 0) + value;
}
