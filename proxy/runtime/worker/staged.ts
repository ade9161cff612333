// A new build next to the running one. Exactly one of the two methods is called.

export interface Staged {
  /** Replaces the running build. Must not throw. */
  commit(): void;
  /** Releases the resources of a build that never ran. */
  discard(): void;
}
