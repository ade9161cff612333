// The servers that replace all others. Each opens when the gateway first connects to it, and speaks HTTP/1.1 and HTTP/2,
// with or without TLS. They answer as the current test says, and record what they get.

import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { createServer as createHttp, type IncomingMessage, type ServerResponse } from 'node:http';
import { createSecureServer, createServer as createHttp2 } from 'node:http2';
import { type AddressInfo, createServer, type Socket } from 'node:net';
import { gzipSync } from 'node:zlib';
import { selfMadeCertificate } from '#proxy/common/primitives/crypto/certificate.ts';
import { readAtMost } from '#proxy/common/process/outbound.ts';
import { sleep } from '#proxy/common/process/timers.ts';
import { maxBodyBytes } from './curl.ts';
import type { Answer, Script, Selector } from './format.ts';
import { loopback } from './network.ts';

export interface Message {
  readonly headers: ReadonlyMap<string, string>;
  readonly body: Buffer;
}

export interface Call extends Message {
  /** `host:port`. */
  readonly server: string;
  readonly method: string;
  readonly url: string;
  readonly httpVersion: string;
}

const echo: Answer = { status: 200, headers: [], delayMs: 0 };
const maxEchoedBytes = 1024;
/** RFC 6455 1.3. */
const webSocketId = '258EAFA5-E914-47DA-95CA-C5AB0DC85B11';

export class StandIns implements Disposable {
  /** The requests received since the current test began. */
  calls: Call[] = [];
  /** The servers that objects name or that were called, each with the names by which a test can mean it. */
  readonly known = new Map<string, Set<string>>();
  private readonly allNames = new Set<string>();
  private scripts: readonly Script[] = [];
  private readonly ports = new Map<string, Promise<number>>();
  private readonly sockets = new Map<Socket, string>();
  private readonly opened = new DisposableStack();
  private readonly identity = selfMadeCertificate(Date.now());

  add(server: string, alias = server): void {
    const names = this.known.getOrInsertComputed(server, () => new Set());
    for (const name of [server, alias].flatMap(namesOf)) {
      names.add(name);
      this.allNames.add(name);
    }
  }

  hasName(name: string): boolean {
    return name === '' || this.allNames.has(normalName(name));
  }

  /** Whether a test means this server by `name`. */
  isNamed(server: string, name: string): boolean {
    return name === '' || (this.known.get(server) ?? new Set(namesOf(server))).has(normalName(name));
  }

  selects({ server, path }: Selector, call: Call): boolean {
    return this.isNamed(call.server, server) && call.url.startsWith(path);
  }

  /** The first script that matches a request answers it. */
  begin(scripts: readonly Script[]): void {
    this.scripts = scripts.map((script) => ({ ...script, answers: [...script.answers] }));
    this.calls = [];
    if (scripts.every(({ answers }) => answers.length > 0)) return;
    for (const [socket, server] of this.sockets) if (this.isDown(server)) socket.destroy();
  }

  /** 0 if the server is down. */
  async portOf(server: string): Promise<number> {
    this.add(server);
    return this.isDown(server) ? 0 : await this.ports.getOrInsertComputed(server, () => this.open(server));
  }

  /** Opens a free port, which closes with the stand-ins. */
  async listen(accept: (socket: Socket) => void): Promise<number> {
    const server = createServer({ allowHalfOpen: true, noDelay: true }, (socket) =>
      accept(socket.on('error', () => socket.destroy())),
    );
    this.opened.defer(() => void server.close());
    await once(server.listen(0, loopback), 'listening');
    return (server.address() as AddressInfo).port;
  }

  [Symbol.dispose](): void {
    this.opened.dispose();
    for (const socket of this.sockets.keys()) socket.destroy();
  }

  private isDown(server: string): boolean {
    return this.scripts.some((script) => script.answers.length === 0 && this.isNamed(server, script.server));
  }

  private open(name: string): Promise<number> {
    const { certificate: cert, key } = this.identity;
    const http1 = createHttp({ keepAliveTimeout: 0, maxHeaderSize: 1024 * 1024 });
    const [http2, secure] = [createHttp2(), createSecureServer({ cert, key, allowHTTP1: true })];
    const servers: NodeJS.EventEmitter[] = [http1, http2, secure];
    for (const server of servers) {
      server.on('request', (request: IncomingMessage, response: ServerResponse) => {
        this.answer(name, request, response).catch(() => response.destroy());
      });
    }
    return this.listen((socket) => {
      this.sockets.set(socket, name);
      socket.on('close', () => this.sockets.delete(socket));
      socket.once('data', (first: Buffer) => {
        socket.pause().unshift(first);
        // 22 begins a TLS handshake.
        if (first[0] === 22) secure.emit('connection', socket);
        else if (first.toString('latin1', 0, 4) === 'PRI ') http2.emit('connection', socket);
        else http1.emit('connection', socket.resume());
      });
    });
  }

  private async answer(server: string, request: IncomingMessage, response: ServerResponse): Promise<void> {
    const { method = '', url = '', httpVersion } = request;
    // Recorded before its body ends, because a request that is cut off has still reached the server.
    const call = { server, method, url, httpVersion, headers: headersOf(request), body: Buffer.alloc(0) as Buffer };
    this.calls.push(call);
    const answers = this.scripts.find((script) => this.selects(script, call))?.answers ?? [];
    const answer = (answers.length > 1 ? answers.shift() : answers[0]) ?? echo;
    call.body = (await readAtMost(request, maxBodyBytes)) ?? call.body;
    const key = call.headers.get('sec-websocket-key');
    if (answer === echo && key !== undefined) {
      const accept = createHash('sha1').update(`${key}${webSocketId}`).digest('base64');
      response.writeHead(101, { connection: 'Upgrade', upgrade: 'websocket', 'sec-websocket-accept': accept }).end();
      return;
    }
    if (answer.delayMs > 0) await sleep(answer.delayMs, { ref: false });
    response.statusCode = answer.status;
    for (const [name, value] of answer.headers) response.appendHeader(name, Buffer.from(value).toString('latin1'));
    if (!response.hasHeader('content-type'))
      response.setHeader('content-type', answer.body === undefined ? 'application/json' : 'text/plain');
    const body = answer.body ?? described(call);
    response.end(response.getHeader('content-encoding') === 'gzip' ? gzipSync(body) : body);
  }
}

/** By name in lower case. Repeated headers are joined with commas. */
export function headersOf({ rawHeaders: raw }: IncomingMessage): Map<string, string> {
  const headers = new Map<string, string>();
  for (let i = 0; i < raw.length; i += 2) {
    const name = (raw[i] ?? '').toLowerCase().replace(':authority', 'host');
    const value = Buffer.from(raw[i + 1] ?? '', 'latin1').toString();
    headers.set(name, headers.has(name) ? `${headers.get(name)}, ${value}` : value);
  }
  return headers;
}

function normalName(name: string): string {
  return name.toLowerCase().replace(/^localhost(?=:|$)/, loopback);
}

/** `cart.shop.svc:80` is also `80`, `cart`, `cart.shop`, `cart:80` and so on. */
function namesOf(server: string): string[] {
  const [, host = '', port = ''] = /^(.*):(.*)$/.exec(server) ?? [];
  const short = /^(([^.]+)\.[^.]+)\.svc(?:\.|$)/.exec(host)?.slice(1) ?? [];
  return [port, ...[host, ...short].flatMap((name) => [name, `${name}:${port}`])];
}

function described({ server, headers, body, ...line }: Call): Buffer {
  const content = { headers: Object.fromEntries(headers), body: body.toString('utf8', 0, maxEchoedBytes) };
  return Buffer.from(JSON.stringify({ server: server.replace(`${loopback}:`, ''), ...line, ...content }));
}
