// The main thread's answers to the questions `mqttLocate` and `mqtt`. The data thread that runs the broker does the work.

import { randomUUID } from 'node:crypto';
import {
  locateQuestion,
  mqttQuestion,
  type LocateAnswer,
  type MqttAnswer,
  type MqttOutcome,
  type MqttQuestion,
} from '#proxy/common/contract/reports/mqtt-questions.ts';
import type { Fleet } from '#proxy/runtime/main/fleet/fleet.ts';
import type { TrafficThreads } from '#proxy/runtime/main/fleet/traffic.ts';
import { unitName } from '#proxy/common/contract/units/names.ts';
import { evictOldest } from '#proxy/common/primitives/collections.ts';

export interface Parts {
  readonly fleet: Pick<Fleet, 'answersTo'>;
  readonly threads: Pick<TrafficThreads, 'ask'>;
  readonly units: { readonly accepted: { has(name: string): boolean; names(): Iterable<string> } };
}

/** Both copies of a question leave the operator at the same time, so a short history is enough. */
const rememberedWrites = 4_096;
const silent = 'its broker did not answer in time';

export function answerAboutBrokers({ fleet, threads, units }: Parts): void {
  const instance = randomUUID();
  const writes = new Map<string, Promise<MqttOutcome>>();
  const runs = (object: string): boolean => units.accepted.has(unitName('broker', object));
  const act = async (question: MqttQuestion): Promise<MqttOutcome> => {
    if (!runs(question.object)) return { type: 'unavailable', reason: 'it no longer runs this MQTTProxy' };
    const [outcome] = await threads.ask<MqttOutcome>('mqtt', question);
    return outcome ?? { type: 'failed', reason: silent };
  };

  fleet.answersTo('mqttLocate', async (input): Promise<LocateAnswer> => {
    const { object } = locateQuestion.parse(input);
    if (!runs(object)) return null;
    const [shared] = await threads.ask<boolean>('mqttLocate', object);
    if (shared === undefined) throw new Error(silent);
    return { instance, shared };
  });

  fleet.answersTo('mqtt', async (input): Promise<MqttAnswer> => {
    const question = mqttQuestion.parse(input);
    if (!question.instances.includes(instance)) return null;
    const outcome = writes.get(question.id) ?? act(question);
    if (question.action.type !== 'list') writes.set(question.id, outcome);
    evictOldest(writes, rememberedWrites);
    return { instance, outcome: await outcome };
  });
}
