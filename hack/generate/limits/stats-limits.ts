// The rows of the limits page for the statistics of `top` and the console.

import { fleetAnswerMs, maxPerProxy, maxShared } from '#operator/fleet/publish/ask-fleet.ts';
import { keptMs, maxKept } from '#operator/fleet/publish/sessions/departures.ts';
import { maxPerUnit, maxUnits } from '#operator/control/recent-changes.ts';
import { maxStatsBytes } from '#proxy/telemetry/traffic/open-stats.ts';
import { maxStatusCodes } from '#proxy/telemetry/traffic/period.ts';

export function statsLimitRows(size: (bytes: number) => string): (readonly [string, string, string, string])[] {
  return [
    [
      'memory for the statistics of `top` and the console, per data thread',
      `${size(maxStatsBytes)}, or a quarter of the memory for clients if that is less`,
      '`--memory-budget`',
      'statistics of the quietest routes, filters and servers are dropped; `easegress_figures_dropped_total`',
    ],
    [
      'different status codes in the statistics of a route or server, per minute and data thread',
      String(maxStatusCodes),
      'none',
      'further ones are counted as `other`',
    ],
    [
      'different questions of `top` and the console that an operator works on',
      `${maxShared.toLocaleString('en')}, and ${maxPerProxy} per proxy at a time`,
      'none',
      `they wait up to ${fleetAnswerMs / 1000} s for a proxy, or are refused; \`easegress_operator_fleet_questions_total\``,
    ],
    [
      'disconnected proxies that an operator remembers',
      `${maxKept}, for ${keptMs / 60_000} minutes`,
      'none',
      'the oldest are forgotten',
    ],
    [
      'changes that `top` remembers',
      `${maxPerUnit} each of ${maxUnits.toLocaleString('en')} units`,
      'none',
      'the oldest are forgotten',
    ],
  ];
}
