// What the parts of a connection share with each other and with their broker.

import type { PasswordQueue } from '../access/passwords.ts';
import type {
  BrokerCounters,
  BrokerSettings,
  Client,
  CloseReason,
  Incident,
  PacketHooks,
  Publication,
  Refusal,
  Verdict,
} from '../broker-types.ts';
import { steadyNow } from '../store/steady-clock.ts';
import type { Answer, Message, Session, Store } from '../store/store.ts';
import { code } from '../wire/codes.ts';
import type { PublishEncoder } from '../wire/encode-publish.ts';
import type { PacketWriter } from './packet-writer.ts';
import type { PacketRateLimiter } from './packet-rate-limiter.ts';
import type { TurnScheduler } from './turn-scheduler.ts';

export interface BrokerContext {
  settings: BrokerSettings;
  hooks: PacketHooks;
  draining: boolean;
  /** Clients that have passed all checks and wait for the store. They count towards `maxConnections`. */
  opening: number;
  /** Total size of the unprocessed packets of all connections. */
  bufferedBytes: number;
  readonly store: Store;
  readonly counters: BrokerCounters;
  readonly scheduler: TurnScheduler;
  readonly encoder: PublishEncoder;
  readonly connectRate: PacketRateLimiter;
  readonly passwordQueue: PasswordQueue;
  /** The admitted connections by client id. */
  readonly links: Map<string, Link>;
  /** Wills that are due and not stored yet, by client id. The promises never reject. */
  readonly wills: Map<string, Promise<unknown>>;
  readonly onError: (error: unknown) => void;
  readonly onIncident: (incident: Incident) => void;
}

/** A connection whose client was admitted. */
export interface Link {
  readonly broker: BrokerContext;
  readonly client: Client;
  readonly session: Session;
  readonly outbox: PacketWriter;
  /** The settings that were announced in CONNACK. */
  readonly settings: BrokerSettings;
  readonly connection: {
    readonly closed: boolean;
    close(reason: CloseReason, reasonCode?: number, text?: string): void;
    /** Continues with the packets that had to wait. */
    read(): void;
  };
}

/** The reason codes that PUBACK, PUBREC and DISCONNECT have in common. */
export const refusalCodes: Readonly<Record<Refusal, number>> = {
  badCredentials: code.notAuthorized,
  notAuthorized: code.notAuthorized,
  banned: code.notAuthorized,
  quotaExceeded: code.quotaExceeded,
  invalid: code.implementationSpecific,
  unavailable: code.unspecified,
};

/** Calls a hook. If the hook fails, the packet is refused. */
export function ask(broker: BrokerContext, hook: () => Answer<Verdict>): Answer<Verdict> {
  try {
    const verdict = hook();
    return verdict instanceof Promise ? verdict.catch((error: unknown) => failed(broker, error)) : verdict;
  } catch (error) {
    return failed(broker, error);
  }
}

function failed(broker: BrokerContext, error: unknown): Verdict {
  broker.onError(error);
  return { kind: 'refuse', reason: 'unavailable' };
}

export function reportRefusal(
  { onIncident }: BrokerContext,
  { clientId, peer }: Client,
  packet: Required<Pick<Incident, 'kind' | 'reason' | 'topic'>>,
): void {
  onIncident({ ...packet, clientId, address: peer.address });
}

/** DISCONNECT has no "server unavailable". "Server busy" also tells a client to come back. */
export function closeForStore(connection: Link['connection']): void {
  connection.close('storeUnavailable', code.serverBusy, 'The session store is unavailable.');
}

/** The lifetime of the message starts now. */
export function toMessage({ topic, payload, qos, retain, properties }: Publication): Message {
  if (!properties) return { topic, payload, qos, retain, expiresAt: undefined, properties: undefined };
  const { messageExpiryInterval, payloadFormatIndicator, contentType, responseTopic, correlationData, userProperties } =
    properties;
  const forwarded = {
    ...(payloadFormatIndicator !== undefined && { payloadFormatIndicator }),
    ...(contentType !== undefined && { contentType }),
    ...(responseTopic !== undefined && { responseTopic }),
    ...(correlationData && { correlationData }),
    ...(userProperties && { userProperties }),
  };
  return {
    topic,
    payload,
    qos,
    retain,
    expiresAt: messageExpiryInterval === undefined ? undefined : steadyNow() + messageExpiryInterval * 1000,
    properties: Object.keys(forwarded).length === 0 ? undefined : forwarded,
  };
}
