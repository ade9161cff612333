// What a session may report. A tenant controls the Pod of its runner and can send anything in its name. So a runner is only
// heard on the topic `runners`, and only about its own namespace: it cannot move a shared limit, a scaler or a state.

import { allFunctions, isRunner, runnerAudience } from '#proxy/contract/function-unit.ts';

const runnersTopic = 'runners';

/** The part of the payload that counts; undefined = none. */
export function admittedReport(audiences: readonly string[], topic: string, payload: unknown): unknown {
  if (isRunner(audiences) !== (topic === runnersTopic)) return undefined;
  if (topic !== runnersTopic || audiences.includes(allFunctions)) return payload;
  if (typeof payload !== 'object' || payload === null) return undefined;
  const isOwn = (key: string): boolean => audiences.includes(runnerAudience(key.split('/')[0] ?? ''));
  return Object.fromEntries(Object.entries(payload).filter(([key]) => isOwn(key)));
}
