// How the proxies of a fleet agree on which of them refreshes a login session. A data thread calls the leading operator
// through its own operator, and only that thread waits for the reply. Any message may be lost.
//
//   claim ─▶ claimed ─▶ renew … ─▶ finish{record}        the proxy that refreshes the session
//   claim ─▶ running ─▶ claim … ─▶ finished{record}      the other proxies
//
// Operators only see a digest of the session and an encrypted record, for which they have no key.

import { z } from 'zod';

/** A proxy that gets no reply in this time refreshes the session by itself. */
export const leaderReplyMs = 500;
/** A lease ends this long after its last renewal, so that a killed proxy hardly delays the others. */
export const fleetLeaseMs = 1500;
/** The longest lifetime of a record. */
export const maxRecordMs = 30 * 60_000;

const id = z.string().max(64);
const outcome = { record: z.string().max(128 * 1024), ms: z.number().max(maxRecordMs) };
const session = { namespace: z.string().max(2048), digest: z.string().max(64) };

export const refreshCall = z.discriminatedUnion('action', [
  z.object({ action: z.literal('claim'), ...session, id }),
  z.object({ action: z.literal('renew'), ...session }),
  z.object({ action: z.literal('finish'), ...session, ...outcome }),
]);
export type RefreshCall = z.infer<typeof refreshCall>;

/** The reply to a claim. `noLeader` also means that the caller may not ask. */
export const refreshReply = z.discriminatedUnion('state', [
  z.object({ state: z.enum(['claimed', 'running', 'noLeader']), id }),
  z.object({ state: z.literal('finished'), id, ...outcome }),
]);
export type RefreshReply = z.infer<typeof refreshReply>;

/** The reply to a call that cannot reach a leader. Null if the call expects no reply. */
export function withoutLeader(call: RefreshCall): RefreshReply | null {
  return call.action === 'claim' ? { state: 'noLeader', id: call.id } : null;
}
