// Reads and writes one whole Lease. An update carries the resourceVersion that was read, so only one of two concurrent
// writers succeeds. election.ts decides when to write.

import type { ApiClient } from '../client/client.ts';
import { ApiError } from '../client/client.ts';
import { readApiObject } from '../watch/watch-lines.ts';

/** The fields of a Lease that an election reads. Two equal records are the same renewal by the same holder. */
export interface LeaseRecord {
  /** `` = nobody. */
  readonly holder: string;
  /** Name of the holder's Pod; `` = not known. */
  readonly pod: string;
  readonly durationSeconds: number;
  readonly acquired: string;
  readonly renewed: string;
  readonly transitions: number;
}

export interface StoredLease {
  readonly record: LeaseRecord;
  readonly uid: string;
  /** The metadata as read, so that fields written by others are preserved. */
  readonly metadata: Readonly<Record<string, unknown>>;
}

export interface LeasePlace {
  readonly namespace: string;
  readonly name: string;
}

/**
 * `IDENTITY POD`. The identity is repeated, because a holder that does not know this annotation leaves its
 * predecessor's value in place.
 */
const podAnnotation = 'easegress.megaease.com/holder';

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

function leaseObject(metadata: Readonly<Record<string, unknown>>, record: LeaseRecord): object {
  const { [podAnnotation]: _, ...others } = (metadata['annotations'] ?? {}) as Readonly<Record<string, unknown>>;
  const own = record.holder === '' || record.pod === '' ? {} : { [podAnnotation]: `${record.holder} ${record.pod}` };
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
  const object = readApiObject(answer);
  const spec = (object['spec'] ?? {}) as Readonly<Record<string, unknown>>;
  const text = (field: string): string => (typeof spec[field] === 'string' ? spec[field] : '');
  const number = (field: string): number => (typeof spec[field] === 'number' ? spec[field] : 0);
  const { uid, annotations } = object.metadata;
  const [holder, pod = ''] = String(
    (annotations as Readonly<Record<string, unknown>> | undefined)?.[podAnnotation],
  ).split(' ');
  return {
    record: {
      holder: text('holderIdentity'),
      pod: holder === text('holderIdentity') ? pod : '',
      durationSeconds: number('leaseDurationSeconds'),
      acquired: text('acquireTime'),
      renewed: text('renewTime'),
      transitions: number('leaseTransitions'),
    },
    uid: typeof uid === 'string' ? uid : '',
    metadata: object.metadata,
  };
}
