// The fixture for the contract tests of MQTT stores.

import type { Message, OpenRequest, Store, StoreLimits } from '#proxy/features/mqtt/store/store.ts';
import type { StoreClient } from './mqtt-store-client.ts';

export type Start = (limits?: Partial<StoreLimits>) => Promise<World>;

interface World {
  readonly store: Store;
  readonly limits: StoreLimits;
  readonly wills: Message[];
  readonly willOwners: unknown[];
  readonly drops: Record<string, number>;
  readonly fullQueues: Set<string>;
  /** Add `USERNAME TOPIC` to keep that user from reading the topic. */
  readonly forbidden: Set<string>;
  readonly open: (clientId: string, request?: Partial<OpenRequest>) => Promise<StoreClient>;
  /** Closes the connection without its will, and waits until the store has noticed. */
  readonly leave: (client: StoreClient, clientId: string) => Promise<void>;
  readonly publish: (topic: string, ...texts: string[]) => Promise<void>;
  /** Lets time pass for the store. */
  readonly wait: (ms: number) => Promise<void>;
  readonly now: () => number;
}
