// The nodes of the traffic graph. A node has the same id as its stats: the name of a unit, or `UNIT#PART`.

import type { TrafficStats } from '#operator/admin/traffic/stats.ts';
import { clientsLeave } from '#operator/admin/traffic/symptoms.ts';
import type { GraphNode, Traffic, WindowName } from '../api.ts';
import { maySee, objectOf, type Route } from './catalogue.ts';
import type { ViewContext } from './view-context.ts';
import { pipelineLabel, poolLabel } from '#operator/admin/traffic/labels.ts';

export type PlainNode = Omit<GraphNode, 'traffic'>;

export const windows = { '1m': 'm1', '5m': 'm5', '15m': 'm15' } as const;

/** The node with this ID, or the route with this name. Null if there is no such node, or the viewer may not see it. */
export function nodeOf(context: ViewContext, id: string): PlainNode | null {
  const { catalogue, rights } = context;
  // The name of a pool can contain `#`, but a part cannot.
  const unit = catalogue.unit(id) ?? catalogue.unit(id.slice(0, Math.max(0, id.lastIndexOf('#'))));
  if (unit === undefined) {
    const named = catalogue.routes.find(({ row }) => row.name === id);
    return named !== undefined && maySee(rights, named.rule) ? routeNode(named) : null;
  }
  const part = id.slice(unit.name.length + 1);
  // A listener belongs to all objects on its port.
  if (unit.kind === 'listener' && part === '') {
    return { id, kind: 'listener', label: catalogue.listenerLabel(id), object: null };
  }
  if (!maySee(rights, unit)) return null;
  const object = objectOf(unit);
  if (unit.kind === 'rule') {
    const route = catalogue.routes.find(({ row }) => row.id === id);
    return route === undefined ? null : routeNode(route);
  }
  if (unit.kind === 'pipeline' && part === '') return { id, kind: 'pipeline', label: pipelineLabel(unit), object };
  if (unit.kind !== 'upstream') return null;
  if (part === '') return { id, kind: 'pool', label: poolLabel(catalogue, unit), object };
  const endpoints = catalogue.unit(unit.content.endpoints);
  return endpoints === undefined || maySee(rights, endpoints) ? { id, kind: 'endpoint', label: part, object } : null;
}

export function routeNode({ row: { id, name, hosts, path, methods, conditions, object } }: Route): PlainNode {
  const host = hosts.length > 1 ? `${hosts[0]} (+${hosts.length - 1})` : (hosts[0] ?? '');
  const place = path.startsWith('/') ? `${host}${path}` : `${host} ${path}`.trim();
  return {
    id,
    name,
    kind: 'route',
    label: `${methods.join(',')} ${place} ${conditions.map((text) => `[${text}]`).join(' ')}`.trim(),
    object,
  };
}

export function trafficOf(
  stats: (Pick<TrafficStats, 'rates' | 'latency'> & Partial<Pick<TrafficStats, 'codes'>>) | null | undefined,
  window: WindowName,
): Traffic | null {
  const rate = stats?.rates[windows[window]];
  if (rate === undefined || rate.requests === 0) return null;
  const { p50 = null, p99 = null } = stats?.latency ?? {};
  const codes = stats?.codes ?? {};
  // Pools and servers count a call without a response under the code 0, and never under 499.
  const lacksResponses =
    '0' in codes && rate.errors > rate.failures && !Object.keys(codes).some((code) => code.startsWith('4'));
  const isUnanswered = lacksResponses || clientsLeave({ codes });
  return {
    rate: rate.requests,
    errorRate: rate.errors,
    failureRate: rate.failures,
    p50,
    p99,
    ...(isUnanswered && { isUnanswered }),
  };
}

export function visibleRoutes({ catalogue, rights }: ViewContext): Route[] {
  return catalogue.routes.filter(({ rule }) => maySee(rights, rule));
}

/** A listener's stats include the requests of all tenants, and requests that matched no route. */
export function seesListeners({ catalogue, rights }: ViewContext, visible: readonly Route[]): boolean {
  return rights.allTraffic || (visible.length > 0 && visible.length === catalogue.routes.length);
}
