// One proxy's session: the operator's half of the protocol in contract/messages.ts, independent of the transport.
//
//   hello ─▶ (table) ─▶ open ─▶ closed          change begun ─▶ ack within 10 s, else quarantined until the next ack
//
// It knows nothing about sockets, other sessions or the meaning of a token. unit-sender.ts sends the view. sessions.ts
// creates the session; server.ts feeds it, as does the process that runs both halves.

import type { AsOf } from '#proxy/common/contract/as-of.ts';
import type { Diagnostic } from '#proxy/common/contract/diagnostics.ts';
import type { FleetState } from '#proxy/common/contract/reports/fleet-topics.ts';
import {
  isTroubled,
  type OperatorHealth,
  oldestMinor,
  protocolVersion,
  type Rejection,
  type ToOperator,
  type ToProxy,
} from '#proxy/common/contract/messages.ts';
import type { RefreshCall, RefreshReply } from '#proxy/common/contract/reports/login-refreshes.ts';
import { addAll } from '#proxy/common/primitives/collections.ts';
import type { Log } from '#proxy/common/process/log.ts';
import type { Clock } from '#proxy/common/process/clock.ts';
import { emptyDigest } from '../views/history.ts';
import type { LargeUnits } from './large-units.ts';
import { UnitSender } from './unit-sender.ts';
import { Questions } from '../questions.ts';
import { Rejections } from './rejections.ts';
import { Reports } from '../reports.ts';
import type { VerifiedIdentity } from '../verifier.ts';
import type { View } from '../views/view.ts';
import { podOfMember, serviceOfSidecar } from '#proxy/common/contract/sidecar.ts';
import { destinationList, destinationsTopic } from '#proxy/common/contract/units/mesh-unit.ts';

export interface Outlet<M = ToProxy> {
  /** Returns false when the session should wait for writable(). */
  send(message: M): boolean;
  /** Closes the connection once all messages have been flushed. */
  close(): void;
}

/** Default timeouts in milliseconds; tests override them. */
export const sessionTimes = {
  /** How long a proxy has to send its hello, or a requested table of its units. */
  answer: 10_000,
  ack: 10_000,
  lifetime: 30 * 60_000,
};
export type SessionTimes = typeof sessionTimes;

export interface SessionDeps {
  readonly clock: Clock;
  readonly random: () => number;
  readonly log: Log;
  readonly times: SessionTimes;
  readonly build: string;
  readonly readsCluster?: boolean;
  /** Verifies a token that arrived on the open stream. */
  readonly renew: (token: string) => Promise<VerifiedIdentity | null>;
  /** The view for a proxy that speaks this minor version of the protocol. */
  readonly viewFor: (minor: number) => View;
  /** The session ticket secret for that view; null = there is none. */
  readonly tickets: (view: View) => ToProxy | null;
  readonly large: LargeUnits;
  readonly reported: (topic: string, payload: unknown) => void;
  /** Called with the proxy's message about the refresh of a login session (login-refreshes.ts). */
  readonly onRefreshCall: (call: RefreshCall) => void;
  /** How recent the view's objects are; null = no replica can be ahead of this one. */
  readonly dated: () => Dated | null;
  readonly health: () => OperatorHealth;
  /** Called with the units whose state changed; `all` if the session joined, left or counts differently. */
  readonly changed: (units: readonly string[] | 'all') => void;
}

/** See proxy/common/contract/as-of.ts. */
export interface Dated {
  readonly seen: AsOf;
  readonly holds: AsOf;
}

export interface SessionInit {
  readonly id: string;
  readonly identity: VerifiedIdentity;
  readonly view: View;
  readonly outlet: Outlet;
}

export type SessionPhase = 'hello' | 'table' | 'open' | 'closed';

/** Limits on a proxy's table: this many entries and characters, plus room for twice the current units. */
const tableBounds = { entries: 100_000, characters: 32 * 1024 * 1024 };

export class Session {
  readonly id: string;
  readonly identity: VerifiedIdentity;
  /** Fixed once the proxy has sent hello. */
  view: View;
  readonly reports = new Reports();
  readonly questions: Questions;
  readonly counts = { acks: 0, nacks: 0, tables: 0, quarantines: 0 };
  phase: SessionPhase = 'hello';
  /** The proxy's self-reported name and build; only for logs and pages. */
  proxy = '';
  build = '';
  quarantined = false;

  private readonly outlet: Outlet;
  private readonly deps: SessionDeps;
  private readonly timers = new Map<'answer' | 'ack' | 'lifetime' | 'token', () => void>();
  private readonly rejections = new Rejections();
  private readonly outgoing: UnitSender;
  /** The version that the proxy reported. */
  private reportedVersion = '';
  private table = new Map<string, string>();
  private tableCharacters = 0;
  private nacksInRow = 0;
  /** After repeated nacks, nothing is sent until the view moves past this step. */
  private stalledAt = -1;
  private renewing = false;
  /** The proxy's minor protocol version; -1 = not reported yet. */
  minor = -1;

  constructor(init: SessionInit, deps: SessionDeps) {
    this.id = init.id;
    this.identity = init.identity;
    this.view = init.view;
    this.outlet = init.outlet;
    this.deps = deps;
    this.outgoing = new UnitSender({
      view: () => this.view,
      large: deps.large,
      rejections: this.rejections,
      holds: () => deps.dated()?.holds ?? null,
      send: (message) => init.outlet.send(message),
      askTable: () => this.askTable(),
      begun: () => this.timer('ack', deps.times.ack, () => this.quarantine()),
    });
    const send = (message: ToProxy): void => void init.outlet.send(message);
    this.questions = new Questions({ clock: deps.clock, send });
    this.timer('answer', deps.times.answer, () => this.end('no hello'));
    // ± 20 %, so that the sessions of a restarted replica do not all reconnect at once.
    this.timer('lifetime', deps.times.lifetime * (0.8 + 0.4 * deps.random()), () => this.end('session lifetime'));
    this.expire(init.identity);
  }

  /** Version of the view that the proxy has acknowledged, `` = none yet. */
  get version(): string {
    return this.outgoing.ackedVersion;
  }

  get sent(): { readonly changes: number; readonly live: number } {
    return this.outgoing.counts;
  }

  /** The step of its view that the proxy has acknowledged, -1 = none yet. */
  get ackedSeq(): number {
    return this.outgoing.ackedSeq;
  }

  /** The unit's inputs, if the proxy has acknowledged the version in the view. The proxy may still have rejected it. */
  applied(unit: string): string | undefined {
    const since = this.view.since(unit);
    return since !== -1 && since <= this.outgoing.ackedSeq ? this.view.inputs(unit) : undefined;
  }

  /** Unit → why the proxy rejected it, or why it could not be sent. */
  get rejected(): ReadonlyMap<string, readonly Diagnostic[]> {
    return this.rejections.all;
  }

  receive(message: ToOperator): void {
    if (this.phase === 'closed') return;
    switch (message.type) {
      case 'hello':
        return this.hello(message);
      case 'table':
        return this.takeTable(message.entries, message.done);
      case 'ack':
        return this.ack(message.version, message.rejected);
      case 'need':
        return this.outgoing.need(message.digest, message.from);
      case 'nack':
        return this.nack(message.reason);
      case 'report':
        if (message.topic === destinationsTopic) return this.request(message.payload);
        if (this.reports.take(message.topic, message.payload)) this.deps.reported(message.topic, message.payload);
        return;
      case 'answer':
        return this.questions.take(message);
      case 'refreshCall':
        return this.deps.onRefreshCall(message.call);
      case 'token':
        void this.renew(message.token);
        return;
      default:
        return message satisfies never;
    }
  }

  /** Called when the outlet accepts messages again. */
  writable(): void {
    this.outgoing.writable();
  }

  /** The proxy has been sent `welcome`, which must precede all other messages, and is still connected. */
  private get isGreeted(): boolean {
    return this.minor !== -1 && this.phase !== 'closed';
  }

  /** Called when the view has changed. */
  poke(): void {
    if (this.stalledAt !== -1 && this.stalledAt !== this.view.seq && this.phase === 'open') this.askTable();
    this.outgoing.pump();
  }

  /** Sends the session ticket secret after it has changed. */
  sendTickets(): void {
    if (!this.isGreeted) return;
    const message = this.deps.tickets(this.view);
    if (message !== null) this.outlet.send(message);
  }

  sendHealth(): void {
    if (!this.isGreeted) return;
    this.outlet.send({ type: 'health', health: this.deps.health() });
  }

  /** Sends the merged reports of the proxy's fleet. Skipped while the outlet is full; newer ones follow. */
  sendFleet(topic: string, { values, proxies }: FleetState): void {
    if (!this.isGreeted || this.outgoing.full) return;
    this.outlet.send({ type: 'fleet', topic, values: { ...values }, proxies });
  }

  /** Skipped while the outlet is full. The proxy then refreshes the login session by itself. */
  sendRefreshReply(reply: RefreshReply | null): void {
    if (reply !== null && this.phase !== 'closed' && !this.outgoing.full)
      this.outlet.send({ type: 'refreshReply', reply });
  }

  /** `Programmed` stops waiting for this proxy until its next ack. */
  markUnresponsive(): void {
    this.quarantined = true;
    this.counts.quarantines++;
  }

  /** Sends `goodbye` and closes the connection. */
  end(reason: string): void {
    if (this.phase === 'closed') return;
    this.deps.log.info({ session: this.id, proxy: this.proxy, reason }, 'session ended');
    this.outlet.send({ type: 'goodbye', reason: reason.slice(0, 512) });
    this.closed();
    this.outlet.close();
  }

  /** Called when the connection has closed. */
  closed(): void {
    if (this.phase === 'closed') return;
    this.phase = 'closed';
    for (const cancel of this.timers.values()) cancel();
    this.timers.clear();
    this.outgoing.stop();
    this.questions.end();
    this.table.clear();
    this.deps.changed('all');
  }

  private hello(hello: Extract<ToOperator, { type: 'hello' }>): void {
    if (this.phase !== 'hello') return this.end('a second hello');
    this.proxy = hello.proxy.slice(0, 253);
    this.build = hello.build.slice(0, 128);
    const { major, minor } = hello.protocol;
    if (major !== protocolVersion.major) {
      const ours = `${protocolVersion.major}.${protocolVersion.minor}`;
      return this.end(
        `protocol ${major}.${minor} is not supported: this operator (build ${this.deps.build}) supports ${ours}; ` +
          'upgrade whichever of the two is older',
      );
    }
    if (minor < oldestMinor) {
      return this.end(
        `protocol ${major}.${minor} is not supported: this operator needs ${major}.${oldestMinor} or later; replace this proxy`,
      );
    }
    this.timer('answer', 0, null);
    const dated = this.deps.dated();
    const { build, readsCluster } = this.deps;
    const asOf = dated === null ? {} : { asOf: dated.seen };
    const health = this.deps.health();
    const trouble = isTroubled(health) && { health };
    const about = { build, session: this.id, ...(readsCluster === true && { readsCluster }) };
    this.outlet.send({ type: 'welcome', protocol: protocolVersion, ...about, ...asOf, ...trouble });
    this.minor = minor;
    this.view = this.deps.viewFor(minor);
    if (hello.destinations !== undefined) this.request(hello.destinations);
    this.sendTickets();
    this.reportedVersion = hello.version;
    const step = this.view.stepOf(hello.digest);
    const known = hello.digest === emptyDigest || step !== null;
    this.deps.log.info({ session: this.id, proxy: this.proxy, known }, 'session opened');
    if (hello.digest === emptyDigest) this.open(() => this.outgoing.startFrom(new Map(), this.reportedVersion));
    else if (step !== null) this.open(() => this.outgoing.startAt(step, this.reportedVersion));
    else this.askTable();
  }

  /** Only a sidecar with a view of its own may ask for destinations. */
  private request(payload: unknown): void {
    const member = serviceOfSidecar(this.identity.audiences);
    const addresses = destinationList.safeParse(payload).data;
    if (member === null || podOfMember(member.name) === null || addresses === undefined) return;
    if (this.view.request(addresses, member.namespace)) this.poke();
  }

  private askTable(): void {
    this.phase = 'table';
    this.stalledAt = -1;
    this.table = new Map();
    this.tableCharacters = 0;
    this.counts.tables++;
    this.timer('ack', 0, null);
    this.awaitTable();
    this.outlet.send({ type: 'needTable' });
  }

  private awaitTable(): void {
    this.timer('answer', this.deps.times.answer, () => this.end('no table'));
  }

  private takeTable(entries: Readonly<Record<string, string>>, done: boolean): void {
    if (this.phase !== 'table') return this.end('a table that was not requested');
    for (const [name, hash] of Object.entries(entries)) {
      this.table.set(name, hash);
      this.tableCharacters += name.length + hash.length;
    }
    const tooMany = this.table.size > tableBounds.entries + 2 * this.view.size;
    if (tooMany || this.tableCharacters > tableBounds.characters + 512 * this.view.size)
      return this.end('table too large');
    // A long table takes a while, because reading is rate-limited.
    if (!done) return this.awaitTable();
    this.timer('answer', 0, null);
    const table = this.table;
    this.table = new Map();
    this.open(() => this.outgoing.startFrom(table, this.reportedVersion));
  }

  private open(start: () => void): void {
    this.phase = 'open';
    this.deps.changed('all');
    start();
  }

  private ack(version: string, rejected: readonly Rejection[]): void {
    const expected = this.outgoing.expects(version);
    if (expected === 'nothing') return;
    this.counts.acks++;
    const counts = this.quarantined || this.outgoing.ackedSeq === -1;
    // A proxy cannot reject a unit that it does not receive.
    const units = this.rejections.replace(rejected.filter(({ unit }) => this.view.has(unit)));
    if (expected === 'change') {
      addAll(units, this.outgoing.acked());
      this.reportedVersion = version;
      this.nacksInRow = 0;
      this.timer('ack', 0, null);
    }
    this.quarantined = false;
    this.deps.changed(counts ? 'all' : units);
    this.outgoing.pump();
  }

  private nack(reason: string): void {
    this.counts.nacks++;
    this.nacksInRow++;
    const fields = { session: this.id, proxy: this.proxy, reason: reason.slice(0, 512) };
    this.deps.log.warn(fields, 'proxy could not read a change');
    if (this.phase !== 'open') return;
    this.outgoing.stop();
    this.timer('ack', 0, null);
    // The first nack may mean a wrong table. A second means that this proxy cannot read the content itself.
    if (this.nacksInRow < 2) return this.askTable();
    this.stalledAt = this.view.seq;
    this.quarantine();
  }

  private async renew(token: string): Promise<void> {
    if (this.renewing) return;
    this.renewing = true;
    try {
      const identity = await this.deps.renew(token);
      if (identity === null) return this.end('token refused');
      if (!sameIdentity(identity, this.identity)) return this.end('the new token belongs to another identity');
      if (this.phase !== 'closed') this.expire(identity);
    } catch (error) {
      // Verification was inconclusive, so the current identity stays valid until it expires.
      this.deps.log.warn({ session: this.id, err: error }, 'token could not be verified');
    } finally {
      this.renewing = false;
    }
  }

  private quarantine(): void {
    if (this.quarantined) return;
    this.markUnresponsive();
    this.deps.log.warn({ session: this.id, proxy: this.proxy }, 'proxy does not acknowledge');
    this.deps.changed('all');
  }

  private expire(identity: VerifiedIdentity): void {
    const { validForMs } = identity;
    this.timer('token', validForMs ?? 0, validForMs === null ? null : () => this.end('token expired'));
  }

  /** Replaces the timer of that name; null only cancels it. */
  private timer(name: 'answer' | 'ack' | 'lifetime' | 'token', ms: number, run: (() => void) | null): void {
    this.timers.get(name)?.();
    this.timers.delete(name);
    if (run !== null) this.timers.set(name, this.deps.clock.timer(ms, run));
  }
}

function sameIdentity(a: VerifiedIdentity, b: VerifiedIdentity): boolean {
  // A replacement Pod can have the same name but is a different identity.
  return a.name === b.name && a.pod?.uid === b.pod?.uid && sameItems(a.audiences, b.audiences);
}

function sameItems(a: readonly string[], b: readonly string[]): boolean {
  return new Set([...a, ...b]).size === new Set(a).size && new Set(a).size === new Set(b).size;
}
