// The conformance client (main.go) as a test calls it: one process per request, without retries.

import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { buildGoProgram } from '#hack/cluster/images.ts';

const run = promisify(execFile);

export interface ClientAnswer {
  readonly status: number;
  readonly proto: string;
  readonly headers: Readonly<Record<string, readonly string[]>>;
  readonly body: string;
  readonly certificate: string;
}

export interface Question {
  readonly method: string;
  readonly url: string;
  readonly count?: number;
  /** The PEM that the server's certificate must match; absent = any certificate. */
  readonly certificate?: string;
}

export class ConformanceClient {
  private readonly program: string;

  private constructor(program: string) {
    this.program = program;
  }

  static async build(): Promise<ConformanceClient> {
    return new ConformanceClient(await buildGoProgram(import.meta.dirname));
  }

  async ask(address: string, { method, url, count = 1, certificate }: Question): Promise<ClientAnswer[]> {
    const roots = certificate === undefined ? [] : [certificate];
    const { stdout } = await run(this.program, ['ask', address, method, url, String(count), ...roots]);
    return JSON.parse(stdout) as ClientAnswer[];
  }

  async certificateFor(host: string): Promise<{ certificate: string; key: string }> {
    const { stdout } = await run(this.program, ['certificate', host]);
    return JSON.parse(stdout) as { certificate: string; key: string };
  }
}
