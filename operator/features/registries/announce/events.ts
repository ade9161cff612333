// Tells the owner of a Service why it is not announced. We write no conditions to Services, so this uses an Event.

import { z } from 'zod';
import type { ApiClient } from '#operator/kubernetes/client/client.ts';
import { eventBody, eventKey, eventsPath, isNowhere, isThere, noteOf } from '#operator/kubernetes/writes/event-body.ts';
import type { ServiceProblem } from './plan.ts';

const listSchema = z.object({ items: z.array(z.object({ metadata: z.object({ uid: z.string() }) })) });

export async function postProblem(client: ApiClient, { service, reason, message }: ServiceProblem): Promise<void> {
  const { kind, namespace, name } = service;
  try {
    // `kubectl describe` finds Events by the uid, which the store does not keep. We may list Services, but not get them.
    const path = `/api/v1/namespaces/${encodeURIComponent(namespace)}/services`;
    const list = await client.request({ method: 'GET', path, query: { fieldSelector: `metadata.name=${name}` } });
    const uid = listSchema.parse(list).items[0]?.metadata.uid;
    if (uid === undefined) return;
    const note = noteOf(`Cannot announce the Service: ${message}`);
    const event = { about: { apiVersion: 'v1', kind, namespace, name, uid }, reason, action: 'Announce', note };
    const body = eventBody(eventKey(event), event, { now: client.serverClock.now(), instance: 'operator' });
    await client.request({ method: 'POST', path: eventsPath(namespace), body });
  } catch (error) {
    if (!isThere(error) && !isNowhere(error)) throw error;
  }
}
