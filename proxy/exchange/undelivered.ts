// A sidecar that cannot connect to its application says so in its response. The caller then treats it like a refused
// connection: it may send any request to another instance.
//
// The header names the sidecar's own address. So it means nothing if an application has copied it from one of its own calls.

import type { Peer } from './exchange.ts';
import type { HeaderList } from './headers.ts';

const undeliveredHeader = 'x-mesh-undelivered';

export function markUndelivered(headers: HeaderList, { localAddress, localPort }: Peer): void {
  headers.set(undeliveredHeader, `${localAddress.includes(':') ? `[${localAddress}]` : localAddress}:${localPort}`);
}

/** Removes the mark, which is only for the next hop. Returns true if `endpoint` has set it. */
export function takeUndelivered(headers: HeaderList, endpoint: string): boolean {
  const marked = headers.get(undeliveredHeader);
  if (marked !== undefined) headers.delete(undeliveredHeader);
  return marked === endpoint;
}
