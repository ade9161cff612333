// Kept apart from the schema, so that a proxy's main thread can ask without loading the filter.

/** Whether a Proxy with this spec compresses, mirrors or caches, and so counts events. The spec has not been validated. */
export function proxyCounts(spec: Readonly<Record<string, unknown>>): boolean {
  const pools: unknown[] = [spec['pools']].flat();
  return (
    spec['mirrorPool'] !== undefined ||
    'compression' in spec ||
    pools.some((pool) => typeof pool === 'object' && pool !== null && ('compression' in pool || 'memoryCache' in pool))
  );
}
