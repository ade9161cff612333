// Protects a port that only programs on this machine may use. Listening on loopback is not enough: a website can make
// the browser send requests there, and can read the responses by pointing its own name at 127.0.0.1 (DNS rebinding).

import type { IncomingHttpHeaders } from 'node:http';

export interface LocalRequest {
  readonly headers: IncomingHttpHeaders;
  readonly socket: { readonly remoteAddress?: string | undefined };
}

/** `localhost` or a loopback address, with or without IPv6 brackets. */
export function isLoopback(host: string): boolean {
  return /^(?:localhost|::1|\[::1\]|(?:::ffff:)?127(?:\.\d{1,3}){3})$/i.test(host);
}

/** Why the request must get 403, or null. Pages that the port itself serves may send requests to it. */
export function whyNotLocal({ headers, socket }: LocalRequest): string | null {
  if (!isLoopback(socket.remoteAddress ?? '')) return 'This port only accepts connections from the same machine.';
  const { host = '', origin, 'sec-fetch-site': site = 'none' } = headers;
  if (!isLoopback(host.replace(/:\d*$/, ''))) return 'This port only accepts requests to localhost or 127.0.0.1.';
  const foreignOrigin = origin !== undefined && origin.toLowerCase() !== `http://${host.toLowerCase()}`;
  const foreignSite = site !== 'none' && site !== 'same-origin';
  return foreignOrigin || foreignSite ? 'This port does not accept requests from other websites.' : null;
}
