// The rows of docs/reference/limits.md about the steps of workflows.

import { stepLimits } from '#proxy/common/contract/units/flow.ts';
import { sizeText } from '#proxy/common/primitives/text/wording.ts';

const { calls, concurrency, listBytes, headBytes, printedBytes, overtimeMs, reusedBytes, sharedCallMs } = stepLimits;
const maxCalls = calls.toLocaleString('en-US');

export const workflowRows = [
  ['items of a loop', '100', `\`each.limit\`, up to ${maxCalls}`, 'the result `buildErr`'],
  ['calls of a loop at the same time', '1', `\`each.concurrency\`, up to ${concurrency}`, 'further calls wait'],
  ['calls of all steps for one request', maxCalls, 'none', 'the result `buildErr`'],
  ['path, query and headers that a step prints for one call', sizeText(headBytes), 'none', 'the result `buildErr`'],
  ['all requests that one step prints', sizeText(printedBytes), 'none', 'the result `buildErr`'],
  ['list of responses of a loop', sizeText(listBytes), 'none', 'the result `internalError`; `UpstreamTooLarge`'],
  ['response that a step with `reuse` keeps', sizeText(reusedBytes), 'none', 'the response is used, but not kept'],
  ['call of a step with `reuse`', `${sharedCallMs / 1000} s`, 'none', 'the result `timeout`'],
  [
    'time that a begun workflow goes on after its client has left',
    `${overtimeMs / 1000} s`,
    'none',
    'the remaining steps do not run, and the proxy logs a warning',
  ],
];
