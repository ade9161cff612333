// The memory that cached verdicts take in each data thread. The main thread imports this file for its estimate of the
// proxy's memory, so the file must not import the filter.

/** Separate, so that a flood of wrong credentials cannot evict sessions. */
export const verdictBytes = { admissions: 16 * 1024 * 1024, refusals: 2 * 1024 * 1024 };

/** Every filter that caches verdicts leases one shared counter with this key, which shows that the caches are in use. */
export const verdictCacheKey = 'verdict cache';
