// What a data thread does for the operator's HTTP interface: it publishes a message, lists sessions or ends them.

import { maxAnswerBytes } from '#proxy/common/contract/messages.ts';
import {
  mqttApiLimits,
  type ListedSession,
  type MqttAction,
  type MqttOutcome,
  type MqttQuestion,
} from '#proxy/common/contract/reports/mqtt-questions.ts';
import { messageOf } from '#proxy/common/primitives/errors.ts';
import { truncated } from '#proxy/common/primitives/text/wording.ts';
import { steadyNow, wallClockLead } from '../store/steady-clock.ts';
import type { Message, SessionSummary, Store } from '../store/store.ts';

type Action<T> = Extract<MqttAction, { type: T }>;

/** Leaves room for the rest of the answer. */
const maxListBytes = maxAnswerBytes - 4096;
/** Clients choose these texts, and must not be able to fill a page with them. */
const maxListedText = 256;

/** `running` is by `namespace/name`. Handlers never reject, and return undefined where the broker does not run. */
export function brokerAnswers(running: ReadonlyMap<string, { readonly store: Store; readonly shared: boolean }>) {
  return {
    mqttLocate: (object: string): boolean | undefined => running.get(object)?.shared,
    mqtt: async ({ object, action }: MqttQuestion): Promise<MqttOutcome | undefined> => {
      const store = running.get(object)?.store;
      if (store === undefined) return undefined;
      if (store.fault !== undefined) return { type: 'unavailable', reason: store.fault };
      try {
        return await act(store, action);
      } catch (error) {
        return { type: 'failed', reason: messageOf(error) };
      }
    },
  };
}

async function act(store: Store, action: MqttAction): Promise<MqttOutcome> {
  if (action.type === 'publish') return { type: 'published', result: await store.publish(publicationOf(action)) };
  if (action.type === 'list') return list(store, action);
  const existed = await Promise.all(action.clientIds.map(async (clientId) => store.end(clientId)));
  return { type: 'ended', found: existed.flatMap((did, at) => (did ? at : [])) };
}

function publicationOf(action: Action<'publish'>): Message {
  const { topic, payload, qos, retain, expirySeconds, contentType, responseTopic, correlationData, userProperties } =
    action;
  const properties = {
    ...(contentType !== undefined && { contentType }),
    ...(responseTopic !== undefined && { responseTopic }),
    ...(correlationData !== undefined && { correlationData: Buffer.from(correlationData, 'base64') }),
    ...(userProperties !== undefined && { userProperties }),
  };
  return {
    topic,
    payload: Buffer.from(payload, 'base64'),
    qos,
    retain,
    expiresAt: expirySeconds === undefined ? undefined : steadyNow() + expirySeconds * 1000,
    properties: Object.keys(properties).length === 0 ? undefined : properties,
  };
}

/** As in Easegress, `topic` selects among the sessions of the page. */
async function list(store: Store, { offset, limit, client, topic }: Action<'list'>): Promise<MqttOutcome> {
  const page = await store.list({ offset, limit, contains: client || undefined });
  const sessions = page.sessions.flatMap((session) => {
    const matched = session.subscriptions.find(({ filter }) => filter.includes(topic))?.filter;
    return matched === undefined && topic !== '' ? [] : listed(session, matched);
  });
  if (Buffer.byteLength(JSON.stringify(sessions)) > maxListBytes) return { type: 'tooLarge' };
  return { type: 'listed', total: page.total, sessions };
}

function listed(session: SessionSummary, matched: string | undefined): ListedSession {
  const { clientId, username, address, connected, subscriptions, queued, expiresAt } = session;
  return {
    sessionID: clientId,
    topic: matched && shortened(matched),
    username: username && shortened(username),
    address,
    connected,
    subscriptions: subscriptions
      .slice(0, mqttApiLimits.listedSubscriptions)
      .map(({ filter, qos }) => ({ topic: shortened(filter), qos })),
    subscriptionCount: subscriptions.length,
    queued,
    // toJSON() returns null for a session that never expires.
    expiresAt: new Date((expiresAt ?? Number.NaN) + wallClockLead()).toJSON() ?? undefined,
  };
}

function shortened(text: string): string {
  return truncated(text, maxListedText);
}
