// The snippets of a route after they have been read, and the variables in which the generated steps keep their state.

import type { Condition, FieldsOf, PoolFields } from '#proxy/filters/schemas.ts';
import type { Action, FilterFields, Step } from '../annotations/origins.ts';

export interface Location {
  readonly id: string;
  readonly modifier: '=' | '^~' | '' | '~';
  readonly path: string;
  readonly when: readonly Condition[];
  readonly script: readonly Step[];
  readonly nested: readonly Location[];
}

/** A block's settings for the call to its backend. */
export interface Upstream {
  readonly beforeProxy: FilterFields[];
  readonly proxy: FieldsOf<'Proxy'>;
  readonly pool: PoolFields;
}

export interface Backend extends Upstream {
  readonly name: `pass-${number}`;
  /** The annotation and line that name it. */
  readonly key: string;
  readonly line: number;
  /** `upstream` is `namespace-service-port`, as in ingress-nginx. */
  readonly target:
    | { readonly upstream: string }
    | { readonly scheme: 'http' | 'https'; readonly host: string; readonly port: number };
}

/** In the order of nginx's phases. */
export interface Snippets {
  readonly response: readonly Step[];
  readonly server: readonly Step[];
  /** It may answer requests that no path of the host matches. */
  readonly servesHost: boolean;
  /** Locations of another Ingress's server snippet. They can only refuse. */
  readonly guards: readonly Location[];
  readonly locations: readonly Location[];
  readonly main: Pick<Location, 'script' | 'nested'>;
  /** Rewrites of the server, and of locations, after which nginx searches the location again. */
  readonly serverReroutes: boolean;
  readonly reroutes: boolean;
  readonly access: readonly Step[];
  readonly request: readonly Step[];
  readonly upstreamResponse: readonly Step[];
  readonly backends: readonly Backend[];
}

export const mainId = 'path';

/**
 * `location`: the location that handles the request. `block`: the location or `if` whose settings apply. `if`: the last
 * `if` that matched. `moved`: the path was rewritten. `again`: the location search must be repeated. The rest are
 * temporary.
 */
type State = 'location' | 'block' | 'if' | 'moved' | 'again' | 'backend' | 'found' | 'hops' | 'port' | 'skip-auth';

export function state(name: State): string {
  return `\${snippet-${name}}`;
}

export function assign(name: State, value: string): Action {
  return { set: { name: `snippet-${name}`, value } };
}

export function holds(name: State, value: string): Condition {
  return { value: state(name), equals: value };
}

/** The request comes from a rewrite in the `same` Ingress, in an `other` one, or (if empty) straight from the client. */
export function reroutedFrom(origin: 'same' | 'other' | ''): Condition {
  return { value: '$easegress_rerouted', equals: origin };
}

export function guarded(conditions: readonly Condition[], steps: readonly Step[]): Step[] {
  return steps.map((step) =>
    conditions.length === 0 ? step : { ...step, when: [...conditions, ...(step.when ?? [])] },
  );
}

export function refusal(status: number, reason: string): Action {
  return { respond: { status, reason } };
}

export function reroutes(snippets: Snippets | null): boolean {
  return snippets !== null && (snippets.reroutes || snippets.serverReroutes);
}

/** No request reaches the backend of the path. */
export function alwaysResponds(snippets: Snippets | null): boolean {
  const steps = snippets === null ? [] : [...snippets.server, ...snippets.main.script];
  const end = steps.find((step) =>
    step.do.some(({ respond, result }) => result !== undefined || (respond !== undefined && step.when === undefined)),
  );
  return end?.do.every(({ result }) => result === undefined) ?? false;
}
