// The API server's time, taken from the Date headers of its responses. Token and object timestamps use that clock;
// against a local clock that is hours off, every token would look expired. Durations use the monotonic clock instead.

export interface ServerClock {
  /** Milliseconds since 1970. Uses the local clock until a response shows a skew. */
  now(): number;
  /** How far the server's clock is ahead of ours; 0 if they agree within the tolerance. */
  readonly offsetMs: number;
  /** Records a response's Date header. */
  saw(date: string | undefined): void;
  onChange(listener: () => void): () => void;
}

/** Tolerance, because Date has whole seconds and responses take time. */
const momentMs = 2_500;

export function createServerClock(wallClock: () => number): ServerClock {
  const listeners = new Set<() => void>();
  let offsetMs = 0;
  return {
    now: () => wallClock() + offsetMs,
    get offsetMs() {
      return offsetMs;
    },
    saw(date) {
      const serverTime = Date.parse(date ?? '');
      if (Number.isNaN(serverTime)) return;
      const seen = serverTime + 500 - wallClock();
      const offset = Math.abs(seen) < momentMs ? 0 : seen;
      if (Math.abs(offset - offsetMs) < momentMs) return;
      offsetMs = offset;
      for (const listener of listeners) listener();
    },
    onChange(listener) {
      listeners.add(listener);
      return () => void listeners.delete(listener);
    },
  };
}
