// Clients outside the Pod network that keep sending while a test disturbs the cluster: GET and POST with bodies, on
// keep-alive and on new connections. Every response is compared with what was sent.

import { setTimeout as sleep } from 'node:timers/promises';
import { expect } from 'vitest';
import { KeptConnection, type Answer } from '../clients/answers.ts';

export interface LoadTarget {
  readonly address: string;
  readonly host: string;
  /** Additional header lines, each with its line ending. */
  readonly headers?: string;
  /** A request fails after this long. Default: never. */
  readonly timeoutMs?: number;
}

export interface LoadResult {
  sent: number;
  /** Correct responses. */
  ok: number;
  /** Connections closed at the request of the gateway. */
  moved: number;
  /** Failures, with their time. */
  readonly failed: string[];
}

const pauseMs = 20;
const body = 'x'.repeat(64 * 1024);

/**
 * Resolves when `during` is done and every request has its response. Requests rotate among several hosts at one
 * address.
 */
export async function under(
  target: LoadTarget | readonly LoadTarget[],
  during: () => Promise<void>,
): Promise<LoadResult> {
  const load = new Load([target].flat());
  const clients = [load.kept('GET'), load.kept('GET'), load.kept('POST'), load.anew('GET'), load.anew('POST')];
  try {
    await during();
  } finally {
    load.over = true;
    await Promise.all(clients);
  }
  return load.result;
}

export function expectNothingLost({ sent, ok, failed }: LoadResult): void {
  expect(failed).toEqual([]);
  expect(ok).toBe(sent);
  expect(sent).toBeGreaterThan(20);
}

class Load {
  over = false;
  readonly result: LoadResult = { sent: 0, ok: 0, moved: 0, failed: [] };
  private readonly targets: readonly LoadTarget[];
  /** The last cookie that each host has set, as a header line. */
  private readonly cookies = new Map<string, string>();

  constructor(targets: readonly LoadTarget[]) {
    this.targets = targets;
  }

  private get target(): LoadTarget {
    const target = this.targets[this.result.sent % this.targets.length];
    if (target === undefined) throw new Error('the load has no target');
    return target;
  }

  /** Sends requests in sequence on one connection, for as long as it stays open. */
  async kept(method: 'GET' | 'POST'): Promise<void> {
    let connection = this.connect();
    while (!this.over) {
      // A connection that closes between two requests is not a failure.
      if (connection.raw.ended || connection.raw.closed) connection = await this.move(connection);
      const answer = await this.ask(connection, method);
      if (answer === null) connection = await this.replace(connection);
      else if (answer.headers.get('connection')?.[0] === 'close') connection = await this.move(connection);
      await sleep(Math.random() * 2 * pauseMs);
    }
    await connection[Symbol.asyncDispose]();
  }

  async anew(method: 'GET' | 'POST'): Promise<void> {
    while (!this.over) {
      await using connection = this.connect();
      await this.ask(connection, method);
      await sleep(Math.random() * 2 * pauseMs);
    }
  }

  private connect(): KeptConnection {
    return new KeptConnection(80, this.target.address);
  }

  private move(from: KeptConnection): Promise<KeptConnection> {
    this.result.moved++;
    return this.replace(from);
  }

  private async replace(from: KeptConnection): Promise<KeptConnection> {
    await from[Symbol.asyncDispose]();
    return this.connect();
  }

  private async ask(connection: KeptConnection, method: 'GET' | 'POST'): Promise<Answer | null> {
    const path = `/${method}/${this.result.sent++}`;
    const { host, headers = '', timeoutMs = 2 ** 30 } = this.target;
    const head = `${method} ${path} HTTP/1.1\r\nHost: ${host}\r\n${headers}${this.cookies.get(host) ?? ''}`;
    const request = method === 'GET' ? `${head}\r\n` : `${head}Content-Length: ${body.length}\r\n\r\n${body}`;
    try {
      const late = Promise.withResolvers<never>();
      using _timer = setTimeout(() => late.reject(new Error('no response in time')), timeoutMs);
      const answer = await Promise.race([connection.ask(request), late.promise]);
      const cookie = answer.headers.get('set-cookie')?.[0]?.split(';')[0];
      if (cookie !== undefined) this.cookies.set(host, `Cookie: ${cookie}\r\n`);
      const fault = faultOf(answer, path, method === 'GET' ? 0 : body.length);
      if (fault === '') this.result.ok++;
      else this.fail(`${method} ${host} ${fault}`);
      return answer;
    } catch (error) {
      this.fail(`${method} ${host} ${String(error)}`);
      return null;
    }
  }

  private fail(what: string): void {
    this.result.failed.push(`${new Date().toISOString()} ${what}`);
  }
}

function faultOf({ status, body: text }: Answer, path: string, bytes: number): string {
  if (status !== 200) return `${status} ${text.slice(0, 100)}`;
  const echo: { path: string; bytes: number } = JSON.parse(text);
  return echo.path === path && echo.bytes === bytes ? '' : `for ${path} and ${bytes} bytes it answered ${text}`;
}
