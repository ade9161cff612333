// The subscriptions of the memory store, and the choice of subscribers for a message.

import { FilterTree } from './filter-tree.ts';
import { Group, type Rank } from './group.ts';
import type { MemoryAccount } from './kept.ts';
import { NODE_BYTES } from './level-tree.ts';
import type { Terms } from './outbox.ts';
import type { Subscription } from './store.ts';
import { splitShared } from '#proxy/common/primitives/mqtt-topics.ts';

export interface Subscriber<S> extends Terms {
  readonly session: S;
  readonly noLocal: boolean;
}

interface Audience<S> {
  readonly own: Set<Subscriber<S>>;
  groups: Map<string, Group<Subscriber<S>>> | undefined;
}

export const SUBSCRIPTION_BYTES = 200;
const SET_BYTES = 300;

export class Subscriptions<S extends { readonly subscriptions: Map<string, Subscriber<S>>; readonly share: number }> {
  readonly #tree = new FilterTree<Audience<S>>();
  readonly #account: MemoryAccount;
  count = 0;

  constructor(account: MemoryAccount) {
    this.#account = account;
  }

  /** Adds or replaces a subscription. Returns undefined if a limit forbids it. */
  add(session: S, subscription: Subscription): Subscriber<S> | undefined {
    const { filter: text, qos, noLocal, retainAsPublished, identifier } = subscription;
    const account = this.#account;
    const bytes = SUBSCRIPTION_BYTES + text.length;
    const replaces = this.remove(session, text);
    if (!replaces && session.subscriptions.size >= account.limits.maxSubscriptions) return undefined;
    if (!replaces && !account.admits(session.share, bytes)) return undefined;
    const { group, filter } = splitShared(text);
    const share = group === undefined ? undefined : text;
    const identifiers = identifier === undefined ? undefined : [identifier];
    const subscriber = { session, qos, noLocal, retainAsPublished, identifiers, share };
    this.#membersFor(filter, share).add(subscriber);
    session.subscriptions.set(text, subscriber);
    account.stateBytes += bytes;
    this.count++;
    return subscriber;
  }

  remove(session: S, text: string): boolean {
    const subscriber = session.subscriptions.get(text);
    const { filter } = splitShared(text);
    const audience = this.#tree.get(filter);
    if (!subscriber || !audience) return false;
    session.subscriptions.delete(text);
    this.count--;
    let bytes = SUBSCRIPTION_BYTES + text.length;
    const members = audience.groups?.get(text);
    (members ?? audience.own).delete(subscriber);
    if (members?.size === 0) {
      audience.groups?.delete(text);
      bytes += SET_BYTES;
    }
    if (audience.own.size === 0 && !audience.groups?.size) {
      const { nodes } = this.#tree;
      this.#tree.delete(filter);
      bytes += SET_BYTES + (nodes - this.#tree.nodes) * NODE_BYTES;
    }
    this.#account.stateBytes -= bytes;
    return true;
  }

  /** A session with overlapping subscriptions appears once (3.3.4), and once more for each group that chooses it. */
  match(topic: string, publisher: S | undefined, rank: Rank<Subscriber<S>>): Subscriber<S>[] {
    const audiences = this.#tree.match(topic);
    let found: Subscriber<S>[] = [];
    for (const { own } of audiences) {
      for (const subscriber of own) if (!subscriber.noLocal || subscriber.session !== publisher) found.push(subscriber);
    }
    if (audiences.length > 1 && found.length > 1) found = merged(found);
    for (const { groups } of audiences) {
      if (!groups) continue;
      for (const members of groups.values()) {
        const member = members.choose(rank);
        if (member) found.push(member);
      }
    }
    return found;
  }

  member(share: string, rank: Rank<Subscriber<S>>): Subscriber<S> | undefined {
    return this.#group(share)?.choose(rank);
  }

  setConnected(session: S, isConnected: boolean): void {
    for (const member of session.subscriptions.values()) {
      if (member.share !== undefined) this.#group(member.share)?.setConnected(member, isConnected);
    }
  }

  #group(share: string): Group<Subscriber<S>> | undefined {
    return this.#tree.get(splitShared(share).filter)?.groups?.get(share);
  }

  #membersFor(filter: string, share: string | undefined): Set<Subscriber<S>> | Group<Subscriber<S>> {
    let audience = this.#tree.get(filter);
    if (!audience) {
      const { nodes } = this.#tree;
      audience = { own: new Set(), groups: undefined };
      this.#tree.set(filter, audience);
      this.#account.stateBytes += SET_BYTES + (this.#tree.nodes - nodes) * NODE_BYTES;
    }
    if (share === undefined) return audience.own;
    audience.groups ??= new Map();
    const members = audience.groups.get(share) ?? new Group();
    if (members.size === 0) this.#account.stateBytes += SET_BYTES;
    audience.groups.set(share, members);
    return members;
  }
}

function merged<S>(subscribers: readonly Subscriber<S>[]): Subscriber<S>[] {
  const bySession = new Map<S, Subscriber<S>>();
  for (const next of subscribers) {
    const first = bySession.get(next.session);
    bySession.set(next.session, first ? combined(first, next) : next);
  }
  return [...bySession.values()];
}

function combined<S>(a: Subscriber<S>, b: Subscriber<S>): Subscriber<S> {
  return {
    ...a,
    qos: a.qos > b.qos ? a.qos : b.qos,
    retainAsPublished: a.retainAsPublished || b.retainAsPublished,
    identifiers:
      a.identifiers && b.identifiers ? [...a.identifiers, ...b.identifiers] : (a.identifiers ?? b.identifiers),
  };
}
