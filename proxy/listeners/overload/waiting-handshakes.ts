// Counts the TLS handshakes that wait in a data thread's backlog (backlog.ts), by host. The first few of each host get a
// queue of their own, so the new connections of a quiet host pass the wave of another host's clients. In a wave for very
// many hosts, all handshakes are in that queue, and the newest can still begin first.

const fewHandshakes = 4;
/** So many clients that leave within this time show a storm. Single ones also leave on an ordinary day. */
const storm = { lostClients: 8, withinMs: 1000 } as const;

export class WaitingHandshakes {
  /** The number of waiting handshakes by host pattern. A host without waiting handshakes has no entry. */
  private readonly counts = new Map<string, number>();
  private total = 0;
  /** When the last few clients were found to have left, oldest first. */
  private readonly lostAt = Array.from({ length: storm.lostClients }, () => Number.NEGATIVE_INFINITY);

  /** Counts a waiting handshake. Returns true if at most `fewHandshakes` now wait for the host. */
  add(host: string): boolean {
    const count = (this.counts.get(host) ?? 0) + 1;
    this.counts.set(host, count);
    this.total++;
    return count <= fewHandshakes;
  }

  remove(host: string): void {
    const count = (this.counts.get(host) ?? 0) - 1;
    if (count > 0) this.counts.set(host, count);
    else this.counts.delete(host);
    this.total--;
  }

  noteLostClient(now: number): void {
    this.lostAt.shift();
    this.lostAt.push(now);
  }

  /** Clients that gave up while they waited in the kernel are discarded at once, so a storm may leave the queues short. */
  losesClients(now: number): boolean {
    return now - (this.lostAt[0] ?? now) < storm.withinMs;
  }

  isWave(now: number): boolean {
    return this.total >= fewHandshakes || this.losesClients(now);
  }
}
