// The fleet state that publish passes to status. Publish builds an AckState from its sessions and may pass its own
// maps, since status reads them only during the call. It also lists the units whose acks changed, so an ack recomputes
// only the objects of those units:
//
//   status.update({ acks, acked: unit names of an ack })         a session applied or rejected these
//   status.update({ acks, acked: 'all' })                        a session joined, left, was quarantined or came back

import type { Diagnostic } from '#proxy/common/contract/diagnostics.ts';

export interface SessionAcks {
  readonly id: string;
  /** Verified name of the proxy. */
  readonly proxy: string;
  /** The proxy's Pod, if it has one. Events about the proxy are attached to it. */
  readonly pod?: { readonly namespace: string; readonly name: string; readonly uid: string };
  /** The session belongs to a runner of inline functions, or to a sidecar. */
  readonly noProxy?: true;
  /** The proxy has not responded within 10 s and is not counted until its next ack. Publish owns the timer. */
  readonly quarantined: boolean;
  /** Whether the view that the session is meant to have contains the unit. */
  readonly holds: (unit: string) => boolean;
  /** For a sidecar: all units that it may hold. These are few, whereas its ServiceMesh can have thousands. */
  readonly names?: () => Iterable<string>;
  /** The inputs of the unit that the proxy reports running (operator/compile/result.ts); undefined = none yet. */
  readonly applied: (unit: string) => string | undefined;
  /** Sessions with the same text give the same answers to `holds` and `applied` at this moment. */
  readonly progress?: () => string;
  /** The units rejected in the last ack. An older build of such a unit may still be running. */
  readonly rejected: ReadonlyMap<string, readonly Diagnostic[]>;
}

export interface AckState {
  readonly sessions: readonly SessionAcks[];
}

export const noAcks: AckState = { sessions: [] };

export interface SessionGroup {
  readonly first: SessionAcks;
  readonly size: number;
}

const groups = new WeakMap<AckState, readonly SessionGroup[]>();

/**
 * Groups the sessions that count and are alike, so that status need only ask the first of each group. The result is kept,
 * so `acks` must not be older than the last ack.
 */
export function groupsOf(acks: AckState): readonly SessionGroup[] {
  const keyOf = (session: SessionAcks): unknown =>
    session.rejected.size > 0 ? session : (session.progress?.() ?? session);
  const known =
    groups.get(acks) ??
    [
      ...Map.groupBy(
        acks.sessions.filter(({ quarantined }) => !quarantined),
        keyOf,
      ).values(),
    ].flatMap((all) => all.slice(0, 1).map((first) => ({ first, size: all.length })));
  groups.set(acks, known);
  return known;
}
