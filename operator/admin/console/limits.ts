// The console's limits, as listed in docs/reference/limits.md.

export const consoleLimits = {
  /** A browser opens up to six. */
  connections: 1_024,
  /** Connections that have not sent a valid token yet. */
  unverifiedConnections: 256,
  runningRequests: 256,
  waitingRequests: 512,
  /** The operator's CPU time for one user's views. */
  personCpu: { burstMs: 2_000, share: 0.25, leastMs: 1 },
  waitingTokens: 256,
  bodyBytes: 64 * 1024,
  /** The limit on unused links, and on browsers signed in through a link. */
  linkSecrets: 256,
  /** The limit on names in one user's rules, per kind and namespace. */
  resourceNames: 256,
  /** The limit on live-sample filters, shared by all viewers of the same namespaces. */
  tenantFilters: 8,
  graphRoutes: 100,
  graphPools: 100,
  graphServersOfPool: 8,
  graphCalls: 60,
} as const;
