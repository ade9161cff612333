// Measures a thread's heap and the resources of each kind that keep its event loop alive. For leak tests.

/** Runs a garbage collection first if Node was started with --expose-gc. */
export function measure(): Record<string, number> {
  globalThis.gc?.();
  const values: Record<string, number> = { heapUsed: process.memoryUsage().heapUsed };
  for (const kind of process.getActiveResourcesInfo()) values[kind] = (values[kind] ?? 0) + 1;
  return values;
}
