// Translates `sessionPersistence` of a rule. Version 1.7 of the Gateway API moved `sessionName` and `cookieConfig` into
// `cookie` and `header`, and both forms are read. A setting that cannot work is left out with a warning.

import type { PersistenceContent } from '#proxy/common/contract/units/session-persistence.ts';
import type { Origin, PathContent } from '#proxy/common/contract/units/units.ts';
import { durationMs } from '#proxy/common/primitives/schema/duration.ts';
import { quoted } from '#proxy/common/primitives/text/wording.ts';
import { digest } from '#operator/compile/engine/emit.ts';
import { token } from '#operator/compile/upstreams/balancing.ts';
import type { GrpcRule, HttpRule } from '../../resources/routes.ts';

export type RuleSessions = Omit<PersistenceContent, 'backend'>;

type Rule = HttpRule | GrpcRule;

/** A session token in one of these headers would break the HTTP message, or be removed in transit. */
const reservedHeaders =
  /^(?:host|connection|keep-alive|te|trailer|upgrade|(?:set-)?cookie|content-.*|transfer-encoding)$/i;

/** Returns null if the rule has no `sessionPersistence`, and the reason as a string if its settings cannot work. */
export function sessionsOf(route: Origin, rule: Rule, index: number): RuleSessions | string | null {
  if (rule.sessionPersistence === undefined) return null;
  const { type = 'Cookie', sessionName, absoluteTimeout = '0s', header, cookieConfig } = rule.sessionPersistence;
  const cookie = { ...cookieConfig, ...rule.sessionPersistence.cookie };
  if (type !== 'Cookie' && type !== 'Header') return `the type ${quoted(type)} is unknown; use Cookie or Header`;
  // Each rule has sessions of its own, so the default names differ.
  const nameFor = (identity: unknown): string => `eg-session-${digest([route, identity]).slice(0, 10)}`;
  const stated = (type === 'Cookie' ? cookie.name : header?.name) ?? sessionName;
  const name = stated ?? nameFor(rule.name ?? index);
  // The first match identifies a rule without a name, because its position changes when a rule is inserted.
  const stable = (stated ?? rule.name) === undefined && { stableName: nameFor([rule.matches[0] ?? null]) };
  if (!token.test(name) || (type === 'Header' && reservedHeaders.test(name)))
    return `${quoted(name)} cannot be the name of the session; use a name such as \`shop-session\``;
  const timeout = durationMs(absoluteTimeout);
  if (type === 'Header') return { in: 'header', name: name.toLowerCase(), ...stable, timeout, attributes: '' };
  const { path = '/', lifetimeType } = cookie;
  if (!/^\/[ -:<-~]*$/.test(path))
    return `${quoted(path)} cannot be the path of a cookie; use an ASCII path without \`;\``;
  const maxAge = lifetimeType === 'Permanent' && timeout > 0 ? `; Max-Age=${Math.ceil(timeout / 1000)}` : '';
  return { in: 'cookie', name, ...stable, timeout, attributes: `${maxAge}; Path=${path}; HttpOnly` };
}

/**
 * Identifies a backend in session tokens. The ID stays the same when weights change, and when other backends are added
 * or removed.
 */
export function backendIdOf({ backendRefs }: Rule, position: number): string {
  const titles = backendRefs.map(({ namespace, name, port }) => `${namespace ?? ''}/${name}:${port}`);
  const earlier = titles.slice(0, position).filter((title) => title === titles[position]);
  return digest([titles[position], earlier.length]).slice(0, 8);
}

/**
 * The backends in the route's splits that cannot serve their sessions, because they have no Pods. The list covers all
 * rules, because rules may share a cookie and a pipeline.
 */
export function endedBackends(rules: readonly Rule[], isOut: (ref: Rule['backendRefs'][number]) => boolean): string[] {
  const splits = rules.filter((rule) => rule.sessionPersistence !== undefined && rule.backendRefs.length > 1);
  const ids = splits.flatMap((rule) =>
    rule.backendRefs.flatMap((ref, at) => (isOut(ref) ? backendIdOf(rule, at) : [])),
  );
  return [...new Set(ids)];
}

type Share = NonNullable<PathContent['share']>;

interface BackendPath {
  /** The position in `backendRefs`. */
  readonly index: number;
  readonly share?: Share | undefined;
}

/**
 * Adds paths for backends of weight 0 that keep their sessions. The path before each of them takes every request except
 * those of later sessions, so a proxy that does not know sessions sends these backends nothing.
 */
export function withDraining(weighted: readonly BackendPath[], draining: readonly number[]): BackendPath[] {
  const all: BackendPath[] = [...weighted, ...draining.map((index) => ({ index }))];
  return all.map((path, at) =>
    at === all.length - 1 ? path : { ...path, share: path.share ?? { weight: 1, rest: 0 } },
  );
}

/** One backend of a split. */
interface SplitBackend {
  readonly sessions: PersistenceContent | undefined;
  /** 0 if the backend cannot take a session, because it is invalid or has no Pods. */
  readonly liveWeight: number;
}

/**
 * Lets sessions take precedence over weights. `all` has the backends of the rule's paths, and `at` is the position of
 * this share's path.
 */
export function withSessions(share: Share, all: readonly SplitBackend[], at: number): Share {
  const first = all.find(({ sessions }) => sessions !== undefined)?.sessions;
  const [own, ...rest] = all.slice(at);
  if (first === undefined || own === undefined) return share;
  const { name, stableName, ended } = first;
  const later = rest.flatMap(({ sessions }) => sessions?.backend ?? []);
  const sessions = { in: first.in, name, ...(stableName && { stableName }), own: own.sessions?.backend ?? null, later };
  // If no backend could take a session, its requests fail wherever they go.
  if (ended === undefined || all.every(({ liveWeight }) => liveWeight === 0)) return { ...share, sessions };
  const remaining = rest.reduce((sum, { liveWeight }) => sum + liveWeight, own.liveWeight);
  return { ...share, sessions: { ...sessions, ended, chanceAgain: own.liveWeight / Math.max(1, remaining) } };
}
