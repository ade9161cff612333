// The live states of all proxies, for the page /debug/states. An operator that serves all proxies asks them, so the page is
// current. Otherwise it shows the leader's last result, which every replica has.

import { fleetTopics, isFull, mergeValues, readValues, type FleetState } from '#proxy/contract/fleet-topics.ts';
import { reportedState, type StatesPage } from '#proxy/contract/live-state.ts';
import type { Sessions } from '#operator/publish/sessions.ts';
import type { FleetSharing } from './fleet-sharing.ts';

const answerMs = 2_000;
/** Longer than a change of leader takes. */
const maxAgeMs = 45_000;

export async function describeStates(sessions: Sessions, fleet: FleetSharing | null): Promise<StatesPage> {
  const topic = fleetTopics.states;
  const shared = fleet?.recent('states', maxAgeMs) ?? [];
  const parts = proxiesOf(shared) > sessions.count ? shared : await ask(sessions);
  const { values } = mergeValues(
    topic,
    parts.map((part) => ({ values: readValues(topic, part.values) ?? {}, ageMs: 0 })),
  );
  const states = Object.values(values).map((state) => reportedState.parse(state));
  return { proxies: proxiesOf(parts), states, truncated: isFull(topic, values) };
}

/** Older proxies do not know the question and are left out. */
async function ask(sessions: Sessions): Promise<FleetState[]> {
  return (await sessions.askAll('states', null, answerMs)).flatMap(({ value }) => {
    const values = readValues(fleetTopics.states, value);
    return values === null ? [] : [{ values, proxies: 1 }];
  });
}

function proxiesOf(parts: readonly FleetState[]): number {
  return parts.reduce((sum, { proxies }) => sum + proxies, 0);
}
