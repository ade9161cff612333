import type { BrokerSettings } from './broker-types.ts';

export const defaultBrokerSettings: BrokerSettings = {
  refusesNewClients: false,
  anonymous: false,
  brokerMode: true,
  usernameClaim: undefined,
  usernameFromCertificate: false,
  passwords: undefined,
  protectsSessions: false,
  closesOnForbidden: false,
  maxConnections: 0,
  connectionLimit: undefined,
  clientPublishLimit: undefined,
  maxPacketBytes: 4 * 1024 * 1024,
  receiveMaximum: 256,
  topicAliasMaximum: 32,
  connectTimeoutMs: 30_000,
  writeTimeoutMs: 60_000,
  retryIntervalMs: 0,
};

/** Limits that are not configurable. */
export const fixedLimits = {
  /** Leaves room for a will, a user name and a password of the largest size. */
  connectBytes: 256 * 1024,
  /** After a reconnect, some clients repeat all their subscriptions in one packet. */
  filtersInPacket: 10_000,
  /** Each pair costs about 100 bytes of memory for 5 bytes of a packet. */
  userProperties: 1024,
  /** Incomplete packets of all connections. Above it, a connection may hold only `alwaysBufferedBytes`. */
  bufferedBytes: 128 * 1024 * 1024,
  alwaysBufferedBytes: 64 * 1024,
} as const;
