// Backends trust the headers that filters fill from checked or looked-up data, such as `X-AUTH-USER`. A flow can jump over
// such a filter, and a lookup can find nothing. The client's own copies are therefore removed before the first filter of
// a route runs. Removing them in each pipeline would lose a user whom an earlier pipeline has verified.

import type { Authentication } from '#proxy/common/contract/authentication.ts';
import type { FilterLookup } from '#proxy/common/contract/logins/later-rules.ts';
import type { NodeContent } from '#proxy/common/contract/units/flow.ts';
import { seesRequest, type Stage } from '#proxy/common/contract/units/route-plan.ts';
import { normalName } from '#proxy/protocols/exchange/copies.ts';
import type { HeaderList } from '#proxy/protocols/exchange/headers.ts';
import { defaultNamespace } from './context.ts';

/** What the filters of one pipeline do with request headers. All names are in the form of normalName(). */
export interface UserHeaders {
  /** A filter sets these, and no earlier filter reads them as a key. */
  readonly set: readonly string[];
  /** A filter reads these as a key, and no earlier filter sets them. */
  readonly keys: readonly string[];
}

type Stages = readonly Stage<{ readonly userHeaders: UserHeaders }>[];

export const noUserHeaders: UserHeaders = { set: [], keys: [] };

/** A backend verifies the first two itself. The others describe the message, and no user. */
const alwaysKept = /^(?:authorization|cookie|host|connection|content-length|transfer-encoding|te|upgrade|expect)$/;

export function userHeadersOf(flow: readonly NodeContent[], filterOf: FilterLookup): UserHeaders {
  const factsOf = (name: string): Authentication[] => {
    const filter = filterOf(name);
    const facts = filter?.schema.authentication?.(filter.spec);
    if (facts === undefined) return [];
    return facts.bearer === undefined ? [facts] : [facts, ...factsOf(facts.bearer)];
  };
  // A branch starts with a copy of the client's request. Other namespaces have requests that the flow has built.
  const nodes = flow.flatMap(
    (node): readonly { readonly filter: string }[] =>
      node.parallel?.branches.flat() ?? (node.namespace === defaultNamespace ? [node] : []),
  );
  const [set, keys] = [new Set<string>(), new Set<string>()];
  for (const { keyHeaders = [], userHeaders = [] } of nodes.flatMap(({ filter }) => factsOf(filter))) {
    for (const name of keyHeaders.map(normalName)) if (!set.has(name)) keys.add(name);
    for (const name of userHeaders.map(normalName)) if (!keys.has(name) && !alwaysKept.test(name)) set.add(name);
  }
  return set.size + keys.size === 0 ? noUserHeaders : { set: [...set], keys: [...keys] };
}

/** The filters of a listener, which have run before the route was known. */
interface PassedFilters {
  readonly stages: Stages;
  /** The request before those filters changed it. */
  readonly sent: { readonly headers: HeaderList };
}

/** Removes the client's copies of the headers that the filters of `stages` set, in every spelling. */
export function removeUserHeaders(headers: HeaderList, stages: Stages, passed: PassedFilters | null): void {
  for (const stage of stages) {
    if (stage.pipeline === null || !seesRequest(stage)) continue;
    for (const normal of stage.pipeline.userHeaders.set) {
      for (let at = headers.length - 1; at >= 0; at--) {
        const name = headers.names[at];
        if (name?.length !== normal.length || normalName(name) !== normal) continue;
        const lower = name.toLowerCase();
        // The client has not sent this value, so a filter of the listener has set it.
        if (passed?.sent.headers.getAll(lower).includes(headers.values[at] ?? '') === false) continue;
        if (isKnownTo([...(passed?.stages ?? []), ...stages.slice(0, stages.indexOf(stage))], normal)) continue;
        // Filters delete a header by its usual spelling, so another spelling would stay among the withheld ones.
        if (lower === normal) headers.withhold(lower);
        else headers.delete(lower);
      }
    }
  }
}

/** The first pipeline that reads or sets a header decides whether the client's copy stays. */
function isKnownTo(earlier: Stages, normal: string): boolean {
  return earlier.some(({ pipeline }) => {
    const { keys, set } = pipeline?.userHeaders ?? noUserHeaders;
    return keys.includes(normal) || set.includes(normal);
  });
}
