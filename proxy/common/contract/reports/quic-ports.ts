// The fleet topic `quic`, by which the HTTP/3 ports of a fleet find each other. It has two kinds of entries:
//
//   port KEYS        HOST:PORT   a port that serves, with the keys that recognise its connection IDs and sign its relayed packets
//   released SECRET  (empty)     a port that has ended for good, with the secret from which its stateless resets are derived
//
// Keys and secrets are base64url. The keys are confidential, so no page shows this topic.

import { joinHostPort } from '#proxy/common/primitives/net/address.ts';

export type QuicPorts = Readonly<Record<string, { readonly value: string | number; readonly ageMs: number }>>;

/** A port that listens on all addresses reports only `:PORT`. Adds `host`, at which other proxies reach this proxy. */
export function withOwnAddress(values: Readonly<Record<string, unknown>>, host: string): QuicPorts {
  // The topic's schema has validated the values.
  const entries = Object.entries(values as QuicPorts).map(([key, { value, ageMs }]) => {
    const port = /^:(\d+)$/.exec(String(value))?.[1];
    return [key, { value: port === undefined ? value : joinHostPort(host, port), ageMs }] as const;
  });
  return Object.fromEntries(entries);
}
