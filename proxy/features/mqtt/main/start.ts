// The main thread's part of MQTT: readiness, metrics, and the operator's questions about brokers.

import { keepBrokerHistory } from './broker-history.ts';
import { registerBrokerMetrics } from './broker-metrics.ts';
import { answerAboutBrokers } from './broker-questions.ts';
import type { MainContext, MainPart } from '#proxy/runtime/feature.ts';
import { awaitStores } from './store-wait.ts';

export function startMqtt({ serving: { runtime }, metrics, log, run }: MainContext): MainPart {
  awaitStores(runtime, log);
  answerAboutBrokers(runtime);
  registerBrokerMetrics(metrics, runtime);
  run.use(keepBrokerHistory(runtime));
  return {};
}
