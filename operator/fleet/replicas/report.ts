// Builds this replica's messages to the leader, each only when it can be sent. Only the names of pending units are
// queued, so a session that changes ten times in between is reported once.
//
// It reads the sessions in publish and does no I/O; peer-client.ts sends the messages.

import { hasEndpoints, type CompileDelta } from '#operator/compile/result.ts';
import type { Session } from '#operator/fleet/publish/sessions/session.ts';
import type { Sessions } from '#operator/fleet/publish/sessions/sessions.ts';
import type { View } from '#operator/fleet/publish/views/view.ts';
import { unitKinds } from '#proxy/common/contract/units/units.ts';
import { truncated } from '#proxy/common/primitives/text/wording.ts';
import { maxBehind, maxRejected, type SessionReport, type ToLeader } from './messages.ts';

/** Approximate size in bytes. A message must stay below 1 MiB. */
const messageBytes = 256 * 1024;
const maxTextLength = 1_024;
/** Maximum findings per rejected unit. A condition shows only the count of the rest. */
const maxFindings = 8;

export class FleetReport {
  private readonly sessions: Sessions;
  /** Session → its last reported state. */
  private readonly lastSent = new Map<string, string>();
  private readonly owed = new Set<string>();
  /** Endpoints that have, or had, addresses. */
  private readonly reached = new Set<string>();
  /**
   * Endpoints units whose first addresses some proxy may not have received yet. A proxy has the addresses once it has
   * acknowledged the change that brought them, or a later change.
   */
  private readonly filled = new Set<string>();
  private active = false;
  private sessionsDirty = false;
  private complete = false;

  constructor(sessions: Sessions) {
    this.sessions = sessions;
    for (const known of sessions.views.all()) if (hasEndpoints(known.unit)) this.reached.add(known.unit.name);
  }

  /** Starts a full report for a newly connected leader. */
  start(): void {
    this.stop();
    this.active = true;
    for (const { unit } of this.sessions.views.all()) {
      // The leader assumes that reported endpoints have addresses.
      if (unit.kind !== 'endpoints' || this.reached.has(unit.name)) this.owed.add(unit.name);
    }
    this.sessionsDirty = true;
  }

  /** Stops reporting when no leader is connected. */
  stop(): void {
    this.active = false;
    this.complete = false;
    this.lastSent.clear();
    this.owed.clear();
  }

  /** Called when a session sent a message, joined or left. */
  acked(): void {
    this.sessionsDirty = true;
  }

  published(delta: CompileDelta): void {
    for (const name of delta.removes) {
      this.filled.delete(name);
      this.reached.delete(name);
      if (this.active) this.owed.add(name);
    }
    for (const { unit } of delta.upserts) {
      if (unitKinds[unit.kind].live) {
        // Addresses change constantly, so report only the first time that there are any.
        if (!hasEndpoints(unit) || this.reached.has(unit.name)) continue;
        this.reached.add(unit.name);
        this.filled.add(unit.name);
      }
      if (this.active) this.owed.add(unit.name);
      this.sessionsDirty = true;
    }
  }

  /** The next message, or null if nothing is pending. Messages built in one turn describe the same state. */
  next(): ToLeader | null {
    if (!this.active) return null;
    if (this.sessionsDirty) {
      const message = this.sessionsMessage();
      if (message !== null) return message;
      this.sessionsDirty = false;
    }
    if (this.owed.size > 0) return this.unitsMessage();
    if (this.complete) return null;
    this.complete = true;
    return { type: 'complete' };
  }

  private sessionsMessage(): ToLeader | null {
    const sessions: SessionReport[] = [];
    let size = 0;
    const present = new Set<string>();
    const behind = new Behind(this.filled);
    for (const session of this.sessions.opened('all')) {
      present.add(session.id);
      if (size > messageBytes) continue;
      const report = reportOf(session, behind.of(session));
      const text = JSON.stringify(report);
      if (this.lastSent.get(session.id) === text) continue;
      this.lastSent.set(session.id, text);
      sessions.push(report);
      size += text.length;
    }
    const removes = [...this.lastSent.keys()].filter((id) => !present.has(id));
    for (const id of removes) this.lastSent.delete(id);
    for (const name of behind.everywhere()) this.filled.delete(name);
    return sessions.length + removes.length === 0 ? null : { type: 'sessions', sessions, removes };
  }

  private unitsMessage(): ToLeader {
    const inputs: Record<string, string> = {};
    const removes: string[] = [];
    let size = 0;
    for (const name of this.owed) {
      if (size > messageBytes) break;
      this.owed.delete(name);
      const known = this.sessions.views.find(name);
      if (known === undefined) removes.push(name);
      else inputs[name] = unitKinds[known.unit.kind].live ? '' : known.inputs;
      size += name.length + 40;
    }
    return { type: 'units', inputs, removes };
  }
}

/** The units that sessions have not applied, computed once for all sessions at the same step of the same view. */
class Behind {
  private readonly filled: ReadonlySet<string>;
  private readonly known = new Map<View, Map<number, readonly string[] | null>>();
  private readonly lacking = new Set<string>();

  constructor(filled: ReadonlySet<string>) {
    this.filled = filled;
  }

  of({ view, ackedSeq }: Session): readonly string[] | null {
    let steps = this.known.get(view);
    if (steps === undefined) this.known.set(view, (steps = new Map<number, readonly string[] | null>()));
    let names = steps.get(ackedSeq);
    if (names === undefined) steps.set(ackedSeq, (names = this.behind(view, ackedSeq)));
    return names;
  }

  /** The filled endpoints that every session has. */
  everywhere(): string[] {
    return [...this.filled].filter((name) => !this.lacking.has(name));
  }

  private behind(view: View, ackedSeq: number): readonly string[] | null {
    const live = [...this.filled].filter((name) => view.has(name) && view.since(name) > ackedSeq);
    for (const name of live) this.lacking.add(name);
    if (ackedSeq === -1) return null;
    const changed = ackedSeq === view.seq ? [] : view.changedAfter(ackedSeq)?.versioned;
    if (changed === undefined) return null;
    const names = [...changed].filter((name) => view.has(name) && view.since(name) > ackedSeq);
    return names.length + live.length > maxBehind ? null : [...names, ...live].toSorted();
  }
}

function reportOf(session: Session, behind: readonly string[] | null): SessionReport {
  const { id, identity, quarantined, rejected } = session;
  const { name, audiences, pod } = identity;
  const tooMany = rejected.size > maxRejected;
  let room = messageBytes;
  const refusals = [...rejected].slice(0, maxRejected).map(([unit, found]) => {
    const diagnostics = found
      .slice(0, maxFindings)
      .map((each) => ({ ...each, message: truncated(each.message, maxTextLength) }));
    room -= JSON.stringify(diagnostics).length;
    // A rejection must be reported, or the unit would count as served. Its reasons are included only if they fit.
    return { unit, diagnostics: room > 0 ? diagnostics : [] };
  });
  return {
    id,
    proxy: name,
    ...(pod === undefined ? {} : { pod }),
    audiences: [...audiences],
    quarantined,
    behind: behind === null || tooMany ? null : [...behind],
    rejected: refusals,
  };
}
