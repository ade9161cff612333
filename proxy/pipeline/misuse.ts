// Per-thread metrics for filter faults that a request survives.

export const misuse = {
  /** handle() or a callback threw, or the promise from handle() rejected. */
  failures: 0,
};
