// Follows the DNS answers for one name, to tell a name that has moved from a name that rotates. A rotating name has several
// servers, and each answer lists only some of them, so a server that is absent from an answer may still be in use.
//
// The first change to a completely different answer looks the same in both cases. It counts as a move if the new answer stays.

import { evictOldest } from '#proxy/common/primitives/collections.ts';

/** A name that does not rotate has moved once DNS has given the same new answer for this long. */
const settledMs = 20_000;
/** One address that returns within this time shows rotation. A single later return is more likely a failback. */
const quickReturnMs = 15 * 60_000;
/** Two returns within this time show rotation too. */
const slowReturnMs = 60 * 60_000;
/** With random answers, an address is sometimes absent for several times as long as before. */
const absenceMargin = 4;
const maxFormerAddresses = 256;

export class AddressHistory {
  /** The addresses that the latest answer lacks, each with the time at which the name left that address. */
  private readonly leftAt = new Map<string, number>();
  private lastLossAt = -Infinity;
  private lastReturnAt = -Infinity;
  private rotatesUntil = -Infinity;
  /** The longest absence of an address that rotation explains. */
  private maxAbsenceMs = quickReturnMs;

  noteAnswer(previous: readonly string[], current: readonly string[], now: number): void {
    const lost = previous.filter((address) => !current.includes(address));
    const gained = current.filter((address) => !previous.includes(address));
    const absences = gained.map((address) => now - (this.leftAt.get(address) ?? -Infinity));
    const absentMs = Math.min(...absences);
    const returnsAgain = absentMs < slowReturnMs && now - this.lastReturnAt < slowReturnMs;
    // Consul and Route 53 answer with a changing selection of a name's addresses.
    const isPartlyReplaced = lost.length > 0 && gained.length > 0 && gained.length < current.length;

    if (!this.rotates(now)) this.maxAbsenceMs = quickReturnMs;
    if (returnsAgain) this.maxAbsenceMs = Math.max(this.maxAbsenceMs, absenceMargin * absentMs);
    if (absentMs < quickReturnMs || returnsAgain || isPartlyReplaced) this.rotatesUntil = now + this.maxAbsenceMs;
    if (absentMs < slowReturnMs) this.lastReturnAt = now;
    if (lost.length > 0) this.lastLossAt = now;

    for (const address of gained) this.leftAt.delete(address);
    for (const address of lost) this.leftAt.set(address, now);
    evictOldest(this.leftAt, maxFormerAddresses);
  }

  hasLeft(address: string): boolean {
    return this.leftAt.has(address);
  }

  rotates(now: number): boolean {
    return now < this.rotatesUntil;
  }

  /** `answeredAt` is the time of the latest answer, so that an outage of DNS does not count as an absence. */
  hasMovedFrom(address: string, answeredAt: number): boolean {
    const leftAt = this.leftAt.get(address);
    if (leftAt === undefined) return false;
    if (answeredAt - leftAt >= this.maxAbsenceMs) return true;
    return !this.rotates(answeredAt) && answeredAt - this.lastLossAt >= settledMs;
  }
}
