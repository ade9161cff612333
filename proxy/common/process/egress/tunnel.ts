// Opens a connection for a call to which the company's HTTP proxy applies. Cleartext calls ask for a tunnel too (CONNECT,
// RFC 9110 9.3.6), which carries any protocol and keeps the proxy's password out of a tenant's request. Where the proxy
// refuses that tunnel, as Squid does by default, cleartext requests are sent in absolute form (absolute-form.ts).

import { once } from 'node:events';
import { type IncomingMessage, request as requestPlainly } from 'node:http';
import { connect, isIP, type Socket } from 'node:net';
import { unescape } from 'node:querystring';
import { connect as connectSecurely } from 'node:tls';
import { messageOf } from '../../primitives/errors.ts';
import { joinHostPort } from '../../primitives/net/address.ts';
import { explained } from '../../primitives/net/outbound-errors.ts';
import { proxyVariable, serverOfUrl } from '../../primitives/net/proxy-variables.ts';
import { RecentTexts } from '../../primitives/text/recent-texts.ts';
import { socketLookup } from '../dns/name-cache.ts';
import { inAbsoluteForm, type ProxyLeg, proxyRefusal } from './absolute-form.ts';
import { parseProxyUrl } from './flags.ts';
import { type Destination, httpProxyFor, isBehindProxy } from './route.ts';
import { trustSystemCas } from './system-cas.ts';

const tcpKeepAliveMs = 60_000;
/** How long the proxy is not asked again for a tunnel that it has refused. Its log would get a denial for every call. */
export const refusedTunnelMs = 60_000;
/** When each refused tunnel may be asked for again. The key is the proxy's address and the destination. */
const refusedTunnels = new RecentTexts<{ readonly until: number }>(64 * 1024);
/** The statuses with which a proxy refuses the method CONNECT, or its port. */
const refusesMethod = new Set([403, 405, 501]);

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
  const socket = await (isProxied
    ? throughProxy(to, signal)
    : connected(connect({ host: to.host, port: to.port, lookup: socketLookup(allows) }), 'connect', signal));
  return socket.setNoDelay(true).setKeepAlive(true, tcpKeepAliveMs);
}

async function connected(socket: Socket, event: 'connect' | 'secureConnect', signal: AbortSignal): Promise<Socket> {
  try {
    await once(socket, event, { signal });
    return socket;
  } catch (error) {
    socket.destroy();
    throw error;
  }
}

async function throughProxy(to: Destination, signal: AbortSignal): Promise<Socket> {
  const url = parseProxyUrl(httpProxyFor(to), proxyVariable(to));
  const login = Buffer.from(unescape(`${url.username}:${url.password}`)).toString('base64');
  const authority = joinHostPort(to.host, to.port);
  const leg = { proxy: url.host, authority, authorization: url.username === '' ? null : `Basic ${login}` };
  const noAnswer = (cause: unknown): never => {
    throw new Error(`no answer from the HTTP proxy ${url.host}: ${messageOf(explained(cause, signal))}`, { cause });
  };
  const needsTunnel = to.scheme !== 'http' || to.isHttp1 !== true;
  const key = `${url.host} ${authority}`;
  if (needsTunnel || (refusedTunnels.get(key)?.until ?? 0) <= performance.now()) {
    const socket = await connectToProxy(url, signal).catch(noAnswer);
    const status = await askForTunnel(socket, leg, signal).catch(noAnswer);
    if (status >= 200 && status < 300) return socket;
    socket.destroy();
    if (needsTunnel || !refusesMethod.has(status)) throw proxyRefusal(leg, status, `CONNECT ${authority}`);
    refusedTunnels.set(key, { until: performance.now() + refusedTunnelMs });
  }
  return inAbsoluteForm(await connectToProxy(url, signal).catch(noAnswer), leg);
}

/** The administrator chose the proxy, so the connect policy does not judge its address. */
function connectToProxy(url: URL, signal: AbortSignal): Promise<Socket> {
  const { scheme, host, port } = serverOfUrl(url);
  const options = { host, port, lookup: socketLookup() };
  if (scheme === 'http') return connected(connect(options), 'connect', signal);
  trustSystemCas();
  return connected(connectSecurely({ ...options, servername: isIP(host) === 0 ? host : '' }), 'secureConnect', signal);
}

/** Resolves with the status of the proxy's response. */
async function askForTunnel(socket: Socket, leg: ProxyLeg, signal: AbortSignal): Promise<number> {
  const request = requestPlainly({
    createConnection: () => socket,
    method: 'CONNECT',
    path: leg.authority,
    headers: {
      Host: leg.authority,
      Connection: 'keep-alive',
      'User-Agent': 'easegress',
      ...(leg.authorization !== null && { 'Proxy-Authorization': leg.authorization }),
    },
  });
  const answer = await once(request.end(), 'connect', { signal }).catch((error: unknown) => {
    request.on('error', () => {}).destroy();
    throw error;
  });
  // These are the arguments of the event, which Node emits for every status.
  const [{ statusCode: status = 0 }, , firstBytes] = answer as [IncomingMessage, Socket, Buffer];
  if (firstBytes.length > 0) socket.unshift(firstBytes);
  return status;
}
