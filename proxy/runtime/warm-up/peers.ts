// The client and the server at the two ends of a warm-up. Their messages vary, because V8 only compiles the branches
// that have run.

import { connect, type Socket } from 'node:net';
import { ListenSockets } from '#proxy/listeners/listen-sockets.ts';
import { answerLimits, connectionLimits } from '#proxy/protocols/http/limits.ts';
import { ownSocket, readCheaply, resetSocket } from '#proxy/protocols/http/socket-events.ts';
import { MessageParser, parseEvent } from '#proxy/protocols/http1/parser.ts';
import { warmUpHost } from './units.ts';

const browserFields = [
  'User-Agent: Mozilla/5.0 (compatible; easegress warm-up)',
  'Accept: text/html,*/*;q=0.8',
  'Accept-Language: en',
  'Accept-Encoding: gzip, br',
  `Referer: https://${warmUpHost}/`,
  'Sec-Fetch-Mode: cors',
  'Cookie: a=b',
  'Connection: keep-alive',
];
const requests = [
  message(['GET /api/items?page=1 HTTP/1.1', `Host: ${warmUpHost}`, ...browserFields]),
  message(['GET / HTTP/1.1', `host: ${warmUpHost}:80`, 'user-agent: easegress']),
  message(['GET /assets/index.html HTTP/1.1', `Host: ${warmUpHost}`, ...browserFields.map((f) => f.toLowerCase())]),
  message(['POST /api HTTP/1.1', `Host: ${warmUpHost}`, 'Content-Type: text/plain', 'Content-Length: 2'], 'ok'),
];

const serverFields = ['Server: easegress', 'Date: Thu, 01 Jan 1970 00:00:00 GMT', 'Content-Type: text/plain'];
const responses = [
  message(['HTTP/1.1 200 OK', ...serverFields, 'Content-Length: 2500', 'Connection: keep-alive'], 'x'.repeat(2500)),
  message(['HTTP/1.1 200 OK', 'content-length: 2', 'keep-alive: timeout=5'], 'ok'),
  message(['HTTP/1.1 200 OK', ...serverFields, 'Transfer-Encoding: chunked'], '2\r\nok\r\n0\r\n\r\n'),
  message(['HTTP/1.1 404 Not Found', ...serverFields, 'Content-Length: 100'], 'x'.repeat(100)),
  message(['HTTP/1.1 304 Not Modified', ...serverFields]),
];
const closingResponse = message(['HTTP/1.1 204 No Content', 'Connection: close']);

/** Connections are renewed, since a new proxy gets all its clients at once and has no upstream connections yet. */
const requestsPerConnection = 40;

export interface SteppedClient {
  /** Resolves with the status of the response, or with 0 if the connection has closed. */
  ask(): Promise<number>;
  leave(): void;
}

export class WarmUpPeers implements Disposable {
  /** The number of responses that have come back through the gateways. */
  answered = 0;
  /** While this is set, the server leaves requests unanswered. */
  hangs = false;
  readonly server = new ListenSockets(
    (socket) => this.serve(socket),
    () => {},
  );
  private readonly sockets = new Set<Socket>();

  async listen(): Promise<void> {
    const listenOn = (host: string) => this.server.listen({ host, port: 0, reusePort: false });
    await listenOn('127.0.0.1').catch(() => listenOn('::1'));
  }

  /** Sends a series of requests on a new connection. Rejects if one of them fails. */
  sendRequests(port: number): Promise<void> {
    return new Promise((resolve, reject) => {
      const socket = connect({ host: this.server.host, port, noDelay: true });
      const parser = new MessageParser('response', answerLimits);
      let sent = 0;
      const send = (): void => void socket.write(requests[sent++ % requests.length] as Buffer);
      socket.on('error', reject);
      socket.on('close', () => (sent < requestsPerConnection ? reject(new Error('connection closed')) : resolve()));
      this.readMessages(socket, parser, () => {
        if (parser.status >= 500) return reject(new Error(`status ${parser.status}`));
        this.answered++;
        if (sent < requestsPerConnection) send();
        else socket.destroy();
      });
      send();
    });
  }

  /** Opens a connection that sends a request whenever it is asked to. */
  openClient(port: number): SteppedClient {
    const socket = connect({ host: this.server.host, port, noDelay: true });
    const parser = new MessageParser('response', answerLimits);
    let onStatus = (_status: number): void => {};
    socket.on('close', () => onStatus(0));
    this.readMessages(socket, parser, () => onStatus(parser.status));
    return {
      ask: () =>
        new Promise((resolve) => {
          onStatus = resolve;
          if (socket.destroyed) resolve(0);
          else socket.write(requests[0] as Buffer);
        }),
      leave: () => resetSocket(socket),
    };
  }

  [Symbol.dispose](): void {
    this.server.close();
    for (const socket of this.sockets) socket.destroy();
  }

  private serve(socket: Socket): void {
    let served = 0;
    this.readMessages(socket, new MessageParser('request', connectionLimits), () => {
      if (this.hangs) return;
      socket.write(
        ++served < requestsPerConnection ? (responses[served % responses.length] as Buffer) : closingResponse,
      );
    });
    socket.resume();
  }

  private readMessages(socket: Socket, parser: MessageParser, onMessage: () => void): void {
    this.sockets.add(socket);
    ownSocket(socket, {
      receive(data) {
        for (let event = parser.next(data, 0); event !== parseEvent.more; event = parser.next(data, parser.offset)) {
          if (event === parseEvent.failed) return void socket.destroy();
          if (event === parseEvent.end || (event === parseEvent.head && !parser.hasBody)) onMessage();
        }
      },
      inputEnded: () => socket.destroy(),
      drained() {},
      closed: () => this.sockets.delete(socket),
    });
    readCheaply(socket);
  }
}

function message(head: readonly string[], body = ''): Buffer {
  return Buffer.from(`${head.join('\r\n')}\r\n\r\n${body}`);
}
