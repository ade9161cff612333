// Finds the version in which the API server serves a kind. CRDs of other projects may be older or newer than this program.

import { ApiError } from '../client/client.ts';

/** Requests each path in turn, until one does not return 404. */
export async function firstServed<T>(
  path: string,
  others: readonly string[],
  ask: (path: string) => Promise<T>,
): Promise<T> {
  try {
    return await ask(path);
  } catch (error) {
    const [next, ...rest] = others;
    if (next === undefined || !(error instanceof ApiError) || error.status !== 404) throw error;
    return firstServed(next, rest, ask);
  }
}
