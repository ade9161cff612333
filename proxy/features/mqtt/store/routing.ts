// Routes a message of the memory store to its subscribers. It first checks that every queue that must not lose the
// message has room, so a message is either accepted for all subscribers or refused for all.

import { SHARES } from './budget.ts';
import { RANK } from './group.ts';
import { bytesOf, ENTRY_BYTES, keep, type SharedMessage } from './kept.ts';
import type { SessionState } from './memory-session.ts';
import { lowerQos, qosOf, type Entry, type OutboxScope } from './outbox.ts';
import { RetainedMessages } from './retained.ts';
import type { FullQueue, Message, PublishResult, Subscription } from './store.ts';
import { Subscriptions, type Subscriber } from './subscriptions.ts';

type Target = Subscriber<SessionState>;

export class Routing {
  readonly subscriptions: Subscriptions<SessionState>;
  readonly retained = new RetainedMessages();
  readonly #scope: OutboxScope;
  readonly #evict: (session: SessionState) => void;
  /** The sequence number of the latest message. */
  sequence = 0;

  /** `evict` ends a session that is not persistent and has a full queue. */
  constructor(scope: OutboxScope, evict: (session: SessionState) => void) {
    this.subscriptions = new Subscriptions(scope.account);
    this.#scope = scope;
    this.#evict = evict;
  }

  subscribe(session: SessionState, subscription: Subscription): boolean {
    const { filter, retainHandling } = subscription;
    const isNew = !session.subscriptions.has(filter);
    const subscriber = this.subscriptions.add(session, subscription);
    if (!subscriber) return false;
    // A shared subscription gets no retained messages (4.8.2).
    if (subscriber.share === undefined && (retainHandling === 0 || (retainHandling === 1 && isNew))) {
      const terms = { ...subscriber, retainAsPublished: true };
      session.outbox.replay(filter, { search: this.retained.search(filter), terms, sequence: this.sequence });
    }
    return true;
  }

  unsubscribe(session: SessionState, filter: string): boolean {
    session.outbox.endReplay(filter);
    // Messages may have waited behind the replay.
    if (session.outbox.length > 0) queueMicrotask(() => session.outbox.flush());
    return this.subscriptions.remove(session, filter);
  }

  publish(message: Message, publisher: SessionState | undefined): PublishResult {
    const { account, onDrop, mayRead } = this.#scope;
    const sequence = ++this.sequence;
    const bytes = bytesOf(message);
    let kept = message.retain ? keep(message, sequence) : undefined;
    if (kept && !this.retained.fits(kept, account.limits)) return 'quotaExceeded';
    const matched = this.subscriptions.match(message.topic, publisher, (member) => this.#rank(member, message, bytes));
    const targets = mayRead ? matched.filter(({ session }) => mayRead(session.client, message.topic)) : matched;
    const result = targets.length > 0 ? 'accepted' : 'noSubscribers';
    const slow = message.qos > 0 ? this.#admit(targets, message, bytes) : undefined;
    if (slow === 'quotaExceeded') return slow;
    if (kept) this.retained.set(kept);

    for (const target of targets) {
      const { outbox, connection, ended } = target.session;
      if (ended) continue;
      if (message.qos > 0 && target.qos > 0) outbox.add((kept ??= keep(message, sequence)), target);
      else if (outbox.idle) outbox.pass(kept?.message ?? message, target);
      else if (!connection) continue;
      else if (outbox.fits(bytes, 0)) outbox.add((kept ??= keep(message, sequence)), target);
      else onDrop('queueFull', 1);
    }
    if (slow) for (const session of slow) this.#evict(session);
    return result;
  }

  /** The client has left but its session stays. Connected members take over its waiting shared messages. */
  suspend(session: SessionState): void {
    this.subscriptions.setConnected(session, false);
    const { length } = session.outbox.takeWaiting((entry) => qosOf(entry) === 0);
    if (length > 0) this.#scope.onDrop('sessionEnded', length);
    // The messages move after the queue is rebuilt, because sending may call back into the store.
    const moves: [SharedMessage, Target][] = [];
    const planned = new Map<SessionState, number>();
    session.outbox.takeWaiting(({ kept, terms }) => {
      const member = this.#successor(kept, terms.share, RANK.busy);
      if (!member) return false;
      const bytes = (planned.get(member.session) ?? 0) + kept.bytes;
      if (!member.session.outbox.fits(bytes, 1)) return false;
      planned.set(member.session, bytes);
      moves.push([kept, member]);
      return true;
    });
    for (const [kept, member] of moves) this.#move(kept, member);
  }

  /** Removes all subscriptions and messages of a session. Other members take over its shared messages. */
  remove(session: SessionState): void {
    for (const filter of session.subscriptions.keys()) this.subscriptions.remove(session, filter);
    let lost = 0;
    for (const entry of session.outbox.takeAll()) {
      const member = mayMove(entry) ? this.#successor(entry.kept, entry.terms.share, RANK.offline) : undefined;
      if (member) this.#move(entry.kept, member);
      else lost++;
    }
    if (lost > 0) this.#scope.onDrop('sessionEnded', lost);
  }

  /** Applies `whenQueueFull`. Removes the `targets` that lose the message, and returns the sessions to end. */
  #admit(targets: Target[], message: Message, bytes: number): SessionState[] | 'quotaExceeded' | undefined {
    const { account, onFullQueue } = this.#scope;
    let fitting = 0;
    const full = targets.filter(({ qos, session }) => {
      if (qos === 0) return false;
      if (!session.outbox.fits(bytes, message.qos, fitting)) return true;
      fitting++;
      return false;
    });
    if (full.length === 0) return undefined;
    const report = ({ client: { clientId }, outbox }: SessionState, outcome: FullQueue['outcome']): void =>
      onFullQueue?.({ clientId, outcome, limit: outbox.exceedsQueue(bytes, message.qos) ? 'queue' : 'budget' });
    if (account.limits.whenQueueFull === 'dropOldest') {
      this.#exclude(
        targets,
        full.filter(({ session }) => !makeRoom(session, message, bytes)),
      );
      return undefined;
    }
    const present = full.map(({ session }) => session).filter((session) => !this.#mayMiss(session));
    const blocked = present.find(({ expirySeconds, outbox }) => expirySeconds > 0 || outbox.length === 0);
    if (blocked) report(blocked, 'refused');
    if (blocked || (present.length > 0 && !account.admits(SHARES.live, bytes + ENTRY_BYTES))) return 'quotaExceeded';
    const absent = full.filter(({ session }) => this.#mayMiss(session));
    for (const { session } of absent) {
      session.outbox.hasMissed = session.outbox.length > 0;
      report(session, 'missed');
    }
    this.#exclude(targets, absent);
    return present;
  }

  #mayMiss({ connection, outbox }: SessionState): boolean {
    return this.#scope.account.limits.skipsAbsent === true && (!connection || outbox.hasMissed);
  }

  #exclude(targets: Target[], losers: readonly Target[]): void {
    if (losers.length === 0) return;
    this.#scope.onDrop('queueFull', losers.length);
    const excluded = new Set(losers);
    let left = 0;
    for (const target of targets) if (!excluded.has(target)) targets[left++] = target;
    targets.length = left;
  }

  #rank({ session, qos: granted }: Target, message: Message, bytes: number): number {
    const { outbox, connection } = session;
    const qos = lowerQos(message.qos, granted);
    if (qos === 0 && !connection) return Infinity;
    if (this.#scope.mayRead?.(session.client, message.topic) === false) return Infinity;
    if (qos === 0 && outbox.idle) return RANK.ready;
    if (!outbox.fits(bytes, qos)) return this.#mayMiss(session) ? RANK.missing : RANK.full;
    if (!connection) return RANK.offline;
    return outbox.idle && outbox.hasQuota ? RANK.ready : RANK.busy;
  }

  #successor({ message, bytes }: SharedMessage, share: string | undefined, worst: number): Target | undefined {
    if (share === undefined) return undefined;
    return this.subscriptions.member(share, (member) => {
      const itsRank = this.#rank(member, message, bytes);
      return itsRank > worst ? Infinity : itsRank;
    });
  }

  #move(kept: SharedMessage, member: Target): void {
    if (member.session.ended) this.#scope.onDrop('sessionEnded', 1);
    else member.session.outbox.add(kept, member);
  }
}

/** A QoS 2 message that was sent to one member must not go to another (4.8.2). */
function mayMove(entry: Entry): boolean {
  return entry.state === 'waiting' || qosOf(entry) === 1;
}

function makeRoom({ outbox }: SessionState, { qos }: Message, bytes: number): boolean {
  while (!outbox.fits(bytes, qos)) if (!outbox.dropOldest()) return false;
  return true;
}
