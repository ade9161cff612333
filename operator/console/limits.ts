// The bounds of the console that docs/limits.md lists.

export const consoleLimits = {
  /** A browser opens up to six. */
  connections: 1_024,
  /** Connections that have not sent a valid token yet. */
  unverifiedConnections: 256,
  runningRequests: 256,
  waitingRequests: 512,
  /** CPU time of the operator for the views of one person. */
  personCpu: { burstMs: 2_000, share: 0.25, leastMs: 1 },
  waitingTokens: 256,
  bodyBytes: 64 * 1024,
  /** Of unused links, and of browsers that a link has signed in. */
  linkSecrets: 256,
  /** In the rules of one person, for one kind and namespace. */
  resourceNames: 256,
  /** Of live samples, for the viewers of the same namespaces together. */
  tenantFilters: 8,
  graphRoutes: 100,
  graphPools: 100,
  graphServersOfPool: 8,
} as const;
