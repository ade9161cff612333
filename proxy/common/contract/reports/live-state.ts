// What a running proxy knows and the configuration does not: open circuit breakers, ejected servers, use of caches and
// limits. States are collected on demand, never per request, for `easegress status` and `easegress explain`.
//
//   filters, upstreams ─▶ data thread ─▶ main thread ─▶ operator ─▶ /debug/states
//        LiveState          UnitState     ReportedState   merged

import { z } from 'zod';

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
  /** From the first proxy in `hosts`. */
  reason: text,
  until: z.iso.datetime().nullable(),
  proxies: z.number().int().positive(),
  /** Host names of the first few of them. */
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
  return { ...a, proxies: a.proxies + b.proxies, hosts: [...a.hosts, ...b.hosts].slice(0, maxNamedProxies) };
}

/** At most `maxStates`, degraded ones first. */
export function mostUrgent<S extends LiveState>(states: Iterable<S>): S[] {
  const degraded: S[] = [];
  const others: S[] = [];
  for (const state of states) {
    if (state.degraded) degraded.push(state);
    else if (others.length < maxStates) others.push(state);
    if (degraded.length === maxStates) break;
  }
  return [...degraded, ...others].slice(0, maxStates);
}
