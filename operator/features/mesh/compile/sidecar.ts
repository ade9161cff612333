// The units that only the sidecars of one service get. All of its instances share them (proxy/common/contract/sidecar.ts).
//
//   outgoing listener ◀── owner ──▶ the rule of each service that it may call (rules.ts) ──▶ target.ts
//   incoming listener ◀── owner ──▶ a rule with its callers (security.ts) ──▶ rate limit, application

import {
  applicationHost,
  sidecarAudience,
  sidecarListener,
  sidecarPorts,
  type SidecarSide,
} from '#proxy/common/contract/sidecar.ts';
import { emit, type Output, sameOutput } from '#operator/compile/engine/emit.ts';
import { type CellKind, type Reader, levels } from '#operator/compile/engine/graph.ts';
import type { CompiledUnit } from '#operator/compile/result.ts';
import { ownerContent } from '#operator/compile/routes/owner-content.ts';
import { meshService, type ServiceClaim } from './claims.ts';
import { calledBy, directoryCell } from './directory.ts';
import { answer, compileFilters, type MeshFilter } from './pipeline.ts';
import { meshRuleCell } from './rules.ts';
import { incomingPaths, incomingTls } from './security.ts';
import type { ListenerContent } from '#proxy/common/contract/units/units.ts';
import { forbiddenPart, meshUnit, unitName } from '#proxy/common/contract/units/names.ts';

/** Key: `namespace/service`. */
export const sidecarCell: CellKind<Output> = {
  name: 'mesh-sidecar',
  level: levels.sidecars,
  same: sameOutput,
  compute(key, read) {
    const [namespace = '', name = ''] = key.split('/');
    const claim = meshService(read, namespace, name);
    const entry = read.get(directoryCell, namespace).get(name);
    if (claim === null || entry === undefined) return { units: [], diagnostics: [] };
    const rules = calledBy(read, entry, claim.service.calls).map((called) => {
      const rule = `${called.namespace}/${called.name}/${called.namespace === namespace ? 'local' : 'remote'}`;
      read.hold(meshRuleCell, rule);
      return meshUnit('rule', rule);
    });
    return { units: [...portUnits(claim, 'outgoing', rules), ...incomingUnits(read, key, claim)], diagnostics: [] };
  },
};

/** Longer than clients keep idle connections, so that they close first. */
export const keepAliveMs = 600_000;

/**
 * The default limits of a listener are meant for a public port. Between applications they would break traffic that
 * works without a sidecar, such as long query strings, idle spare connections, slow uploads, and clients that pause
 * reading.
 */
export const listenerLimits = {
  headerFields: 1000,
  headerTimeout: keepAliveMs,
  minBodyRate: 0,
  bodyTimeout: 3_600_000,
  writeTimeout: 3_600_000,
};

export function listenerContent(audience: string, side: SidecarSide): ListenerContent {
  return {
    audience,
    address: side === 'outgoing' ? '127.0.0.1' : '',
    port: sidecarPorts[side],
    placement: 'all',
    protocol: 'http',
    keepAlive: true,
    keepAliveTimeout: keepAliveMs,
    maxConnections: 65_536,
    limits: listenerLimits,
  };
}

function portUnits(claim: ServiceClaim, side: SidecarSide, rules: string[]): CompiledUnit[] {
  const { source } = claim;
  const service = { namespace: source.origin.namespace, name: claim.service.name };
  const audience = sidecarAudience(service);
  const listener = sidecarListener(service, side);
  const port = { ...listenerContent(audience, side), ...(side === 'incoming' ? incomingTls(claim) : {}) };
  const owner = ownerContent(listener, { rank: 0, createdAt: '', key: audience }, rules);
  return [
    emit('listener', listener, port, [source]),
    emit('owner', unitName('owner', audience, side), { ...owner, semantics: 'ordered' }, [source]),
  ];
}

function incomingUnits(read: Reader, key: string, claim: ServiceClaim): CompiledUnit[] {
  const { service, source } = claim;
  const units: CompiledUnit[] = [];
  const pipeline = (part: string, filters: readonly MeshFilter[]): string | null => {
    const made = compileFilters(read, filters, { key: `${key}/${part}`, title: `${key}#${part}`, source });
    units.push(...made.units);
    return made.name;
  };
  const limits = service.resilience?.rateLimiter;
  const pool = { servers: [{ url: `http://${applicationHost}`, keepHost: true }], protocol: service.protocol };
  const application = pipeline('incoming', [
    ...(limits === undefined ? [] : [{ name: 'rateLimiter', kind: 'RateLimiter', fields: limits } as const]),
    { name: 'proxy', kind: 'Proxy', fields: { pools: [pool], serverMaxBodySize: -1 } },
  ]);
  const forbidden = (): string | null =>
    pipeline(`incoming/${forbiddenPart}`, [
      answer(403, `Service ${key} does not allow this caller to use this method and path.`),
    ]);
  const paths = incomingPaths(read, claim, { application, forbidden });
  const rule = meshUnit('rule', key, 'incoming');
  return [
    ...portUnits(claim, 'incoming', [rule]),
    emit('rule', rule, { hosts: [], ipFilter: null, paths }, [source]),
    ...units,
  ];
}
