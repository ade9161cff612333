// Requests a purge in a cluster with the user's own credentials, and waits for the receipts of all operator replicas.

import { setTimeout as sleep } from 'node:timers/promises';
import { z } from 'zod';
import { type ApiClient, ApiError } from '#operator/kubernetes/client/client.ts';
import { objectPath } from '#operator/kubernetes/client/collection.ts';
import {
  parseJson,
  type Purge,
  purgeKey,
  purgeLimits,
  purgesIn,
  type Receipt,
  type ReplicaReceipt,
  replicaReceiptSchema,
} from '#operator/features/purge/messages.ts';
import { classNameOf } from '#operator/resources/class-name.ts';
import type { ResourceKind } from '#operator/resources/kind.ts';
import type { ObjectKey } from '#operator/resources/object.ts';

export interface ClusterPurge {
  readonly kind: ResourceKind;
  readonly object: ObjectKey;
  readonly purge: Purge;
  /** Milliseconds. */
  readonly timeout: number;
}

const metadata = z.object({ resourceVersion: z.string(), annotations: z.record(z.string(), z.string()).default({}) });
const storedObject = z.object({
  metadata,
  spec: z.record(z.string(), z.unknown()).catch({}),
  status: z.object({ classes: z.array(z.object({ className: z.string() })) }).catch({ classes: [] }),
});
const eventList = z.object({ items: z.array(z.object({ metadata })) });

const maxAttempts = 20;
const pollMs = 200;

export async function purgeInCluster(client: ApiClient, request: ClusterPurge): Promise<Receipt> {
  const { kind, object, timeout } = request;
  const { spec, status } = await annotate(client, request).catch((error: unknown) => {
    if (error instanceof ApiError && error.status === 401) {
      throw new Error('the cluster does not accept the credentials of the kubeconfig; log in again', { cause: error });
    }
    if (!(error instanceof ApiError) || (error.status !== 403 && error.status !== 404)) throw error;
    const remedy =
      error.status === 403
        ? `purging needs permission to get and patch the ${kind.kind}`
        : `check the name and --namespace (${object.namespace})`;
    throw new Error(`${error.message}; ${remedy}`, { cause: error });
  });
  const classes = kind.kind === 'HTTPServer' ? [classNameOf(spec)] : status.classes.map(({ className }) => className);
  for (const deadline = performance.now() + timeout; ;) {
    await sleep(pollMs);
    const receipts = await readReceipts(client, request);
    if (receipts === null) return merge([], [`you may not list events in ${object.namespace}, which carry the result`]);
    const missing = missingFrom(receipts, classes).map((who) => `${who} did not answer within ${timeout / 1000} s`);
    if (missing.length === 0 || performance.now() > deadline) return merge(receipts, missing);
  }
}

async function annotate(
  client: ApiClient,
  { kind, object, purge }: ClusterPurge,
): Promise<z.infer<typeof storedObject>> {
  const path = objectPath(kind, object.namespace, object.name);
  for (let attempt = 1; ; attempt++) {
    const stored = storedObject.parse(await client.request({ path }));
    const { resourceVersion, annotations } = stored.metadata;
    // Operators use the time of the API server too.
    const now = client.serverClock.now();
    const recent = purgesIn(annotations[purgeKey]).filter(({ time }) => Date.parse(time) > now - purgeLimits.keepMs);
    const purges = [...recent, { ...purge, time: new Date(now).toISOString() }].slice(-purgeLimits.perObject);
    // The resourceVersion prevents overwriting a concurrent purge.
    const body = { metadata: { resourceVersion, annotations: { [purgeKey]: JSON.stringify(purges) } } };
    try {
      await client.request({
        method: 'PATCH',
        path,
        query: { fieldManager: 'easegress-purge' },
        contentType: 'application/merge-patch+json',
        body,
      });
      return stored;
    } catch (error) {
      if (!(error instanceof ApiError) || error.status !== 409 || attempt === maxAttempts) throw error;
      await sleep(Math.random() * 50 * attempt);
    }
  }
}

/** Null without permission. It uses the core group, because Kubernetes' roles `view` and `edit` cover events there. */
async function readReceipts(client: ApiClient, { object, purge }: ClusterPurge): Promise<ReplicaReceipt[] | null> {
  const path = `/api/v1/namespaces/${encodeURIComponent(object.namespace)}/events`;
  try {
    const { items } = eventList.parse(
      await client.request({ path, query: { labelSelector: `${purgeKey}=${purge.id}` } }),
    );
    return items.flatMap((event) => parseJson(replicaReceiptSchema, event.metadata.annotations[purgeKey]) ?? []);
  } catch (error) {
    if (error instanceof ApiError && error.status === 403) return null;
    throw error;
  }
}

function missingFrom(receipts: readonly ReplicaReceipt[], classes: readonly string[]): string[] {
  if (receipts.length === 0) return ['the operator'];
  const expected = new Set(receipts.flatMap(({ replicas }) => replicas));
  const replicas = [...expected].filter((address) => !receipts.some(({ replica }) => replica === address));
  return [
    ...classes
      .filter((name) => !receipts.some(({ className }) => className === name))
      .map((name) => `the operator of class ${name}`),
    ...replicas.map((address) => `the operator replica at ${address}`),
  ];
}

function merge(receipts: readonly Receipt[], missing: readonly string[]): Receipt {
  return {
    caches: receipts.some(({ caches }) => caches),
    purged: receipts.reduce((sum, { purged }) => sum + purged, 0),
    proxies: receipts.reduce((sum, { proxies }) => sum + proxies, 0),
    failures: [...receipts.flatMap(({ failures }) => failures), ...missing],
  };
}
