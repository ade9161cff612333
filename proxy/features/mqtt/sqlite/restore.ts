// Fills an empty memory store from its file, and tells the journal which rows the file has.

import { keep, type SharedMessage } from '../store/kept.ts';
import type { SessionState } from '../store/memory-session.ts';
import type { MemoryStore } from '../store/memory-store.ts';
import type { Terms } from '../store/outbox.ts';
import { shifted, wallClockLead } from '../store/steady-clock.ts';
import type { MessageProperties, Subscription, Will } from '../store/store.ts';
import type { StoreFile } from './file.ts';
import { damagedFileMessage, digestOf, fromJson, type SavedTerms } from './format.ts';
import type { Journal } from './journal.ts';

/** Returns the sequence number of the latest message. The casts rely on the format's version. */
export async function restore(file: StoreFile, memory: MemoryStore, journal: Journal): Promise<number> {
  const lead = wallClockLead();
  const sessions = new Map<number, SessionState>();
  await file.read('sessions', ([id, client, will, expirySeconds, leftAt]) => {
    const state = memory.restoreSession({
      client: JSON.parse(client) as SessionState['client'],
      will: will === null ? undefined : (fromJson(will) as Will),
      expirySeconds,
      leftAt: shifted(leftAt, -lead),
    });
    sessions.set(id, state);
  });

  const shares = new Map<string | null, string>();
  await file.read('subscriptions', ([session, filter, options]) => {
    memory.restoreSubscription(found(sessions, session), { ...(JSON.parse(options) as Subscription), filter });
    if (filter.startsWith('$share/')) shares.set(digestOf(filter), filter);
  });
  await file.read('unreleased', ([session, packetId]) => memory.restoreUnreleased(found(sessions, session), packetId));

  const messages = new Map<number, SharedMessage>();
  let lastSequence = 0;
  await file.read('messages', ([sequence, topic, bytes, qos, retain, expiresAt, saved]) => {
    const payload = bytes === null ? Buffer.alloc(0) : Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
    const properties = saved === null ? undefined : (fromJson(saved) as MessageProperties);
    const message = { topic, payload, qos, retain: retain === 1, expiresAt: shifted(expiresAt, -lead), properties };
    messages.set(sequence, keep(message, sequence));
    lastSequence = Math.max(lastSequence, sequence);
  });

  const knownTerms = new Map<string, Terms>();
  await file.read('queued', ([id, session, sequence, text, packetId, released]) => {
    let terms = knownTerms.get(text);
    if (terms === undefined) {
      const [qos, retainAsPublished, identifiers, share] = JSON.parse(text) as SavedTerms;
      terms = { qos, retainAsPublished, identifiers: identifiers ?? undefined, share: shares.get(share) };
      knownTerms.set(text, terms);
    }
    const { outbox } = found(sessions, session);
    journal.adoptEntry(outbox.restore(found(messages, sequence), terms, packetId, released === 1), id);
  });
  await file.read('retained', ([sequence]) => {
    const kept = found(messages, sequence);
    journal.adoptRetained(kept);
    memory.restoreRetained(kept);
  });
  // Sessions are registered last. Otherwise the journal would record their restored queues as new changes.
  for (const [id, state] of sessions) journal.adoptSession(state, id, true);
  return lastSequence;
}

function found<T>(rows: ReadonlyMap<number, T>, id: number): T {
  const row = rows.get(id);
  if (row === undefined) throw new Error(damagedFileMessage);
  return row;
}
