// Reads and writes one whole Lease. An update carries the resourceVersion that was read, so only one of two concurrent
// writers succeeds. election.ts decides when to write.

import type { V1Lease, V1ObjectMeta } from '@kubernetes/client-node';
import { type ApiClient, ApiError } from '../client/client.ts';
import type { Json } from '../json.ts';
import { readApiObject } from '../watch/watch-lines.ts';

/** The fields of a Lease that an election reads. Two equal records are the same renewal by the same holder. */
export interface LeaseRecord {
  /** `` = nobody. */
  readonly holder: string;
  /** Name of the holder's Pod; `` = not known. */
  readonly pod: string;
  /** Why the holder is stale, for commands; `` = it is current. */
  readonly trouble: string;
  readonly durationSeconds: number;
  readonly acquired: string;
  readonly renewed: string;
  readonly transitions: number;
}

export interface StoredLease {
  readonly record: LeaseRecord;
  readonly uid: string;
  /** The metadata as read, so that fields written by others are preserved. */
  readonly metadata: Json<V1ObjectMeta>;
}

export interface LeasePlace {
  readonly namespace: string;
  readonly name: string;
}

/** `IDENTITY POD`. The identity is repeated, because an older holder leaves its predecessor's value in place. */
const podAnnotation = 'easegress.megaease.com/holder';
/** `IDENTITY TEXT`, where the text says why the holder is stale. */
const troubleAnnotation = 'easegress.megaease.com/trouble';

export class Lease {
  private readonly client: Pick<ApiClient, 'request'>;
  private readonly place: LeasePlace;

  constructor(client: Pick<ApiClient, 'request'>, place: LeasePlace) {
    this.client = client;
    this.place = place;
  }

  /** Null when there is none. */
  async read(signal: AbortSignal): Promise<StoredLease | null> {
    try {
      return readLease(await this.client.request({ path: this.path, signal }));
    } catch (error) {
      if (error instanceof ApiError && error.status === 404) return null;
      throw error;
    }
  }

  async create(record: LeaseRecord, signal: AbortSignal): Promise<StoredLease> {
    const { namespace, name } = this.place;
    const body = leaseObject({ namespace, name }, record);
    return readLease(await this.client.request({ method: 'POST', path: this.collection, body, signal }));
  }

  /** Fails with 409 if another writer has changed the Lease since `stored` was read. */
  async update(stored: StoredLease, record: LeaseRecord, signal: AbortSignal): Promise<StoredLease> {
    const body = leaseObject(stored.metadata, record);
    return readLease(await this.client.request({ method: 'PUT', path: this.path, body, signal }));
  }

  private get collection(): string {
    return `/apis/coordination.k8s.io/v1/namespaces/${encodeURIComponent(this.place.namespace)}/leases`;
  }

  private get path(): string {
    return `${this.collection}/${encodeURIComponent(this.place.name)}`;
  }
}

function leaseObject(metadata: Json<V1ObjectMeta>, record: LeaseRecord): Json<V1Lease> {
  const { [podAnnotation]: _pod, [troubleAnnotation]: _trouble, ...others } = metadata.annotations ?? {};
  const noted = (name: string, text: string): Record<string, string> =>
    record.holder === '' || text === '' ? {} : { [name]: `${record.holder} ${text}` };
  const own = { ...noted(podAnnotation, record.pod), ...noted(troubleAnnotation, record.trouble) };
  return {
    apiVersion: 'coordination.k8s.io/v1',
    kind: 'Lease',
    metadata: { ...metadata, annotations: { ...others, ...own } },
    spec: {
      // An empty identity is invalid, so omit the field when there is no holder.
      ...(record.holder === '' ? {} : { holderIdentity: record.holder }),
      leaseDurationSeconds: record.durationSeconds,
      acquireTime: record.acquired,
      renewTime: record.renewed,
      leaseTransitions: record.transitions,
    },
  };
}

function readLease(answer: unknown): StoredLease {
  const { metadata = {}, spec = {} } = readApiObject(answer) as Json<V1Lease>;
  const holder = spec.holderIdentity ?? '';
  const noted = (name: string): string => {
    const text = metadata.annotations?.[name] ?? '';
    return text.startsWith(`${holder} `) ? text.slice(holder.length + 1) : '';
  };
  return {
    record: {
      holder,
      pod: noted(podAnnotation),
      trouble: noted(troubleAnnotation),
      durationSeconds: spec.leaseDurationSeconds ?? 0,
      acquired: spec.acquireTime ?? '',
      renewed: spec.renewTime ?? '',
      transitions: spec.leaseTransitions ?? 0,
    },
    uid: metadata.uid ?? '',
    metadata,
  };
}
