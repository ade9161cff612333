// Runs the purges that appear in the annotation of an object, and confirms each with an Event. Every replica does this for
// its own proxies, so a purge does not depend on the leader.

import type { Log } from '#proxy/common/process/log.ts';
import type { Settings } from '#operator/extension.ts';
import type { ApiClient } from '#operator/kubernetes/client/client.ts';
import { readyAddresses } from '#operator/kubernetes/election/live-replicas.ts';
import type { Kinds } from '#operator/resources/kind.ts';
import { keyOf, type RawObject } from '#operator/resources/object.ts';
import { eventBody, eventKey, eventName, eventsPath, noteOf } from '#operator/kubernetes/writes/event-body.ts';
import type { Store } from '#operator/control/store.ts';
import {
  type Purge,
  purgeableKinds,
  purgeKey,
  purgeLimits,
  purgesIn,
  type Receipt,
  type ReplicaReceipt,
  summaryOf,
} from './messages.ts';
import type { Purges } from './purges.ts';

export interface ClusterPurgesDeps {
  readonly settings: Settings;
  readonly kinds: Kinds;
  readonly client: ApiClient;
  readonly store: Store;
  readonly purges: Purges;
  readonly uidOf: (key: string) => string;
  readonly log: Log;
}

/** The returned function stops watching. */
export function watchPurges(deps: ClusterPurgesDeps): () => void {
  const { store, purges, client, log } = deps;
  /** Ids in the annotation of each object. */
  const seen = new Map<string, readonly string[]>();
  const newPurges = (object: RawObject): Purge[] => {
    const key = keyOf(object);
    const known = seen.get(key) ?? [];
    const listed = purgesIn(object.annotations[purgeKey]);
    if (listed.length === 0) seen.delete(key);
    else
      seen.set(
        key,
        listed.map(({ id }) => id),
      );
    return listed.filter(({ id }) => !known.includes(id));
  };
  // Proxies may have missed recent purges while no operator was running. Nobody waits for their receipts any more.
  const oldest = client.serverClock.now() - purgeLimits.keepMs;
  for (const object of purgeableKinds.flatMap((kind) => store.list(kind))) {
    for (const purge of newPurges(object)) if (Date.parse(purge.time) > oldest) void purges.run(object, purge);
  }
  return store.onChange((events) => {
    for (const event of events) {
      if (event.type === 'delete') seen.delete(keyOf(event.key));
      if (event.type !== 'upsert' || !purgeableKinds.includes(event.object.kind)) continue;
      const { object } = event;
      for (const purge of newPurges(object)) {
        purges
          .run(object, purge)
          .then((receipt) => confirm({ object, id: purge.id }, receipt, deps))
          .catch((error: unknown) => log.warn({ err: error, object: keyOf(object) }, 'cannot confirm a purge'));
      }
    }
  });
}

async function confirm(
  { object, id }: { readonly object: RawObject; readonly id: string },
  receipt: Receipt,
  { settings, kinds, client, uidOf }: ClusterPurgesDeps,
): Promise<void> {
  const { className, podAddress: replica, podNamespace, podName, release } = settings;
  const service = { namespace: podNamespace, name: `${release}-operator` };
  const ready = podNamespace === '' || replica === '' ? [] : await readyAddresses(client, service);
  // A dual-stack Service lists each replica twice.
  const replicas = ready.filter((address) => address.includes(':') === replica.includes(':'));
  const full: ReplicaReceipt = { ...receipt, className, replica, replicas };
  const { kind, namespace, name } = object;
  const { group = '', version = '' } = kinds.get(kind) ?? {};
  const complete = receipt.failures.length === 0;
  const draft = {
    about: { apiVersion: `${group}/${version}`, kind, namespace, name, uid: uidOf(keyOf(object)) },
    reason: complete ? 'CachePurged' : 'CachePurgeIncomplete',
    action: 'Purge',
    note: noteOf([summaryOf(receipt), ...receipt.failures].join('; ')),
  };
  const key = eventKey(draft, `${id} ${className} ${replica}`);
  const body = {
    ...eventBody(key, draft, { now: client.serverClock.now(), instance: podName || 'operator' }),
    type: complete ? 'Normal' : 'Warning',
    metadata: { name: eventName(key), labels: { [purgeKey]: id }, annotations: { [purgeKey]: JSON.stringify(full) } },
  };
  await client.request({ method: 'POST', path: eventsPath(namespace), body });
}
