// What a running proxy knows and the configuration does not: open circuit breakers, ejected servers, use of caches and
// limits. States are collected on demand, never per request, for `easegress status` and `easegress explain`.
//
//   filters, upstreams ─▶ data thread ─▶ main thread ─▶ operator ─▶ /debug/states
//        LiveState          UnitState     ReportedState   merged

import { z } from 'zod';
import { inTurns } from '#proxy/common/primitives/collections.ts';
import { truncated as shortened } from '#proxy/common/primitives/text/wording.ts';
import { namespaceOfUnit } from '../units/names.ts';
import { addFigures, reasonOf, type StateFigures, stateFigures } from './state-figures.ts';

/** Reads as "<subject> is <state>: <reason>". Normal states, such as a healthy server, are not reported. */
export interface LiveState {
  /** Machine-readable: `breaker`, `endpoint`, `cache`, `limit`. */
  readonly kind: string;
  /** For example `server 10.0.0.3:80`. */
  readonly subject: string;
  /** A word or two without numbers, such as `ejected`. Equal states of threads and proxies are merged. */
  readonly state: string;
  /** Requests are refused, diverted or served only in part, or they pass a protection unchecked. */
  readonly degraded: boolean;
  /** Must not contain secrets. */
  readonly reason: string;
  /** Set if `reason` has figures that only hold for this proxy. reasonWithFigures() makes both fields. */
  readonly figures?: StateFigures | undefined;
  /** How much longer the state lasts, if that is known. */
  readonly forMs?: number;
}

export interface HasStates {
  states?(): Iterable<LiveState>;
}

export interface UnitState extends LiveState {
  /** Empty for the proxy as a whole. */
  readonly unit: string;
}

/** The kind of the states that say what a proxy is short of. They have no unit, and are shown before all others. */
export const overloadKind = 'overload';

export const maxStates = 200;
export const maxStateText = 240;
const maxNamedProxies = 3;

const name = z.string().max(2048);
const text = z.string().max(maxStateText);

export const reportedState = z.object({
  unit: name,
  /** For example `Pipeline shop/web`. */
  object: name,
  /** Title of the pool, if the unit is an upstream. */
  pool: name,
  kind: text,
  subject: text,
  state: text,
  degraded: z.boolean(),
  /** If the proxies give different reasons, the text begins with the number of proxies that give this reason. */
  reason: text,
  /** Proxies of 0.11.0 send none. */
  figures: stateFigures.optional(),
  until: z.iso.datetime().nullable(),
  proxies: z.number().int().positive(),
  /** The names of the first few of them. Proxies of 0.11.0 send their host names. */
  hosts: z.array(name).max(maxNamedProxies),
});
export type ReportedState = z.infer<typeof reportedState>;

export const statesPage = z.object({
  proxies: z.number(),
  states: z.array(reportedState),
  /** The list has reached its size limit, so there may be more. */
  truncated: z.boolean(),
});
export type StatesPage = z.infer<typeof statesPage>;

export function joinStates(a: ReportedState, b: ReportedState): ReportedState {
  const proxies = a.proxies + b.proxies;
  const joined = { ...a, proxies, hosts: [...a.hosts, ...b.hosts].slice(0, maxNamedProxies) };
  // Of two different texts the first is kept, with the number of the proxies for which it holds.
  const firstText = a.reason === b.reason ? undefined : { parts: [a.reason], proxies: a.proxies };
  const figures = a.figures && b.figures ? addFigures(a.figures, b.figures) : (a.figures ?? b.figures ?? firstText);
  if (figures === undefined) return joined;
  const scope = figures.proxies < proxies ? `at ${figures.proxies} of these proxies, ` : '';
  return { ...joined, figures, reason: shortened(scope + reasonOf(figures.parts), maxStateText) };
}

/** At most `maxStates`, in the order of byUrgency(). */
export function mostUrgent<S extends UnitState>(states: Iterable<S>): S[] {
  return byUrgency([...states], (state) => state).slice(0, maxStates);
}

/**
 * The order in which states get room in a list: degraded ones first. Namespaces take turns, and so do the units of a
 * namespace, so that the failing servers of one large pool hide nobody else's state.
 */
export function byUrgency<T>(items: readonly T[], stateOf: (item: T) => Pick<UnitState, 'unit' | 'degraded'>): T[] {
  return [true, false].flatMap((degraded) => {
    const alike = items.filter((item) => stateOf(item).degraded === degraded);
    const byUnit = inTurns(alike, (item) => stateOf(item).unit);
    return inTurns(byUnit, (item) => namespaceOfUnit(stateOf(item).unit));
  });
}

/**
 * Whether degraded states may have been cut from the list. They get room first, so a list that mostly has harmless
 * states contains all degraded ones.
 */
export function lacksDegraded({ states, truncated }: StatesPage): boolean {
  return truncated && states.filter(({ degraded }) => degraded).length > states.length / 2;
}

/**
 * Returns a test for whether a unit may be degraded although the list has no degraded state for it. Namespaces and
 * their units take turns (byUrgency()). A unit can therefore only be missing if its namespace has about as many states
 * in the list as any other namespace, and those states mostly belong to different units.
 */
export function mayHideUnits(page: StatesPage): (unit: string) => boolean {
  if (!lacksDegraded(page)) return () => false;
  const units = page.states.filter(({ degraded }) => degraded).map(({ unit }) => unit);
  const byNamespace = Map.groupBy(units, namespaceOfUnit);
  const share = Math.max(...Array.from(byNamespace.values(), ({ length }) => length)) - 1;
  return (unit) => {
    const listed = byNamespace.get(namespaceOfUnit(unit)) ?? [];
    return !listed.includes(unit) && listed.length >= share && new Set(listed).size >= listed.length / 2;
  };
}
