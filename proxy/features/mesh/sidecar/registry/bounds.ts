export const registryBounds = {
  /** Each listed service costs a file descriptor. */
  services: 5000,
  /** Per port. A Consul client has one connection for each service that it watches. */
  connections: 8192,
  /** Per connection of a Nacos client. */
  subscriptions: 10_000,
  /** A larger body is acknowledged, but not read. */
  bodyBytes: 1024 * 1024,
} as const;
