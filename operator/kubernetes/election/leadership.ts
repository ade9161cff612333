// Which replica may write to the cluster. Every replica compiles and serves, but only one at a time writes status and
// Events. A writer calls mayWrite() before each request, because leadership only lasts until a deadline.

export interface Leadership {
  readonly leading: boolean;
  /** Whether a write that begins now still falls within the time for which we hold the lease. */
  mayWrite(): boolean;
  /** Calls `listener` on each change. Returns an unsubscribe function. */
  onChange(listener: (leading: boolean) => void): () => void;
}

/** For a single replica, which is the only writer. */
export const soleLeadership: Leadership = { leading: true, mayWrite: () => true, onChange: () => () => undefined };
