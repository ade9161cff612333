// The rows of the limits page for the statistics of `top` and the console.

import { fleetAnswerMs, maxPerProxy, maxShared } from '#operator/fleet/publish/ask-fleet.ts';
import { keptMs, maxKept } from '#operator/fleet/publish/sessions/departures.ts';
import { maxPerUnit, maxUnits } from '#operator/control/recent-changes.ts';
import { changeLimits } from '#operator/control/changes/change.ts';
import { historyLimits } from '#operator/control/changes/history.ts';
import { endpointLimits } from '#proxy/telemetry/traffic/endpoint-tree.ts';
import { maxCountedHosts, maxStatsBytes } from '#proxy/telemetry/traffic/open-stats.ts';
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
      'endpoints in the statistics, per data thread',
      `${endpointLimits.perRoute} for each route, in a further ${size(maxStatsBytes / 4)} at most`,
      '`--memory-budget`',
      'their requests are counted as `(other paths)`',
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
      'routes of hosts whose requests are counted for verdicts on changes, per data thread',
      `${maxCountedHosts.toLocaleString('en')}, or fewer with little memory`,
      '`--memory-budget`',
      'quiet routes are dropped, and their changes cannot be judged; `easegress_figures_dropped_total`',
    ],
    [
      'hosts and edited routes that an operator watches after changes',
      `${historyLimits.watches.toLocaleString('en')}, and ${historyLimits.watchesPerNamespace} per namespace`,
      'none',
      'the verdict cannot be `good`, and says how many hosts were not watched',
    ],
    [
      'edited routes of one host that a verdict judges apart',
      String(changeLimits.routesPerHost),
      'none',
      'only the whole host is judged',
    ],
    [
      'changes that `easegress changes` lists',
      `${historyLimits.changes.toLocaleString('en')}, and ${historyLimits.changesPerNamespace} per namespace, each with ${changeLimits.objects} objects`,
      'none',
      'the oldest changes are forgotten, and further objects are only counted',
    ],
    [
      'changes that `top` remembers',
      `${maxPerUnit} each of ${maxUnits.toLocaleString('en')} units`,
      'none',
      'the oldest are forgotten',
    ],
  ];
}
