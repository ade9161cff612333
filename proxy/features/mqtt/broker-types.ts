// What the rest of the proxy sees of the MQTT broker. The broker takes byte streams and knows no listener, pipeline or
// metric registry. This file holds types only, so importing it does not load the broker.

import type { Duplex } from 'node:stream';

import type { PasswordFile } from '#proxy/common/contract/mosquitto-files.ts';
import type { RawClient } from '#proxy/listeners/raw-connection.ts';
import type { StoreOptions } from './store/store.ts';

export interface Broker extends AsyncDisposable {
  /** Serves one connection. The broker owns the stream from here on, handles its errors and destroys it. */
  accept(stream: Duplex, peer: Peer): RawClient | undefined;
  /**
   * Applies new settings and hooks, and closes only the connections that they no longer admit. Values announced in CONNACK
   * stay valid.
   */
  configure(settings: BrokerSettings, hooks: PacketHooks): void;
  /** For the store's `onWill`. Passes a will through the `publish` hook to the subscribers. */
  readonly publishWill: StoreOptions['onWill'];
  /** The clients that are connected to this proxy. The store lists sessions. */
  clients(): Iterable<Client>;
  /** Closes the client's connection to this proxy and keeps its session. Returns whether there was one. */
  disconnect(clientId: string): boolean;
  /** Refuses new clients, and closes the connections evenly over `withinMs` with "server shutting down". */
  drain(withinMs: number): Promise<void>;
  readonly counters: BrokerCounters;
}

/** What the listener knows about the other end. */
export interface Peer {
  readonly address: string;
  readonly port: number;
  readonly transport: 'tcp' | 'tls' | 'ws' | 'wss';
  /** Set only if the client's certificate was verified against the client CA of the MQTTProxy. */
  readonly certificate?: { readonly commonName: string; readonly subject: string };
}

/** At most `requests` packets and `bytes` bytes in each period. 0 disables a limit. */
export interface PacketRateLimit {
  readonly requests: number;
  readonly bytes: number;
  readonly periodMs: number;
}

export interface BrokerSettings {
  /** Connected clients stay, but new ones are refused, because a Secret or ConfigMap of the broker cannot be read. */
  readonly refusesNewClients: boolean;
  /** Admits clients that neither a `connect` hook nor a certificate vouches for. */
  readonly anonymous: boolean;
  /** Whether the messages of clients reach subscribers. Otherwise only the `publish` hook sees them. */
  readonly brokerMode: boolean;
  /** The claim that replaces the user name of a client whose password is a JSON Web Token. */
  readonly usernameClaim: string | undefined;
  /** The common name of a client's certificate replaces its user name, and such a client needs no password. */
  readonly usernameFromCertificate: boolean;
  /** If set, a client with a user name needs that user's password, and one without a name needs `anonymous`. */
  readonly passwords: PasswordFile['users'] | undefined;
  /** Refuses a client whose id belongs to another user's session. If false, that session ends instead. */
  readonly protectsSessions: boolean;
  /** A forbidden message from an MQTT 3 client closes its connection. If false, it is acknowledged and dropped. */
  readonly closesOnForbidden: boolean;
  /** Connected clients on this proxy. 0 is unlimited. */
  readonly maxConnections: number;
  /** CONNECT packets of all clients. A client over the limit is refused. */
  readonly connectionLimit: PacketRateLimit | undefined;
  /** PUBLISH packets of each client. A client over the limit is not read until the period ends. */
  readonly clientPublishLimit: PacketRateLimit | undefined;
  readonly maxPacketBytes: number;
  /** Unacknowledged QoS 1 and 2 messages in each direction of a connection. */
  readonly receiveMaximum: number;
  /** Topic aliases that a client may define. */
  readonly topicAliasMaximum: number;
  /** Time from `accept` to CONNACK. */
  readonly connectTimeoutMs: number;
  /** A client that reads nothing for this long while packets are queued for it is disconnected. */
  readonly writeTimeoutMs: number;
  /** MQTT 3 clients get unacknowledged messages again after this time. 0 disables it. MQTT 5 forbids it. */
  readonly retryIntervalMs: number;
}

export interface Client {
  readonly clientId: string;
  /** The `connect` hook may replace it with the name of the account. */
  username: string | undefined;
  /** 3 is MQTT 3.1, 4 is MQTT 3.1.1. */
  readonly version: 3 | 4 | 5;
  readonly peer: Peer;
  readonly keepAliveSeconds: number;
  /** Milliseconds since the epoch. */
  readonly connectedAt: number;
  /** Reserved for the hooks, which may store here what they learned at CONNECT. */
  data: unknown;
}

export interface Publication {
  readonly topic: string;
  readonly payload: Buffer;
  readonly qos: 0 | 1 | 2;
  readonly retain: boolean;
  readonly properties?: PublicationProperties | undefined;
}

/** The properties of MQTT 5 that travel with a message. */
export interface PublicationProperties {
  readonly payloadFormatIndicator?: boolean;
  /** Seconds. */
  readonly messageExpiryInterval?: number;
  readonly contentType?: string;
  readonly responseTopic?: string;
  readonly correlationData?: Buffer;
  /** In the order of the packet. Names may repeat. */
  readonly userProperties?: readonly (readonly [name: string, value: string])[];
}

/**
 * Why a hook refuses a packet. The broker picks the reason code for the packet type and the client's version.
 * MQTT 3 cannot refuse a PUBLISH. There, a message that is `notAuthorized` is acknowledged and dropped.
 * The other reasons close the connection without an acknowledgement, unless the QoS is 0.
 */
export type Refusal = 'badCredentials' | 'notAuthorized' | 'banned' | 'quotaExceeded' | 'invalid' | 'unavailable';

/** `undefined` lets the packet pass. */
export type Verdict =
  | undefined
  | { readonly kind: 'refuse'; readonly reason: Refusal; readonly disconnect?: boolean }
  /** For PUBLISH: acknowledge the message, but deliver it to no subscriber. */
  | { readonly kind: 'consume' }
  /** For PUBLISH: subscribers get this instead. */
  | { readonly kind: 'replace'; readonly topic: string; readonly payload: Buffer };

type Answer = Verdict | Promise<Verdict>;

interface ConnectRequest {
  readonly password: Buffer | undefined;
  readonly cleanStart: boolean;
  readonly will?: Publication;
  /** If the password is a token, the client's name comes from its claim `usernameClaim`. */
  readonly isNamedByClaim?: boolean;
}

/**
 * An absent hook costs nothing. If a hook throws or rejects, the packet is refused with `unavailable`. Each hook must
 * settle in bounded time. `publish` is called in the order of a client's packets, up to `receiveMaximum` at once, and
 * the verdicts are applied in that order. The other hooks run one at a time for a client.
 */
export interface PacketHooks {
  readonly connect?: (client: Client, request: ConnectRequest) => Answer;
  /** True while `connect` checks no identity, as with a mere ban list. Passing it then does not admit a client. */
  readonly provesNothing?: () => boolean;
  /** Also called for a will when it is due, with `will` set. */
  readonly publish?: (client: Client, publication: Publication, will: boolean) => Answer;
  /** Called for each filter of the packet, as the client wrote it, including `$share/group/`. */
  readonly subscribe?: (client: Client, filter: string, qos: 0 | 1 | 2) => Answer;
  readonly unsubscribe?: (client: Client, filter: string) => Answer;
  /** Called once for each client that was admitted, however its connection ended. */
  readonly disconnect?: (client: Client, reason: CloseReason) => void;
}

export type CloseReason =
  | 'client'
  | 'connectionLost'
  | 'keepAlive'
  | 'connectTimeout'
  | 'malformed'
  | 'protocolError'
  | 'packetTooLarge'
  | 'slowReader'
  | 'overloaded'
  | 'takenOver'
  | 'refused'
  | 'administrative'
  | 'storeUnavailable'
  | 'internalError'
  | 'shutdown';

/** A packet that the broker refused or a connection that it closed. The client's strings may be long. */
export interface Incident {
  /**
   * `close` is a connection that the broker ended. `systemTopic` is a subscription to `$SYS`, which is granted but gets
   * no messages. The other kinds are refused packets.
   */
  readonly kind: 'connect' | 'publish' | 'subscribe' | 'close' | 'systemTopic';
  /** One of a closed set, as in the counters. */
  readonly reason: string;
  readonly detail?: string | undefined;
  /** Undefined if the client has none yet. */
  readonly clientId: string | undefined;
  readonly address: string;
  readonly topic?: string;
}

/** Plain counters that metrics and status read on demand. The store counts sessions, queues and its own drops. */
export interface BrokerCounters {
  connections: number;
  /** Clients admitted so far. */
  connects: number;
  /** Messages from clients and to clients, indexed by QoS. */
  readonly received: [number, number, number];
  readonly sent: [number, number, number];
  receivedBytes: number;
  sentBytes: number;
  /** How often `clientPublishLimit` paused a client. */
  throttled: number;
  readonly refusedConnects: Record<Refusal | 'unsupportedVersion' | 'invalidClientId', number>;
  readonly closed: Record<CloseReason, number>;
  /** Client messages that a hook or the store refused. */
  readonly dropped: Record<'refused', number>;
}
