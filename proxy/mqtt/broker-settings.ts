import type { BrokerSettings } from './broker-types.ts';

export const defaultBrokerSettings: BrokerSettings = {
  anonymous: false,
  brokerMode: true,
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
