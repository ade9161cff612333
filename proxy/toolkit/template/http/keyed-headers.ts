// Finds the headers that a template has filled from the response of another call, such as the user of a session. Caches
// add those headers to their keys. Other headers stay out, so that a timestamp does not ruin a cache.

import { sameValue } from '#proxy/common/primitives/same-value.ts';
import { Fault } from '../errors.ts';
import type { Output } from '../template.ts';

/** The values that an output gives to each header, by its name in lower case. */
export type PrintedHeaders = ReadonlyMap<string, unknown>;

/** The headers that differ if the parts that depend on a response are left out of the output. `read` may throw Fault. */
export function keyedHeaders(output: Output, read: (output: Output) => PrintedHeaders): string[] {
  const { withoutResponses } = output;
  if (withoutResponses === undefined) return [];
  const printed = read(output);
  let others: PrintedHeaders = new Map();
  try {
    others = read(withoutResponses);
  } catch (error) {
    // The rest of the output is not valid by itself, so every header may depend on a response.
    if (!(error instanceof Fault)) throw error;
  }
  return [...new Set([...printed.keys(), ...others.keys()])].filter(
    (name) => !sameValue(printed.get(name), others.get(name)),
  );
}
