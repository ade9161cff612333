// Which slots a unit needs for the metrics of Easegress, and the labels that Easegress would give them.

import { identityOf } from '#proxy/common/contract/units/identity.ts';
import type { WireUnit } from '#proxy/common/contract/messages.ts';
import { labelText } from '#proxy/common/process/metrics/exposition.ts';
import type { CustomFamily } from '#proxy/common/process/metrics/series-table.ts';
import type { Row } from '#proxy/common/process/metrics/series-text.ts';
import { easegressSeries } from '#proxy/telemetry/metrics/easegress-counts.ts';
import { labelOf } from '#proxy/telemetry/metrics/series-names.ts';
import type { Counters } from './filter-events.ts';

export const backendFamily: CustomFamily = { custom: 'backend' };
export const poolFamily: CustomFamily = { custom: 'pool' };
/** Counts nothing. Its slots list the HTTPServers without unpacking their units at each scrape. */
export const serverFamily: CustomFamily = { custom: 'server' };

interface Server {
  readonly labels: string;
  /** Unit names. */
  readonly owner: string;
  readonly listener: string;
}

export function serverOf(row: Row): Server {
  // Written by easegressCounters().
  return JSON.parse(row.labelValue) as Server;
}

/** The content has not been validated yet: the data threads do that. */
export function easegressCounters(unit: WireUnit): readonly Counters[] {
  const content = (unit.content ?? {}) as Readonly<Record<string, unknown>>;
  if (unit.kind === 'upstream') {
    const policy = fieldOf(content['selection'], 'policy') || fieldOf(content, 'balancer');
    const labels = { proxyName: `proxy#${fieldOf(content, 'title')}`, kind: 'Proxy', loadBalancePolicy: policy };
    return [{ series: easegressSeries(identityOf(unit)), family: poolFamily, labels: labelText(labels) }];
  }
  const [origin] = unit.origins;
  if (origin === undefined) return [];
  const server = { httpServerName: shortName(`${origin.namespace}/${origin.name}`), kind: origin.kind };
  if (unit.kind === 'owner' && origin.kind === 'HTTPServer') {
    const about: Server = { labels: labelText(server), owner: unit.name, listener: fieldOf(content, 'listener') };
    return [{ series: easegressSeries(unit.name), family: serverFamily, labels: JSON.stringify(about) }];
  }
  if (unit.kind !== 'rule' || !Array.isArray(content['paths'])) return [];
  const pipelines = new Set(content['paths'].map((path) => fieldOf(path, 'pipeline')));
  return [...pipelines].map((name) => ({
    series: easegressSeries(unit.name, name),
    family: backendFamily,
    labels: labelText({ ...server, backend: shortName(labelOf({ kind: 'pipeline', name })) }),
  }));
}

/** Easegress has no namespaces, and its objects are read into `default`. */
function shortName(name: string): string {
  return name.replace(/^default\//, '');
}

function fieldOf(value: unknown, field: string): string {
  const found = (value as Readonly<Record<string, unknown>> | null | undefined)?.[field];
  return typeof found === 'string' ? found : '';
}
