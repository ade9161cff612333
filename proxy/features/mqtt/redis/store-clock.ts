// Relates the steady clock of this proxy to the time of the shared store (lua/clock.ts), in which all stored times are.

import { steadyNow, wallClockLead } from '../store/steady-clock.ts';

export class StoreClock {
  /** How many milliseconds the store's time is ahead of the steady clock. Until the first reply, this is a guess. */
  lead = wallClockLead();
  #hasReply = false;

  /** The store's time as this proxy expects it. Undefined until the first reply. */
  get expected(): number | undefined {
    return this.#hasReply ? steadyNow() + this.lead : undefined;
  }

  /** The script has read `storeNow` at some moment since `sentAt`. `lead` only changes as far as that contradicts it. */
  observe(storeNow: number, sentAt: number): void {
    this.lead = Math.min(Math.max(this.lead, storeNow - steadyNow()), storeNow - sentAt);
    this.#hasReply = true;
  }
}
