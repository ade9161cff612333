// The leader's half of the topic `tokens` (proxy/common/contract/reports/token-use.ts), and the stored form of its totals.

import { randomUUID } from 'node:crypto';
import { z } from 'zod';
import {
  accountId,
  maxAccounts,
  noUse,
  reservationGraceMs,
  type TokenEntries,
  type TokenReport,
  type TokenResult,
  tokenSilenceMs,
  type TokenUse,
  tokenUse,
  useAt,
} from '#proxy/common/contract/reports/token-use.ts';
import { getOrInsert } from '#proxy/common/primitives/collections.ts';
import { tryJson } from '#proxy/common/primitives/mapping.ts';

/** Those that were heard last are remembered. */
const maxSenders = 2_000;

const storedShape = z.object({
  version: z.literal(1),
  accounts: z.record(accountId, tokenUse),
  counted: z.record(z.string(), z.number()),
});

const newSender = (counted = 0) => ({
  counted,
  saved: counted,
  heardAt: -Infinity,
  round: 0,
  last: {} as TokenEntries,
});

export class Ledger {
  readonly accounts = new Map<string, { use: TokenUse; reserved: number; changedIn: number }>();
  private readonly senders = new Map<string, ReturnType<typeof newSender>>();
  private readonly now: () => number;
  private term = randomUUID();
  private round = 1;

  /** `text` is that of a snapshot, or empty. `now`: Unix milliseconds. */
  constructor(text: string, now: () => number) {
    this.now = now;
    if (text === '') return;
    const stored = storedShape.safeParse(tryJson(text)).data;
    if (stored === undefined)
      throw new Error('it is damaged, or not of version 1; restore it, or delete it to count from zero');
    for (const [id, use] of Object.entries(stored.accounts)) this.accounts.set(id, { use, reserved: 0, changedIn: 1 });
    for (const [name, counted] of Object.entries(stored.counted)) this.senders.set(name, newSender(counted));
  }

  take({ sender: name, term, round, batches }: TokenReport): void {
    const sender = this.senders.get(name) ?? newSender();
    this.senders.delete(name);
    this.senders.set(name, sender);
    if (this.senders.size > maxSenders) this.senders.delete(this.senders.keys().next().value ?? '');
    sender.heardAt = this.now();
    sender.round = term === this.term ? round : 0;
    // It must first learn which of its earlier batches we lack.
    if (term !== this.term) return;
    for (const { number, entries } of batches) {
      if (number <= sender.counted) continue;
      this.release(sender);
      for (const [id, [use, reserved]] of Object.entries(entries)) this.add(id, use, reserved);
      sender.counted = number;
      sender.last = entries;
    }
  }

  result(): TokenResult {
    const time = this.now();
    const senders: TokenResult['senders'] = {};
    let since = this.round;
    for (const [name, sender] of this.senders) {
      if (time - sender.heardAt > reservationGraceMs) this.release(sender);
      if (time - sender.heardAt > tokenSilenceMs) continue;
      senders[name] = { counted: sender.counted, saved: sender.saved };
      since = Math.min(since, sender.round);
    }
    const totals: TokenEntries = {};
    for (const [id, { use, reserved, changedIn }] of this.accounts) if (changedIn > since) totals[id] = [use, reserved];
    return {
      term: this.term,
      round: this.round++,
      since,
      totals,
      time,
      senders,
      isFull: this.accounts.size >= maxAccounts,
    };
  }

  /** The totals of a removed consumer stay until room is short, so that a faulty edit resets nothing. */
  makeRoom(configured: ReadonlySet<string>): void {
    const { size } = this.accounts;
    if (size < 0.9 * maxAccounts) return;
    for (const [id, { use, reserved }] of this.accounts)
      if (reserved === 0 && (!configured.has(id) || useAt(this.now(), use)[1] === 0)) this.accounts.delete(id);
    // Proxies get the whole list again.
    if (this.accounts.size < size) this.term = randomUUID();
  }

  /** Null if everything is saved. Call `saved` once the text is stored. */
  snapshot(): { readonly text: string; readonly saved: () => void } | null {
    if ([...this.senders.values()].every(({ counted, saved }) => counted === saved)) return null;
    const accounts = Object.fromEntries(Array.from(this.accounts, ([id, { use }]) => [id, use]));
    const counted = new Map(Array.from(this.senders, ([name, sender]) => [name, sender.counted]));
    return {
      text: JSON.stringify({ version: 1, accounts, counted: Object.fromEntries(counted) }),
      saved: () => this.senders.forEach((sender, name) => void (sender.saved = counted.get(name) ?? 0)),
    };
  }

  private release(sender: { last: TokenEntries }): void {
    for (const [id, [, reserved]] of Object.entries(sender.last)) if (reserved > 0) this.add(id, noUse, -reserved);
    sender.last = {};
  }

  private add(id: string, use: TokenUse, reserved: number): void {
    if (this.accounts.size >= maxAccounts && !this.accounts.has(id)) return;
    const account = getOrInsert(this.accounts, id, () => ({ use: noUse, reserved: 0, changedIn: 0 }));
    account.use = useAt(this.now(), account.use, use);
    account.reserved = Math.max(0, account.reserved + reserved);
    account.changedIn = this.round;
  }
}
