// Sends one HTTP/1.1 request through an HTTP proxy that gives no tunnel. The caller uses the socket as if it led to the
// server, and the request line is rewritten to name the server (RFC 9112 3.2.2).
//
// The request then carries the proxy's password, and its sender may be a tenant. So whatever would quote the request is
// stopped: TRACE, and the proxy's own error pages.

import type { Socket } from 'node:net';

/** A company's HTTP proxy, its credentials, and the server to which that proxy forwards a request. */
export interface ProxyLeg {
  /** The proxy's host and port. */
  readonly proxy: string;
  /** The server's host and port. */
  readonly authority: string;
  /** The value of `Proxy-Authorization`. */
  readonly authorization: string | null;
}

const endOfHead = '\r\n\r\n';
const maxHeadBytes = 128 * 1024;
const requestLine = /^(?!TRACE )([\w-]+) (\/\S*) HTTP\/1\.1\r\n/i;
const errorOfProxy = /^HTTP\/1\.\d 407|\nx-squid-error:|\nproxy-status:.*;\s*error=/i;

export function proxyRefusal({ proxy }: ProxyLeg, status: number, request: string): Error {
  const remedy =
    status === 401 || status === 407
      ? 'check the user name and password for the proxy'
      : 'check that the proxy allows and reaches that host and port, or add the host to NO_PROXY';
  return new Error(`the HTTP proxy ${proxy} responds with ${status} to ${request}; ${remedy}`);
}

/** `socket` is connected to the proxy. The caller's first write must contain the whole head of the request. */
export function inAbsoluteForm(socket: Socket, leg: ProxyLeg): Socket {
  const write = socket.write.bind(socket) as (...args: unknown[]) => boolean;
  socket.write = (data: string | Uint8Array, ...rest: unknown[]): boolean => {
    socket.write = write;
    const encoding = rest.find((argument) => typeof argument === 'string') as BufferEncoding | undefined;
    const bytes = typeof data === 'string' ? Buffer.from(data, encoding) : Buffer.from(data);
    const request = rewritten(bytes.toString('latin1'), leg);
    if (request === null) {
      const problem = `the HTTP proxy ${leg.proxy} refuses CONNECT ${leg.authority}, which upgrades and TRACE need`;
      socket.destroy(new Error(`${problem}; allow that port in the proxy, or add the host to NO_PROXY`));
    }
    const callback = rest.find((argument) => typeof argument === 'function');
    return write(request ?? '', 'latin1', callback);
  };
  stopErrorPage(socket, leg);
  return socket;
}

/** Returns null for a request that needs a tunnel. */
function rewritten(request: string, { authority, authorization }: ProxyLeg): string | null {
  const [line, method, target] = requestLine.exec(request) ?? [];
  const headLength = request.indexOf(endOfHead);
  if (line === undefined || headLength < 0 || /\nupgrade:/i.test(request.slice(0, headLength))) return null;
  const start = [
    `${method} http://${authority}${target} HTTP/1.1`,
    // Only the first request of a connection is rewritten. A proxy removes the fields that `Connection` names.
    'Connection: close, Proxy-Authorization',
    // A health check or a key set must come from the server, and not from the proxy's cache.
    'Cache-Control: no-cache',
    ...(authorization === null ? [] : [`Proxy-Authorization: ${authorization}`]),
  ];
  return `${start.join('\r\n')}\r\n${request.slice(line.length)}`;
}

/** Holds back each head of the response until it is whole, and fails the socket if the proxy has made the response. */
function stopErrorPage(socket: Socket, leg: ProxyLeg): void {
  const push = socket.push.bind(socket);
  let held = '';
  socket.push = (data: Buffer | null): boolean => {
    if (data === null) return push(null);
    held += data.toString('latin1');
    for (let end = held.indexOf(endOfHead); end >= 0; end = held.indexOf(endOfHead)) {
      const head = held.slice(0, end + endOfHead.length);
      const status = Number(head.split(' ', 2)[1]);
      if (status >= 400 && errorOfProxy.test(head)) {
        socket.destroy(proxyRefusal(leg, status, `a request for http://${leg.authority}`));
        return false;
      }
      if (!(status < 200)) {
        socket.push = push;
        return push(Buffer.from(held, 'latin1'));
      }
      held = held.slice(head.length);
      push(Buffer.from(head, 'latin1'));
    }
    if (held.length > maxHeadBytes) socket.destroy(new Error(`the HTTP proxy ${leg.proxy} sends no valid response`));
    return true;
  };
}
