// Passes a request to the proxies of an MQTTProxy. Proxies with a shared store form one broker, so only one of them
// acts. Without a store each proxy has its own clients, so all of them act. Nothing is retried, because a proxy that
// did not respond may have acted. Status 503 therefore means that nothing was done, and 502 that the outcome is
// unknown.

import { randomUUID } from 'node:crypto';
import {
  readAnswers,
  type FleetAnswer,
  type FleetQuestions,
  type MissingAnswer,
} from '#operator/fleet/publish/ask-fleet.ts';
import {
  locateAnswer,
  mqttAnswer,
  type LocateAnswer,
  type MqttAction,
  type MqttOutcome,
  type MqttQuestion,
} from '#proxy/common/contract/reports/mqtt-questions.ts';
import { Refusal } from '#proxy/common/process/http-server.ts';

export type Questions = Pick<FleetQuestions, 'askFleet' | 'askSome'>;

type Located = FleetAnswer<NonNullable<LocateAnswer>>;

/** `object` is `namespace/name`. Resolves with the outcome at each proxy that had to act. */
export async function askBrokers(questions: Questions, object: string, action: MqttAction): Promise<MqttOutcome[]> {
  const chosen = await choose(questions, object);
  const id = randomUUID();
  const question: MqttQuestion = { id, object, instances: chosen.map(({ value }) => value.instance), action };
  const { answers, missing } = readAnswers(await questions.askSome(chosen, 'mqtt', question), mqttAnswer);
  const results = chosen.map(({ proxy, session, replica, value: { instance } }) => {
    const outcome = answers.find(({ value }) => value?.instance === instance)?.value?.outcome;
    if (outcome !== undefined) return { proxy, outcome };
    const silent = missing.find((one) => (one.proxy === null ? replica !== '' : one.proxy.session === session));
    // The request is never sent to a proxy that has left this replica.
    const type = silent === undefined && replica === '' ? 'unavailable' : 'failed';
    return { proxy, outcome: { type, reason: silent?.reason ?? 'it has disconnected' } satisfies MqttOutcome };
  });
  const outcomes = results.map(({ outcome }) => outcome);
  const faults = results.flatMap(({ proxy, outcome }) =>
    'reason' in outcome ? `proxy ${proxy}: ${outcome.reason}` : [],
  );
  if (faults.length === 0) return outcomes;
  if (action.type === 'list' || outcomes.every(({ type }) => type === 'unavailable')) throw nothingDone(faults);
  throw new Refusal(502, `${faults.join('; ')}; the request may have taken effect`);
}

async function choose(questions: Questions, object: string): Promise<Located[]> {
  const locate = async (input: object): Promise<{ running: Located[]; unknown: readonly MissingAnswer[] }> => {
    const { answers, missing } = readAnswers(await questions.askFleet('mqttLocate', input), locateAnswer);
    const running = answers.flatMap(({ value, ...proxy }) => (value === null ? [] : { ...proxy, value }));
    // A proxy that switches replicas is briefly listed twice.
    return {
      running: [...new Map(running.map((one) => [one.value.instance, one])).values()],
      unknown: missing,
    };
  };
  let { running, unknown } = await locate({ object });
  // The result is shared for a second, so it may be older than the MQTTProxy.
  if (running.length === 0 && unknown.length === 0)
    ({ running, unknown } = await locate({ object, fresh: randomUUID() }));
  const sharing = running.filter(({ value }) => value.shared);
  const alone = running.filter(({ value }) => !value.shared);
  const one = sharing.find(({ replica }) => replica === '') ?? sharing[0];
  if (one !== undefined) return [one, ...alone];
  // An unresponsive proxy may have clients that no other proxy can reach.
  if (unknown.length > 0) throw nothingDone(unknown.map(({ who, reason }) => `${who}: ${reason}`));
  if (alone.length === 0) throw nothingDone([`no proxy runs MQTTProxy ${object} (\`easegress status\` says why)`]);
  return alone;
}

function nothingDone(faults: readonly string[]): Refusal {
  return new Refusal(503, `${faults.join('; ')}; nothing was done, so try again`);
}
