/** The tags that a cache leaves on a request that it has served from its store. Verdicts on changes read them too. */
export const cacheTags = {
  hit: 'cache_hit',
  stale: 'cache_stale',
  /** Accompanies `stale` if the last call for a newer response has failed. */
  failing: 'cache_refresh_failed',
} as const;
