// The client side of the filters' contract suite, in each protocol. A protocol joins the suite by being in `protocols`.

import { Agent, type IncomingHttpHeaders, request } from 'node:http';
import { connect, constants } from 'node:http2';
import type { Readable, Writable } from 'node:stream';
import { startBridge } from '../../clients/quic-client.ts';

export interface Question {
  readonly method: string;
  readonly host: string;
  readonly path: string;
  readonly headers: Readonly<Record<string, string>>;
}

export interface Reply {
  readonly status: number;
  readonly headers: IncomingHttpHeaders;
  /** The body as it was sent. After a 101, the server's side of the tunnel. */
  readonly body: Readable;
  /** After a 101, the client's side of the tunnel. */
  readonly tunnel?: Writable;
  /** Available once the body has ended. */
  readonly trailers: () => NodeJS.Dict<unknown>;
}

export interface Call {
  /** The caller ends it. */
  readonly upload: Writable;
  readonly reply: Promise<Reply>;
  /** Aborts the request. */
  readonly leave: () => void;
}

export interface Client extends Disposable {
  readonly open: (question: Question) => Call;
}

export interface Protocol {
  readonly name: string;
  readonly upgrades: boolean;
  readonly carriesGrpc: boolean;
  /** It connects to the port with TLS. */
  readonly isSecure?: boolean;
  readonly connect: (port: number) => Client | Promise<Client>;
}

export const protocols: readonly Protocol[] = [
  { name: 'HTTP/1.1', upgrades: true, carriesGrpc: false, connect: http1 },
  { name: 'HTTP/2', upgrades: false, carriesGrpc: true, connect: http2 },
  { name: 'HTTP/3', upgrades: false, carriesGrpc: true, isSecure: true, connect: http3 },
];

/** Connections are reused, so stray bytes after a bodiless response break a later response. */
function http1(port: number): Client {
  const agent = new Agent({ keepAlive: true });
  return {
    open({ method, host, path, headers }) {
      const upload = request({ agent, host: '127.0.0.1', port, method, path, headers: { host, ...headers } });
      const reply = new Promise<Reply>((resolve, reject) => {
        upload.on('error', reject);
        upload.on('response', (body) => {
          body.on('error', () => {});
          resolve({ status: body.statusCode ?? 0, headers: body.headers, body, trailers: () => body.trailers });
        });
        upload.on('upgrade', (head, socket, rest) => {
          socket.on('error', () => {}).unshift(rest);
          resolve({ status: 101, headers: head.headers, body: socket, tunnel: socket, trailers: () => ({}) });
        });
      });
      return { upload, reply, leave: () => upload.destroy() };
    },
    [Symbol.dispose]: () => agent.destroy(),
  };
}

/** Uses one connection per host, because the gateway limits the open streams and the resets of each connection. */
function http2(port: number): Client {
  const sessions = new Map<string, ReturnType<typeof connect>>();
  return {
    open({ method, host, path, headers }) {
      const session = sessions.get(host) ?? connect(`http://127.0.0.1:${port}`).on('error', () => {});
      sessions.set(host, session);
      const endStream = method === 'GET' || method === 'HEAD';
      const stream = session.request(
        { ':method': method, ':authority': host, ':path': path, ...headers },
        { endStream },
      );
      let trailers = {};
      stream.on('trailers', (fields) => (trailers = fields));
      const reply = new Promise<Reply>((resolve, reject) => {
        stream.on('error', reject).on('close', () => reject(new Error('the stream was closed without a response')));
        stream.on('response', (head) =>
          resolve({ status: Number(head[':status']), headers: head, body: stream, trailers: () => trailers }),
        );
      });
      return { upload: stream, reply, leave: () => stream.close(constants.NGHTTP2_CANCEL) };
    },
    [Symbol.dispose]() {
      for (const session of sessions.values()) session.destroy();
    },
  };
}

async function http3(port: number): Promise<Client> {
  const parts = new DisposableStack();
  const bridge = parts.use(await startBridge({ address: `127.0.0.1:${port}` }));
  return { open: parts.use(http2(bridge.port)).open, [Symbol.dispose]: () => parts.dispose() };
}
