// Decides which units are counted, and under which names they appear in the metrics.

import { identityOf } from '#proxy/common/contract/units/identity.ts';
import type { SeriesFamily } from '#proxy/common/process/metrics/series-text.ts';
import { keyOfUnit, kindOfUnit } from '#proxy/common/contract/units/names.ts';
import type { ProxyErrorCode } from '#proxy/protocols/exchange/error.ts';
import { upstreamReasons } from './failures.ts';

const families = {
  listener: { prefix: 'easegress_http', label: 'listener', what: 'received by the listener', bytes: true },
  owner: { prefix: 'easegress_owner', label: 'owner', what: 'for hosts of the owner', bytes: true, compact: 'omitted' },
  rule: {
    prefix: 'easegress_route',
    label: 'route',
    what: 'matched by the route',
    bytes: true,
    compact: 'brief',
    counters: [
      { name: 'easegress_route_long_streams_total', help: 'WebSockets and event streams that lasted over 2.5 s.' },
    ],
  },
  pipeline: {
    prefix: 'easegress_pipeline',
    label: 'pipeline',
    what: 'processed by the pipeline',
    bytes: true,
    compact: 'omitted',
  },
  upstream: {
    prefix: 'easegress_upstream',
    label: 'upstream',
    what: 'sent to the upstream',
    bytes: false,
    compact: 'brief',
    failures: upstreamReasons,
    usualFailures: [
      'NoEndpoint',
      'ConnectFailed',
      'ConnectTimeout',
      'UpstreamReset',
      'UpstreamTimeout',
    ] satisfies ProxyErrorCode[],
  },
} as const satisfies Record<string, SeriesFamily>;

export const listenerFamily: SeriesFamily = families.listener;
export const seriesFamilies: readonly SeriesFamily[] = Object.values(families);

interface KindAndName {
  readonly kind: string;
  readonly name: string;
}

/** null for units that are not counted. */
export function familyOf(unit: KindAndName): SeriesFamily | null {
  return Object.hasOwn(families, unit.kind) ? families[unit.kind as keyof typeof families] : null;
}

/** The label of a unit's own series, which stays when the unit moves in a list. */
export function identityLabelOf(unit: KindAndName & { readonly content: unknown }): string {
  return labelOf({ kind: unit.kind, name: identityOf(unit) });
}

/** The unit's name without its kind, which the family already implies. */
export function labelOf(unit: KindAndName): string {
  return kindOfUnit(unit.name) === unit.kind ? keyOfUnit(unit.name) : unit.name;
}
