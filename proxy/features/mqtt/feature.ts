// MQTT brokers. The code of the protocol is loaded with the first broker unit.

import { brokerAnswers } from './worker/broker-answers.ts';
import { BrokerReader } from './worker/broker-stats.ts';
import { Brokers } from './worker/brokers.ts';
import { processNow } from '#proxy/pipeline/clock.ts';
import type { ProxyFeature } from '#proxy/runtime/feature.ts';

export const mqtt: ProxyFeature = {
  start: async (context) => (await import('./main/start.ts')).startMqtt(context),
  thread(context) {
    const brokers = new Brokers(context);
    const reader = new BrokerReader(brokers.running, processNow);
    return {
      prepare: (unit) => (unit.kind === 'broker' ? brokers.prepare(unit) : null),
      remove: (name) => brokers.remove(name),
      listener: (_name, content) => content.mqtt && brokers.serviceOf(content.mqtt.broker),
      states: () => reader.states(),
      answers: { ...brokerAnswers(brokers.running), mqttFigures: () => reader.figures() },
      drain: (graceMs, deadlineMs) => brokers.drain(graceMs, deadlineMs),
      close: () => brokers.close(),
    };
  },
};
