// Limits for unauthenticated peers on the operator's ports, the same for proxies and the API server.
// UnverifiedConnections enforces the connection limit.

export const unverifiedLimits = {
  connections: 256,
  /** Milliseconds for a handshake, and for each step after it until the peer is known. */
  stepMs: 5_000,
};

/** Milliseconds between renewals of server certificates. */
export const certificateMs = 86_400_000;

/** The product's own components and API servers never need an older version. */
export const oldestTls = 'TLSv1.3';
