// The steady clients of the day. Each sends at a fixed rate, whatever becomes of its requests, and every request is
// recorded with its time, so that verdict.ts can tell which failure it met.

import { once } from 'node:events';
import { Agent as PlainAgent, request as plainRequest } from 'node:http';
import { Agent as SecureAgent, request as secureRequest } from 'node:https';
import { WebSocket } from 'ws';
import { Sessions, tally } from '#test/support/clients/rolling-clients.ts';
import { EchoClient, status as grpcStatus } from '#test/support/servers/grpc-echo.ts';
import { answerOf, readText } from '../chaos/http1-clients.ts';
import { expectedBody } from '../chaos/origin.ts';
import { event } from '../chaos/socket-event.ts';
import { hosts, type Sites } from './sites.ts';

export interface Attempt {
  readonly client: string;
  readonly host: string;
  /** In milliseconds since 1970. */
  readonly began: number;
  readonly ended: number;
  /** Null for a correct response. */
  readonly fault: string | null;
  /** The connection was refused or broke. */
  readonly isCut: boolean;
}

/** Returns null on success, or else what was wrong. It throws when the connection was cut. */
type Send = (n: number) => Promise<string | null>;

const gapMs = 200;
const timeoutMs = 15_000;

export class SteadyClients implements Disposable {
  private attempts: Promise<Attempt>[] = [];
  private readonly open = new DisposableStack();

  constructor(sites: Sites) {
    const { open } = this;
    const plain = open.adopt(new PlainAgent({ keepAlive: true }), (agent) => agent.destroy());
    const secure = (): SecureAgent => open.adopt(new SecureAgent({ keepAlive: true }), (agent) => agent.destroy());
    const echoed = (n: number): Exchange => ({ path: `/${n}`, expected: `"path":"/${n}"` });
    const clients: [name: string, host: string, create: (target: Target) => Send][] = [
      ['site', hosts.site, (target) => http2(target, open)],
      ['new connections', hosts.site, (target) => http1(target, false, echoed)],
      ['workflow', hosts.workflow, (target) => http1(target, plain, order)],
      ['gRPC', hosts.grpc, (target) => grpc(target, open)],
      ['WebSocket', hosts.webSocket, (target) => webSocket(target, open)],
      ['quota', hosts.quota, (target) => http1(target, secure(), (n) => ({ ...echoed(n), key: 'key-of-paying' }))],
      ['spent quota', hosts.quota, (target) => http1(target, secure(), () => overQuota)],
      ['sale', hosts.sale, (target) => http2(target, open)],
      [
        'fragile',
        hosts.fragile,
        (target) => http1(target, secure(), (n) => ({ path: `/k/${n}`, expected: expectedBody(n) })),
      ],
    ];
    for (const [client, host, create] of clients) {
      const send = create({ address: sites.address, ca: sites.ca, host });
      let n = 0;
      open.use(setInterval(() => this.attempts.push(attempt({ client, host }, send(n++))), gapMs));
    }
  }

  /** Resolves with the requests that began since the last call, when all of them have ended. */
  take(): Promise<Attempt[]> {
    return Promise.all(this.attempts.splice(0));
  }

  [Symbol.dispose](): void {
    this.open.dispose();
  }
}

async function attempt(who: Pick<Attempt, 'client' | 'host'>, sent: Promise<string | null>): Promise<Attempt> {
  const began = Date.now();
  const late = Promise.withResolvers<string>();
  using _timer = setTimeout(() => late.resolve(`no response within ${timeoutMs} ms`), timeoutMs);
  const outcome = await Promise.race([sent, late.promise]).then(
    (fault) => ({ fault, isCut: false }),
    (error: unknown) => ({ fault: String(error), isCut: true }),
  );
  return { ...who, began, ended: Date.now(), ...outcome };
}

interface Target {
  readonly address: string;
  readonly ca: string;
  readonly host: string;
}

interface Exchange {
  readonly path: string;
  readonly key?: string;
  readonly status?: number;
  /** A part of the response's body. */
  readonly expected: string;
}

const overQuota: Exchange = { path: '/', key: 'key-of-spent', status: 429, expected: 'quota_exceeded' };

function order(n: number): Exchange {
  return { path: `/orders/${n}`, expected: `{"order":{"path":"/orders/${n}"},"payment":{"path":"/pay/${n}"}}` };
}

/** Without an agent, each request has its own TLS connection. */
function http1({ address, ca, host }: Target, agent: PlainAgent | false, exchange: (n: number) => Exchange): Send {
  const request = agent === false || agent instanceof SecureAgent ? secureRequest : plainRequest;
  return async (n) => {
    const { path, key, status = 200, expected } = exchange(n);
    const headers = { host, ...(key !== undefined && { 'x-api-key': key }) };
    const options = { host: address, servername: host, ca, path, headers, agent };
    const response = await answerOf(request(options).end());
    const text = await readText(response);
    return response.statusCode === status && text.includes(expected) ? null : wrong(response.statusCode, text);
  };
}

function wrong(status: unknown, text: string): string {
  return `status ${String(status)} ${text.slice(0, 100)}`.trim();
}

function http2(target: Target, open: DisposableStack): Send {
  const sessions = new Sessions({ ...target, plain: 80, secure: 443, over: false }, tally());
  open.defer(() => void sessions.close().catch(() => {}));
  const send = async (n: number): Promise<string | null> => {
    const stream = sessions.current().request({ ':path': `/${n}` });
    let [status, text] = [0, ''];
    stream.on('response', (headers) => (status = Number(headers[':status'])));
    stream.setEncoding('utf8').on('data', (more: string) => (text += more));
    await once(stream, 'close');
    if (status === 0 || stream.rstCode !== 0) throw new Error(`the stream was closed with code ${stream.rstCode}`);
    return status === 200 && text.includes(`"path":"/${n}"`) ? null : wrong(status, text);
  };
  // RFC 9113, 8.7: a stream that crossed a GOAWAY has not been processed, so clients send it again.
  return (n) =>
    send(n).catch((error: unknown) => (/REFUSED_STREAM/.test(String(error)) ? send(n) : Promise.reject(error)));
}

function grpc({ address, ca, host }: Target, open: DisposableStack): Send {
  const client = EchoClient.open(443, ca, address, {
    'grpc.default_authority': host,
    'grpc.ssl_target_name_override': host,
    // As by default, the client repeats a call that crossed a GOAWAY and was refused unprocessed, and no other.
    'grpc.enable_retries': 1,
    // Calls fail in the client while it waits to reconnect.
    'grpc.initial_reconnect_backoff_ms': 100,
    'grpc.max_reconnect_backoff_ms': 200,
  });
  open.defer(() => client.close());
  return async (n) => {
    const { code, details, messages } = await client.unary(`${n}`);
    if (code === grpcStatus.UNAVAILABLE && /connection (dropped|established)|ECONN|EPIPE/i.test(details)) {
      throw new Error(details);
    }
    return code === 0 && messages[0] === `${n}` ? null : wrong(code, details);
  };
}

/** A proxy that shuts down closes with 1001, and the client then sends its unanswered messages on a new connection. */
function webSocket({ address, ca, host }: Target, open: DisposableStack): Send {
  let current: { readonly socket: WebSocket; readonly opened: Promise<unknown> } | null = null;
  open.defer(() => current?.socket.terminate());
  // A connection that breaks between two messages fails the next message.
  let broken: Error | null = null;
  const connect = (): NonNullable<typeof current> => {
    const options = { headers: { host }, ca, servername: host };
    const socket = new WebSocket(`wss://${address}/ws`, options).setMaxListeners(0).on('error', () => {});
    const onClose = (code: number): void => {
      if (code !== 1001 && socket.listenerCount('message') === 0) broken = new Error(`closed with ${code}`);
    };
    return { socket, opened: event(socket, 'open').then(() => socket.once('close', onClose)) };
  };
  const send = async (n: number): Promise<null> => {
    if (broken !== null) {
      const error = broken;
      broken = null;
      throw error;
    }
    if (current === null || current.socket.readyState > WebSocket.OPEN) current = connect();
    const { socket, opened } = current;
    await opened;
    socket.send(`${n}`);
    const echo = Promise.withResolvers<null>();
    const onMessage = (data: Buffer): void => {
      if (String(data) === `${n}`) echo.resolve(null);
    };
    const onClose = (code: number): void =>
      code === 1001 ? echo.resolve(send(n)) : echo.reject(new Error(`closed with ${code}`));
    socket.on('message', onMessage).on('close', onClose);
    return echo.promise.finally(() => socket.off('message', onMessage).off('close', onClose));
  };
  return send;
}
