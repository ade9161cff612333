// Restricts what a session may report. A tenant controls its runner's Pod and can send anything in its name. A runner
// may therefore report only on the topic `runners`, and only about its own namespace, so it cannot affect a shared
// limit, a scaler or a state.

import { allFunctions, isRunner, runnerAudience } from '#proxy/common/contract/units/function-unit.ts';

const runnersTopic = 'runners';

/** The accepted part of the payload; undefined = none. */
export function admittedReport(audiences: readonly string[], topic: string, payload: unknown): unknown {
  if (isRunner(audiences) !== (topic === runnersTopic)) return undefined;
  if (topic !== runnersTopic || audiences.includes(allFunctions)) return payload;
  if (typeof payload !== 'object' || payload === null) return undefined;
  const isOwn = (key: string): boolean => audiences.includes(runnerAudience(key.split('/')[0] ?? ''));
  return Object.fromEntries(Object.entries(payload).filter(([key]) => isOwn(key)));
}
