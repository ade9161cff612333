// The row `incidents`: how many requests fail in incidents of a backend, without a policy, with the policy that the guide
// on resilience advises, and behind tuned nginx, HAProxy and Envoy. bench.ts runs this program in a network namespace.
//
// To try other advice, run the program through hack/cluster/pod-network.sh with flags such as
// `--only blip,stall --pods 10 --rounds 1 --change '{circuitBreaker: {}}'`. Each `--change` is one more contestant.

import { readFileSync } from 'node:fs';
import { parseArgs } from 'node:util';
import { load } from 'js-yaml';
import { mappingOf } from '#proxy/common/primitives/mapping.ts';
import { type Figure, median, report } from '../figures.ts';
import type { Contestant } from './gateways.ts';
import { lengthOf, ratePerPod, type Scenario, scenarios } from './scenarios.ts';
import { type Outcome, simulate, type Trial } from './simulation.ts';

const { values: flags } = parseArgs({
  options: {
    short: { type: 'boolean', default: false },
    only: { type: 'string' },
    pods: { type: 'string' },
    rounds: { type: 'string' },
    change: { type: 'string', multiple: true, default: [] },
  },
});

/** Requests per second of all incidents that run at the same time. Two cores have half of their time to spare at this rate. */
const maxRate = 3000;
/** How many seconds after an incident the last request may fail. */
const maxAftermath = 15;

const guide = readFileSync(new URL('../../../docs/guides/resilience.md', import.meta.url), 'utf8');
const policy = mappingOf(mappingOf(load(/```yaml\n(.*?)```/s.exec(guide)?.[1] ?? ''))['spec']);
const advised: Contestant = { name: 'advised', gateway: 'easegress', policy };
const peers = (['nginx', 'haproxy', 'envoy'] as const).map((gateway) => ({ name: gateway, gateway }));
const others: Contestant[] = [
  { name: 'no policy', gateway: 'easegress' },
  ...flags.change.map((name) => ({ ...advised, name, policy: { ...policy, ...mappingOf(load(name)) } })),
  ...peers,
];

const chosen = Object.entries(scenarios).flatMap(([name, scenario]) =>
  flags.only === undefined || flags.only.split(',').includes(name) ? [scenario] : [],
);
const podCounts = (flags.pods ?? (flags.short ? '10' : '4,10,30')).split(',').map(Number);
const rounds = Number(flags.rounds ?? (flags.short ? 1 : 3));

const outcomes: Outcome[] = [];
for (const batch of batches()) outcomes.push(...(await simulate(batch, [advised, ...others])));
report(...chosen.map(figureOf));

/** Incidents of similar length share a batch, because a batch takes as long as its longest incident. */
function batches(): Trial[][] {
  const all: Trial[][] = [];
  let room = 0;
  for (const scenario of chosen.toSorted((a, b) => lengthOf(b) - lengthOf(a))) {
    for (let round = 1; round <= rounds; round++) {
      for (const podCount of podCounts) {
        const rate = ratePerPod * podCount * (others.length + 1);
        if (rate > room) {
          all.push([]);
          room = maxRate;
        }
        all.at(-1)?.push({ scenario, podCount, round });
        room -= rate;
      }
    }
  }
  return all;
}

/** One line of the table, with a value for each number of Pods. */
function figureOf(scenario: Scenario): Figure {
  const medians = (contestant: Contestant, measure: (failures: number[]) => number): number[] => {
    const own = outcomes.filter((outcome) => outcome.scenario === scenario && outcome.contestant === contestant);
    return podCounts.map((count) =>
      median(own.filter(({ podCount }) => podCount === count).map(({ failures }) => measure(failures))),
    );
  };
  const failed = (contestant: Contestant): number[] => medians(contestant, ({ length }) => length);
  const aftermath = (contestant: Contestant): number =>
    Math.max(0, ...medians(contestant, (failures) => Math.max(...failures) - scenario.duration));
  const summary = (contestant: Contestant): string => {
    const seconds = Math.round(aftermath(contestant));
    return failed(contestant).join(' / ') + (seconds > 0 ? `, +${seconds} s` : '');
  };
  const limits = podCounts.map((_, at) =>
    Math.floor(1.2 * Math.min(...peers.map((peer) => failed(peer)[at] ?? 0)) + 10),
  );
  return {
    what: `${scenario.title}: failed requests`,
    value: summary(advised),
    target: `≤ ${limits.join(' / ')}`,
    passed: aftermath(advised) <= maxAftermath && failed(advised).every((count, at) => count <= (limits[at] ?? 0)),
    detail: others.map((other) => `${other.name} ${summary(other)}`).join('; '),
  };
}
