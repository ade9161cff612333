// Drives quic-go (quic/main.go): as a bridge behind which any HTTP/2 client speaks HTTP/3, as raw QUIC, and as load.

import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import path from 'node:path';
import { createInterface } from 'node:readline';
import { text } from 'node:stream/consumers';

export interface Dial {
  readonly address: string;
  /** The server name. */
  readonly name?: string;
  readonly cert?: string;
  readonly key?: string;
  /** The local address. */
  readonly from?: string;
  readonly alpn?: string;
  readonly curves?: readonly number[];
  readonly window?: number;
  readonly keepAliveMs?: number;
}

let built: string | undefined;

/** Builds the program if it is missing. */
export function quicProgram(): string {
  const script = path.join(import.meta.dirname, '../../../hack/cluster/go-program.sh');
  return (built ??= execFileSync(script, [path.join(import.meta.dirname, 'quic')], { encoding: 'utf8' }).trim());
}

function start(mode: string, options: object = {}) {
  return spawn(quicProgram(), [mode, JSON.stringify(options)], { stdio: ['pipe', 'pipe', 'inherit'] });
}

/** Starts a bridge that forwards cleartext HTTP/2 as HTTP/3, and returns its port. */
export async function startBridge(to: Dial): Promise<Disposable & { readonly port: number }> {
  const child = start('bridge', to);
  const [line] = await once(createInterface(child.stdout), 'line');
  return { port: Number(line), [Symbol.dispose]: () => void child.kill() };
}

export interface Load extends Dial {
  readonly url: string;
  readonly connections: number;
  readonly streams: number;
  readonly pauseMs?: number;
  readonly timeoutMs?: number;
}

export interface Tally {
  readonly ok: number;
  readonly bytes: number;
  /** The number of failed requests, by error message. */
  readonly failed: Readonly<Record<string, number>>;
  readonly slowestMs: number;
}

/** Sends requests until it is stopped. */
export function startLoad(load: Load): { stop(): Promise<Tally> } {
  const child = start('load', load);
  const output = text(child.stdout);
  return {
    async stop() {
      child.stdin.end();
      return JSON.parse(await output) as Tally;
    },
  };
}

export interface Result {
  readonly id: number;
  /** `stream`, `connection` and `transport` come with a code. */
  readonly error?: string;
  readonly code?: number;
  readonly data: Buffer;
  readonly names?: readonly string[];
  readonly resumed?: boolean;
  readonly suite?: number;
  readonly curve?: number;
}

export class RawQuic implements Disposable {
  private readonly child = start('raw');
  private readonly waiting = new Map<number, (result: Result) => void>();
  private lastId = 0;

  constructor() {
    createInterface(this.child.stdout).on('line', (line) => {
      const result = JSON.parse(line);
      this.waiting.get(result.id)?.({ ...result, data: Buffer.from(result.data ?? '', 'base64') });
    });
  }

  /** `of`: the ID of the result that made the connection or stream. */
  run(action: string, of: number, more: object = {}): Promise<Result> {
    const id = ++this.lastId;
    this.child.stdin.write(`${JSON.stringify({ id, do: action, of, ...more })}\n`);
    return new Promise((resolve) => this.waiting.set(id, resolve));
  }

  dial(to: Dial): Promise<Result> {
    return this.run('dial', 0, to);
  }

  /** Opens a stream and writes to it. Returns its ID, or 0 if the connection is closed. */
  async send(connection: Result, data: Buffer, { end = true, uni = false } = {}): Promise<number> {
    const { id, error } = await this.run(uni ? 'openUni' : 'open', connection.id);
    if (error !== undefined) return 0;
    await this.write(id, data, end);
    return id;
  }

  write(stream: number, data: Buffer, end: boolean): Promise<Result> {
    return this.run('write', stream, { data: data.toString('base64'), end });
  }

  /** Sends a whole request, and reads all of its stream. */
  async ask(connection: Result, data: Buffer): Promise<Result> {
    if (connection.error !== undefined) return connection;
    const stream = await this.send(connection, data);
    return stream === 0 ? this.run('closed', connection.id) : this.run('read', stream);
  }

  [Symbol.dispose](): void {
    // A result that has already arrived may still lead to another command, which the ended program cannot read.
    this.child.stdin.on('error', () => {});
    this.child.kill();
  }
}
