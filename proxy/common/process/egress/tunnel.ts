// Opens a connection for a call to which the company's HTTP proxy applies. Cleartext calls use CONNECT too (RFC 9110
// 9.3.6). Otherwise the password would travel in a tenant's request, which a proxy can echo in an error page or for TRACE.

import { once } from 'node:events';
import { type IncomingMessage, request as requestPlainly } from 'node:http';
import { request as requestSecurely } from 'node:https';
import { connect, isIP, type Socket } from 'node:net';
import { unescape } from 'node:querystring';
import { messageOf } from '../../primitives/errors.ts';
import { joinHostPort } from '../../primitives/net/address.ts';
import { explained } from '../../primitives/net/outbound-errors.ts';
import { proxyVariable, serverOfUrl } from '../../primitives/net/proxy-variables.ts';
import { socketLookup } from '../dns/name-cache.ts';
import { parseProxyUrl } from './flags.ts';
import { type Destination, httpProxyFor, isBehindProxy } from './route.ts';
import { trustSystemCas } from './system-cas.ts';

const tcpKeepAliveMs = 60_000;

/**
 * Resolves with a socket that leads to the destination, before any TLS handshake with it. The socket is direct if DNS
 * shows that the name is local. `allows` is the connect policy. `signal` has no effect once the socket is connected.
 */
export async function openTunnel(
  to: Destination,
  allows: (address: string) => boolean,
  signal: AbortSignal,
): Promise<Socket> {
  const isProxied = await isBehindProxy(to.host, allows);
  signal.throwIfAborted();
  const socket = await (isProxied ? askProxy(to, signal) : connectDirectly(to, allows, signal));
  return socket.setNoDelay(true).setKeepAlive(true, tcpKeepAliveMs);
}

async function connectDirectly(
  { host, port }: Destination,
  allows: (address: string) => boolean,
  signal: AbortSignal,
): Promise<Socket> {
  const socket = connect({ host, port, lookup: socketLookup(allows) });
  try {
    await once(socket, 'connect', { signal });
    return socket;
  } catch (error) {
    socket.destroy();
    throw error;
  }
}

async function askProxy(to: Destination, signal: AbortSignal): Promise<Socket> {
  const url = parseProxyUrl(httpProxyFor(to), proxyVariable(to));
  const { scheme, host, port } = serverOfUrl(url);
  const authority = joinHostPort(to.host, to.port);
  const login = Buffer.from(unescape(`${url.username}:${url.password}`)).toString('base64');
  if (scheme === 'https') trustSystemCas();
  // The administrator chose the proxy, so the connect policy does not judge its address.
  const request = (scheme === 'https' ? requestSecurely : requestPlainly)({
    host,
    port,
    servername: isIP(host) === 0 ? host : '',
    lookup: socketLookup(),
    agent: false,
    method: 'CONNECT',
    path: authority,
    headers: {
      Host: authority,
      Connection: 'keep-alive',
      'User-Agent': 'easegress',
      ...(url.username !== '' && { 'Proxy-Authorization': `Basic ${login}` }),
    },
  });
  const answer = await once(request.end(), 'connect', { signal }).catch((cause: unknown) => {
    request.on('error', () => {}).destroy();
    throw new Error(`no answer from the HTTP proxy ${url.host}: ${messageOf(explained(cause, signal))}`, { cause });
  });
  // These are the arguments of the event, which Node emits for every status.
  const [{ statusCode: status = 0 }, socket, rest] = answer as [IncomingMessage, Socket, Buffer];
  if (status >= 200 && status < 300) {
    if (rest.length > 0) socket.unshift(rest);
    return socket;
  }
  socket.destroy();
  const remedy =
    status === 401 || status === 407
      ? 'check the user name and password for the proxy'
      : 'check that the proxy allows and reaches that host and port, or add the host to NO_PROXY';
  throw new Error(`the HTTP proxy ${url.host} responds with ${status} to CONNECT ${authority}; ${remedy}`);
}
