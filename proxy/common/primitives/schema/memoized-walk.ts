import type { z } from 'zod';

/** Caches what `walk` finds in a spec that never changes. The filters of thousands of Ingresses have the same few specs. */
export function memoizedWalk<T>(walk: (schema: z.ZodType, spec: object) => T): typeof walk {
  const results = new WeakMap<object, { readonly schema: z.ZodType; readonly result: T }>();
  return (schema, spec) => {
    const known = results.get(spec);
    if (known?.schema === schema) return known.result;
    const result = walk(schema, spec);
    results.set(spec, { schema, result });
    return result;
  };
}
