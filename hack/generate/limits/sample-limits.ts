// The rows of the limits page for the console's failures and live samples.

import { maxComparisons, maxFilterLength } from '#proxy/common/contract/reports/request-filter.ts';
import { shownFailures, shownSamples } from '#proxy/common/contract/reports/seen-requests.ts';
import { failuresPerSecond } from '#proxy/telemetry/samples/last-failures.ts';
import { cpuMsPerSecond, keptPerSecond, maxWatches } from '#proxy/telemetry/samples/request-keeper.ts';

const omitted = (reason: string): string => `\`easegress_proxy_sample_omitted_total{reason="${reason}"}\``;

export const sampleRows = [
  [
    'errors that a proxy keeps; the same for refusals',
    `${shownFailures}`,
    'none',
    'the oldest is dropped; the last one of each route stays longer',
  ],
  [
    'errors that a data thread adds to that list; the same for refusals',
    `${failuresPerSecond}/s`,
    'none',
    'only the first one of each other route is added in that second',
  ],
  [
    'requests in a live sample; new ones per data thread',
    `${shownSamples}; ${keptPerSecond}/s`,
    'none',
    `the oldest is dropped; ${omitted('rate')}`,
  ],
  [
    'CPU time of all live samples, in equal shares',
    `${cpuMsPerSecond / 10} % of a data thread`,
    'none',
    `requests are not compared for the rest of the second; ${omitted('cpu')}`,
  ],
  ['different filters of live samples', `${maxWatches}`, 'none', 'refused; `easegress_proxy_sample_refused_total`'],
  ['characters; values of a filter', `${maxFilterLength.toLocaleString('en')}; ${maxComparisons}`, 'none', '400'],
] as const;
