// Counts the TLS handshakes that wait in a data thread's backlog (backlog.ts), by host. The first few of each host get a
// queue of their own, so the new connections of a quiet host pass the wave of another host's clients. In a wave for very
// many hosts, all handshakes are in that queue, and the newest can still begin first.

const fewHandshakes = 4;
/** For how long a client that has left counts as the sign of a storm. */
const lostClientMs = 1000;

export class WaitingHandshakes {
  /** By host pattern, without the hosts that have none. */
  private readonly counts = new Map<string, number>();
  private total = 0;
  private lostClientAt = Number.NEGATIVE_INFINITY;

  /** Returns whether the handshake is one of the first few of its host. */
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
    this.lostClientAt = now;
  }

  /** Clients that gave up while they waited in the kernel are discarded at once, so a storm may leave the queues short. */
  hasLostClient(now: number): boolean {
    return now - this.lostClientAt < lostClientMs;
  }

  isWave(now: number): boolean {
    return this.total >= fewHandshakes || this.hasLostClient(now);
  }
}
