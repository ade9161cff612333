// Who may write to the cluster. Every replica compiles and serves; one at a time writes status and Events. A writer asks
// mayWrite() before each request, because being leader is true only up to a moment on the clock.

export interface Leadership {
  readonly leading: boolean;
  /** Whether a write that begins now still falls within the time for which we hold the lease. */
  mayWrite(): boolean;
  /** Calls `listener` on each change. Returns an unsubscribe function. */
  onChange(listener: (leading: boolean) => void): () => void;
}

/** A single replica: nobody else writes. */
export const soleLeadership: Leadership = { leading: true, mayWrite: () => true, onChange: () => () => undefined };
