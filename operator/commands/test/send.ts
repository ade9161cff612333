// Sends the request of a test to the gateway, over HTTP/1.1 on a connection of its own.

import { once } from 'node:events';
import { type IncomingMessage, request as httpRequest } from 'node:http';
import { isIP } from 'node:net';
import { connect as connectTls } from 'node:tls';
import { contentDecoders } from '#proxy/common/primitives/content-codings.ts';
import { unbracketed } from '#proxy/common/primitives/net/address.ts';
import { sizeText } from '#proxy/common/primitives/text/wording.ts';
import { readAtMost } from '#proxy/common/process/outbound.ts';
import { maxBodyBytes, type TestRequest } from './curl.ts';
import { connectDirectly } from './network.ts';
import { headersOf, type Message } from './stand-ins.ts';

export interface Reply extends Message {
  readonly status: number;
}

/** Cookies by name, for each jar and host. */
export type Jars = Map<string, Map<string, string>>;

interface Sending {
  readonly port: number;
  readonly token: string | undefined;
  /** The cookies of a logged-in user. */
  readonly session: readonly string[];
  readonly jars: Jars;
  readonly signal: AbortSignal;
  readonly connected: (clientPort: number) => void;
}

export async function send(
  request: TestRequest,
  { port, token, session, jars, signal, connected }: Sending,
): Promise<Reply> {
  const { method, url, proxy } = request;
  const jar = (name = '') => jars.getOrInsertComputed(`${name} ${url.hostname}`, () => new Map<string, string>());
  const cookies = [...session, ...jar(request.jars.from).values()].join('; ');
  const texts = [(proxy === undefined ? '' : url.origin) + request.target, ...request.headers.flat()];
  if (cookies !== '') texts.push('Cookie', cookies);
  const hasPlace = texts.some((text) => text.includes('$TOKEN'));
  if (hasPlace && token === undefined)
    throw new Error('the request has $TOKEN; add a line such as: token {"sub": "ada"}');
  if (!hasPlace && token !== undefined) texts.push('Authorization', 'Bearer $TOKEN');
  const [path, ...headers] = texts.map((text) =>
    Buffer.from(text.replaceAll('$TOKEN', token ?? '')).toString('latin1'),
  );
  let socket = connectDirectly(port);
  try {
    await once(socket, 'connect');
    connected(socket.localPort ?? 0);
    const { protocol, hostname } = proxy ?? url;
    const servername = isIP(unbracketed(hostname)) === 0 ? hostname : '';
    if (protocol === 'https:') {
      socket = connectTls({ socket, servername, ...request.identity });
      // Node ends a request whose socket has unread bytes, and the server's part of the handshake counts as such.
      await once(socket, 'secureConnect', { signal });
    }
    const response = await new Promise<IncomingMessage>((resolve, reject) => {
      const sent = httpRequest({ method, path, headers, signal, createConnection: () => socket }, resolve);
      sent.on('upgrade', resolve).on('connect', resolve).on('error', reject).end(request.body);
    });
    for (const cookie of request.jars.to === undefined ? [] : (response.headers['set-cookie'] ?? []))
      jar(request.jars.to).set(cookie.replace(/=.*/, ''), cookie.replace(/;.*/, ''));
    return { status: response.statusCode ?? 0, headers: headersOf(response), body: await bodyOf(response) };
  } finally {
    socket.destroy();
  }
}

async function bodyOf(response: IncomingMessage): Promise<Buffer> {
  const bytes = response.statusCode === 101 ? Buffer.alloc(0) : await readAtMost(response, maxBodyBytes);
  if (bytes === null) throw new Error(`the response is longer than ${sizeText(maxBodyBytes)}`);
  const decode = contentDecoders.get(response.headers['content-encoding'] ?? '');
  return decode === undefined || bytes.length === 0 ? bytes : decode(bytes, { maxOutputLength: maxBodyBytes });
}
