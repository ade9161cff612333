// Turns the load-balancing fields of a pool into those of its upstream unit. A setting that cannot work is left out with a
// warning, so the pool keeps serving.

import type { KeyPart, OutliersContent, StickyContent } from '#proxy/common/contract/units/balancing.ts';
import type { UpstreamContent } from '#proxy/common/contract/units/units.ts';
import type { Pool } from '#proxy/filters/schemas.ts';
import { durationMs } from '#proxy/common/primitives/schema/duration.ts';
import { isOn } from '#proxy/common/primitives/schema/dependency.ts';
import { type AppliedPolicies, policiesBehind } from '../backend-policies/apply.ts';

/** `path` is relative to the pool. */
export type Warn = (path: string, message: string) => void;

type LoadBalance = Pool['loadBalance'];
type Balancing = Pick<
  UpstreamContent,
  'balancer' | 'selection' | 'sticky' | 'sessionHeader' | 'slowStart' | 'outliers'
>;

/** RFC 9110 5.6.2: names of headers, cookies and methods. */
export const token = /^[\w!#$%&'*+.^`|~-]+$/;

const urlSources: ReadonlySet<KeyPart['source']> = new Set(['host', 'path', 'query', 'uri']);

/** `hashesAsSent`: a hash reads the URL of the client's request instead of that of the outgoing request. */
export function balancingOf(pool: Pool, warn: Warn, hashesAsSent = false): Balancing {
  // Registries give their instances weights. While these are equal, the weighted policy is plain round robin.
  const { policy = hasRegistry(pool) ? 'weightedRoundRobin' : 'roundRobin', stickySession, hashKey } = pool.loadBalance;
  const selection = selectionOf({ ...pool.loadBalance, policy });
  const readsUrl = selection?.key.some(({ source }) => urlSources.has(source)) === true;
  const isMcp = stickySession?.mode === 'McpSession';
  const sticky = stickySession === undefined || isMcp ? null : stickyOf(stickySession, warn);
  const slowStart = slowStartOf(pool.loadBalance, warn);
  const outliers = outliersOf(pool);
  if (hashKey !== undefined && policy !== 'consistentHash') {
    warn('loadBalance.hashKey', `policy \`${policy}\` does not use \`hashKey\`; set \`policy: consistentHash\``);
  }
  if (outliers !== null && hasOneAddress(pool)) {
    warn(
      'outlierDetection',
      'the only server of a pool is never ejected; add a server, or use a `CircuitBreaker` policy',
    );
  }
  if (pool.serviceScheme !== undefined && !hasEndpoints(pool)) {
    warn('serviceScheme', 'the pool has no `service`; put the scheme in the URLs of `servers`');
  }
  return {
    balancer: basicPolicy(policy),
    ...(selection === null ? {} : { selection: { ...selection, ...(hashesAsSent && readsUrl && { asSent: true }) } }),
    ...(sticky === null ? {} : { sticky }),
    ...(isMcp ? { sessionHeader: 'mcp-session-id' } : {}),
    ...(slowStart === 0 ? {} : { slowStart }),
    ...(outliers === null ? {} : { outliers }),
  };
}

/** Finds the hash keys for which neither the pool nor any of its BackendPolicies selects a `policy`. */
export function* hashKeysWithoutPolicy(
  { loadBalance }: Pool,
  applied: AppliedPolicies | null,
): Generator<Parameters<Warn>> {
  // A class or Gateway may name a key for only those of its routes that choose to hash.
  if (loadBalance.policy !== undefined || applied?.general.has('loadBalance') === true) return;
  for (const [field, policy] of [
    ['headerHashKey', 'headerHash'],
    ['hashKey', 'consistentHash'],
  ] as const) {
    const path = `loadBalance.${field}`;
    const [owner] = applied === null ? [] : policiesBehind(applied, path);
    // balancingOf() reports a `hashKey` that the pool itself sets.
    if (!isOn(loadBalance[field]) || (field === 'hashKey' && owner === undefined)) continue;
    const key = owner === undefined ? `\`${field}\`` : `\`${field}\` of ${owner}`;
    yield [path, `${key} has no effect with the default policy \`roundRobin\`; set the policy \`${policy}\``];
  }
}

/** Whether a BackendPolicy gives the pool its hash key. Such a key means the same behind every route and Pipeline. */
export function inheritsHashKey(applied: AppliedPolicies | null): boolean {
  const paths = ['loadBalance.hashKey', 'loadBalance.headerHashKey'];
  return applied !== null && paths.some((path) => policiesBehind(applied, path).length > 0);
}

function hasEndpoints(pool: Pool): boolean {
  return pool.service !== undefined || hasRegistry(pool);
}

function hasRegistry({ serviceRegistry = '', registries = [] }: Pool): boolean {
  return serviceRegistry !== '' || registries.length > 0;
}

/** Only known for a URL with an IP address. */
function hasOneAddress(pool: Pool): boolean {
  const { servers } = pool;
  return !hasEndpoints(pool) && servers.length === 1 && /^\w+:\/\/(?:\[|[\d.]+(?:[:/]|$))/.test(servers[0]?.url ?? '');
}

/** The closest policy that proxies without `selection` support. */
function basicPolicy(policy: LoadBalance['policy']): UpstreamContent['balancer'] {
  if (policy === 'weightedRandom' || policy === 'weightedRoundRobin') return 'weightedRandom';
  return policy === 'random' ? policy : 'roundRobin';
}

function selectionOf(balance: LoadBalance): NonNullable<Balancing['selection']> | null {
  const { policy = 'roundRobin', headerHashKey = '', hashKey = [], hashVariable } = balance;
  const modulo = (part: KeyPart) => ({ policy: 'moduloHash' as const, key: [part] });
  switch (policy) {
    case 'roundRobin':
    case 'random':
    case 'weightedRandom':
      return null;
    case 'weightedRoundRobin':
    case 'leastRequest':
      return { policy, key: [] };
    case 'ipHash':
      return modulo(keyPart('clientAddress'));
    case 'headerHash':
      return modulo(keyPart('header', headerHashKey));
    case 'cookieHash':
      return modulo(keyPart('header', 'cookie'));
    case 'consistentHash': {
      const key = hashKey.map(({ source, name }) => keyPart(source, name));
      if (key.length === 0 && headerHashKey !== '') key.push(keyPart('header', headerHashKey));
      if (hashVariable !== undefined) return { policy, key, variable: hashVariable.toLowerCase() };
      return { policy, key: key.length > 0 ? key : [keyPart('clientAddress')] };
    }
  }
}

function keyPart(source: KeyPart['source'], name = ''): KeyPart {
  if (source !== 'header') return { source, name };
  const lower = name.toLowerCase();
  return lower === 'host' ? { source: 'host', name: '' } : { source, name: lower };
}

function stickyOf(session: NonNullable<LoadBalance['stickySession']>, warn: Warn): StickyContent | null {
  const { mode, appCookieName = '', lbCookieDomain: domain, lbCookieSameSite: sameSite } = session;
  const ignore = (field: string, problem: string, remedy: string): null => {
    warn(`loadBalance.stickySession.${field}`, `${problem}, so sessions are not sticky; ${remedy}`);
    return null;
  };
  const hashes = mode === 'CookieConsistentHash';
  const cookie = hashes ? appCookieName : session.lbCookieName || 'EG_SESSION';
  if (mode !== 'DurationBased' && appCookieName === '') {
    return ignore('appCookieName', `mode \`${mode}\` has no \`appCookieName\``, 'name the cookie of the application');
  }
  if (!hashes && !token.test(cookie)) {
    return ignore('lbCookieName', `${JSON.stringify(cookie)} is not a cookie name`, 'use letters, digits, `-` and `_`');
  }
  if (mode === 'ApplicationBased' && cookie === appCookieName) {
    return ignore('lbCookieName', `\`${cookie}\` would overwrite the cookie of the application`, 'use another name');
  }
  const attributes = [`; Path=${session.lbCookiePath ?? '/'}`];
  if (domain !== undefined) attributes.push(`; Domain=${domain}`);
  if (sameSite !== undefined) attributes.push(`; SameSite=${sameSite}`);
  if (session.lbCookieHttpOnly !== false) attributes.push('; HttpOnly');
  // Browsers drop these cookies unless they are secure.
  const secure = session.lbCookieSecure ?? (sameSite === 'None' || /^__(host|secure)-/i.test(cookie) ? true : null);
  return {
    holds: hashes ? 'application' : session.rebalance === true ? 'key' : 'server',
    cookie,
    startsWith: mode === 'ApplicationBased' ? appCookieName : '',
    lifetime: durationMs(session.lbCookieExpire),
    attributes: attributes.join(''),
    ...(secure === null ? {} : { secure }),
    refresh: session.lbCookieRefresh ?? true,
    changeOnFailure: session.changeOnFailure ?? true,
  };
}

function slowStartOf({ policy = 'roundRobin', slowStart }: LoadBalance, warn: Warn): number {
  const ms = slowStart === undefined ? 0 : durationMs(slowStart);
  if (ms === 0 || !policy.endsWith('Hash')) return ms;
  warn(
    'loadBalance.slowStart',
    `policy \`${policy}\` always sends a key to the same server; remove \`slowStart\`, or use a policy that does not hash`,
  );
  return 0;
}

function outliersOf({ outlierDetection: detection, failureCodes }: Pool): OutliersContent | null {
  if (detection === undefined) return null;
  const baseMs = durationMs(detection.ejectionTime);
  return {
    failures: detection.consecutiveFailures,
    baseMs,
    maxMs: Math.max(baseMs, durationMs(detection.maxEjectionTime)),
    maxPercent: detection.maxEjectionPercent,
    codes: failureCodes,
  };
}
