// How both stores divide `maxSessionBytes`. Each use is admitted until the total reaches its share, so the uses with lower
// shares give way first, and cannot take the room of the others. Nothing is deleted to make room.

export const SHARES = {
  /** QoS 0 messages for a subscriber that is behind. */
  qos0: 0.5,
  /** The queue of an absent client, or of a subscriber that is behind. */
  backlog: 0.75,
  /** With `skipsAbsent`, the queue of a connected subscriber that is behind. */
  connectedBacklog: 0.8,
  /** A new persistent session and its subscriptions. */
  newcomer: 0.875,
  /** The upper end of the reserve for short queues (see shareOfAbsent). */
  shortQueue: 0.92,
  /** New subscriptions of a client that has returned to its persistent session. */
  returning: 0.94,
  /** A session that ends with its connection, and its subscriptions. */
  clean: 0.96,
  /** The messages of subscribers that keep up, and the connect of a client that has a session. */
  live: 1,
} as const;

/** A queue is short below this many messages, and below this part of the budget. */
export const SHORT_QUEUE = { messages: 10, part: 1 / 64 } as const;

/**
 * The share for a further message to an absent client. `bytes` includes that message. The shorter the queue, the deeper
 * it reaches into the reserve, so no number of longer queues can use up the room of a shorter one.
 */
export function shareOfAbsent(length: number, bytes: number, maxSessionBytes: number): number {
  const load = Math.min(1, Math.max(length / SHORT_QUEUE.messages, bytes / (maxSessionBytes * SHORT_QUEUE.part)));
  return SHARES.shortQueue - load * (SHARES.shortQueue - SHARES.backlog);
}
