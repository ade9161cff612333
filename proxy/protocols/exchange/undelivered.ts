// A sidecar that cannot connect to its application says so in its response. The caller then treats it like a refused
// connection: it may send any request to another instance.
//
// Some applications copy request headers into their responses, so a client could forge the mark. Therefore every hop
// removes it from every response, callers believe only sidecars, and it must name the sidecar's own address.

import { joinHostPort } from '#proxy/common/primitives/net/address.ts';
import type { Peer, ResponseHead } from './exchange.ts';
import type { HeaderList } from './headers.ts';

const undeliveredHeader = 'x-mesh-undelivered';

export function markUndelivered(headers: HeaderList, { localAddress, localPort }: Peer): void {
  headers.set(undeliveredHeader, joinHostPort(localAddress, localPort));
}

/** Removes the mark, which is only for the next hop. Returns true if `endpoint` has set it. */
export function takeUndelivered({ status, headers }: ResponseHead, endpoint: string): boolean {
  const marked = headers.get(undeliveredHeader);
  if (marked === undefined) return false;
  headers.delete(undeliveredHeader);
  // gRPC reports UNAVAILABLE with the status 200.
  return marked === endpoint && (status === 503 || headers.get('grpc-status') === '14');
}
