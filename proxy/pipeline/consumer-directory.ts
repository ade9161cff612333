// The consumers and plans that a filter can look up. A directory changes in place, one unit at a time.

import { hash } from 'node:crypto';
import { budgetIdOf, type Measure } from '#proxy/common/contract/reports/budgets.ts';
import type { ConsumerContent, ConsumersContent, PlanContent } from '#proxy/common/contract/units/consumers-unit.ts';
import { type BudgetKey, budgetKey } from '#proxy/limits/usage/budget-table.ts';
import { requestSlot } from './slot.ts';

/** Set once a filter has identified the consumer, and has admitted and counted the request. */
export const consumerSlot = requestSlot<Consumer | null>(null);

export class Consumer {
  readonly content: ConsumerContent;
  readonly directory: ConsumerDirectory;
  /** Its ID in the table of rate limits, and the period for which that was computed. */
  rateId = 0;
  ratePeriodMs = 0;
  private readonly budgetKeys: Partial<Record<Measure, BudgetKey>> = {};

  constructor(content: ConsumerContent, directory: ConsumerDirectory) {
    this.content = content;
    this.directory = directory;
  }

  budgetKey(measure: Measure): BudgetKey {
    return (this.budgetKeys[measure] ??= budgetKey(budgetIdOf(this.directory.owner, this.content.name, measure)));
  }
}

/** What an API key, or an identity that a login has verified, stands for. */
export interface Credential {
  readonly consumer: Consumer;
  /** Unix milliseconds. */
  readonly expires: number | undefined;
}

type Part = Pick<ConsumersContent, 'consumers' | 'plans'>;

const maxRecentLength = 256;

export class ConsumerDirectory {
  /** The namespace, or `namespace/name` of the AIGatewayController that lists the consumers. */
  readonly owner: string;
  readonly plans = new Map<string, PlanContent>();
  readonly byIdentity = new Index();
  /** Key: the SHA-256 digest of an API key. */
  private readonly byKey = new Index();
  /** Caches the valid keys in use, because hashing a key would be a third of the cost of admitting a request. */
  private readonly recent = new Map<string, Credential>();

  constructor(owner: string) {
    this.owner = owner;
  }

  /** `key` has one character for each byte, like a header. */
  findKey(key: string): Credential | undefined {
    const recent = this.recent.get(key);
    if (recent !== undefined) return recent;
    const found = this.byKey.get(hash('sha256', key));
    // A copy, because a part of a request's head would keep all of it in memory.
    if (found !== undefined && key.length <= maxRecentLength) this.recent.set(Buffer.from(key).toString(), found);
    return found;
  }

  add({ consumers, plans }: Part): void {
    this.recent.clear();
    for (const plan of plans) this.plans.set(plan.name, plan);
    for (const content of consumers) {
      const consumer = new Consumer(content, this);
      for (const { digest, expires } of content.keys) this.byKey.add(digest, { consumer, expires });
      for (const identity of content.identities) this.byIdentity.add(identity, { consumer, expires: undefined });
    }
  }

  /** Takes the same object that was added. */
  remove({ consumers, plans }: Part): void {
    this.recent.clear();
    for (const { name } of plans) this.plans.delete(name);
    for (const content of consumers) {
      for (const { digest } of content.keys) this.byKey.remove(digest, content);
      for (const identity of content.identities) this.byIdentity.remove(identity, content);
    }
  }
}

export function byRank({ consumer: a }: Credential, { consumer: b }: Credential): number {
  return a.content.rank < b.content.rank ? -1 : Number(a !== b);
}

/**
 * Finds the consumer with a key digest or an identity. If several have the same, the lowest rank wins. That is rare, but
 * even thousands of them must not make a change slow.
 */
class Index {
  private readonly first = new Map<string, Credential>();
  /** The digests or identities that several consumers have. Their entry in `first` is computed on demand. */
  private readonly shared = new Map<string, Map<ConsumerContent, Credential>>();

  get(text: string): Credential | undefined {
    const known = this.first.get(text);
    if (known !== undefined) return known;
    const [found] = [...(this.shared.get(text)?.values() ?? [])].toSorted(byRank);
    if (found !== undefined) this.first.set(text, found);
    return found;
  }

  add(text: string, credential: Credential): void {
    const other = this.first.get(text);
    const all = this.shared.get(text) ?? (other && new Map([[other.consumer.content, other]]));
    if (all === undefined) return void this.first.set(text, credential);
    const { content } = credential.consumer;
    // A key can be listed by itself with an end date, and also be part of a whole Secret.
    if ((credential.expires ?? Infinity) <= (all.get(content)?.expires ?? Infinity)) all.set(content, credential);
    this.shared.set(text, all);
    this.first.delete(text);
  }

  remove(text: string, content: ConsumerContent): void {
    const all = this.shared.get(text);
    all?.delete(content);
    if (all?.size === 0) this.shared.delete(text);
    this.first.delete(text);
  }
}
