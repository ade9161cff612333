// The HTTP interface for MQTT: publish a message, list sessions, end sessions. The admin API of a folder has these routes,
// and in a cluster they have a port of their own (server.ts).

import { type Answer, type Call, type Route } from '#operator/admin/api/route.ts';
import type { Store } from '#operator/control/store.ts';
import { mqttApiLimits, type MqttAction, type MqttOutcome } from '#proxy/common/contract/reports/mqtt-questions.ts';
import { Refusal } from '#proxy/common/process/http-server.ts';
import { askBrokers, type Questions } from './brokers.ts';
import { clientIdsIn, listAction, publishAction } from './requests.ts';

export interface MqttApiDeps {
  readonly store: Pick<Store, 'get'>;
  readonly questions: Questions;
}

type Ask = (action: MqttAction) => Promise<MqttOutcome[]>;

export function mqttRoutes({ store, questions }: MqttApiDeps): Route[] {
  const running = new Map<string, number>();
  const route = (method: Route['method'], path: string, act: (call: Call, ask: Ask) => Promise<Answer>): Route => ({
    method,
    path: `/mqttproxy/{name}${path}`,
    isConcurrent: true,
    async handle(call) {
      const { namespace, name } = mqttProxyOf(call);
      const object = `${namespace}/${name}`;
      if (store.get(`MQTTProxy/${object}`) === undefined) {
        throw new Refusal(404, `there is no MQTTProxy ${object}; check the name, and the namespace in ?namespace=`);
      }
      const others = running.get(object) ?? 0;
      if (others >= mqttApiLimits.requests) {
        throw new Refusal(429, `${others} requests for MQTTProxy ${object} are in progress; send fewer at a time`);
      }
      running.set(object, others + 1);
      try {
        return await act(call, (action) => askBrokers(questions, object, action));
      } finally {
        const left = (running.get(object) ?? 1) - 1;
        if (left === 0) running.delete(object);
        else running.set(object, left);
      }
    },
  });
  return [
    route('POST', '/topics/publish', publish),
    route('GET', '/session/query', list),
    route('DELETE', '/sessions', end),
  ];
}

/** The object that a request is about. */
export function mqttProxyOf({ params, query }: Pick<Call, 'params' | 'query'>): { namespace: string; name: string } {
  const object = { namespace: query['namespace'] || 'default', name: params['name'] ?? '' };
  for (const [field, value] of Object.entries(object)) {
    if (value === '' || value.length > 253 || value.includes('/')) {
      throw new Refusal(400, `${JSON.stringify(value.slice(0, 80))} cannot be the ${field} of an MQTTProxy`);
    }
  }
  return object;
}

async function publish({ body }: Call, ask: Ask): Promise<Answer> {
  const results = (await ask(publishAction(body))).flatMap((one) => (one.type === 'published' ? one.result : []));
  const refusals = results.filter((result) => result === 'quotaExceeded').length;
  if (refusals === 0) return { value: { subscribed: results.includes('accepted') } };
  const full = 'the queue of a subscriber or the room for retained messages is full';
  if (refusals === results.length)
    throw new Refusal(429, `${full}; no subscriber received the message, so try again later`);
  throw new Refusal(502, `${full} at ${refusals} of ${results.length} proxies; the others accepted the message`);
}

async function list({ query }: Call, ask: Ask): Promise<Answer> {
  const outcomes = await ask(listAction(query));
  const pages = outcomes.filter((one) => one.type === 'listed');
  if (pages.length < outcomes.length) throw new Refusal(400, 'the page is too large; set a lower page_size');
  const total = pages.reduce((sum, page) => sum + page.total, 0);
  return { value: { sessions: pages.flatMap(({ sessions }) => sessions), total } };
}

async function end({ body }: Call, ask: Ask): Promise<Answer> {
  const clientIds = clientIdsIn(body);
  const outcomes = await ask({ type: 'end', clientIds });
  const found = new Set(outcomes.flatMap((one) => (one.type === 'ended' ? one.found : [])));
  return {
    value: { ended: clientIds.filter((_, at) => found.has(at)), notFound: clientIds.filter((_, at) => !found.has(at)) },
  };
}
