// The bounds and times of a sale.

export const roomLimits = {
  /** In Redis: those who wait, those who are admitted, and those who hold a place. Each has this bound. */
  customers: 5_000_000,
  /** The customers whom one data thread remembers. It asks Redis again about those that it has forgotten. */
  knownAdmitted: 100_000,
  knownWaiting: 150_000,
  /** Requests of one data thread that wait for Redis. */
  heldRequests: 10_000,
  /** A turn that nobody claims lapses after this time. */
  turnMs: 120_000,
  /** A sale that no proxy has asked about for this long is deleted from Redis. */
  keepMs: 30 * 86_400_000,
  /** Redis is away if a call takes longer. */
  replyMs: 2000,
  pollMs: 1000,
  /**
   * A new sale gives no place away for this long. If it is only new because Redis has lost its data, the proxies that
   * remember it report their count meanwhile, which takes them at most `replyMs` and `pollMs`.
   */
  graceMs: 3000,
} as const;
