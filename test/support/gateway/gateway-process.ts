// Runs `easegress run` on a folder of manifests in a separate process, as a user would.

import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { cli } from '../command.ts';

export class GatewayProcess implements AsyncDisposable {
  /** Lines of standard error. */
  readonly log: string[] = [];
  private readonly child: ChildProcess;
  readonly dir: string;

  private constructor(child: ChildProcess, dir: string) {
    this.child = child;
    this.dir = dir;
  }

  /** Resolves when the proxy has started; its ports are open a moment later. */
  static async start(
    manifests: Readonly<Record<string, string>>,
    flags: readonly string[] = [],
    env: Readonly<Record<string, string>> = {},
  ): Promise<GatewayProcess> {
    const dir = await mkdtemp(join(tmpdir(), 'easegress-gateway-'));
    for (const [name, text] of Object.entries(manifests)) await writeFile(join(dir, name), text);
    const own = ['--admin', '127.0.0.1:0', '--debug-port', '0', '--grace', '0s', '--access-log', 'off'];
    const child = spawn(process.execPath, [cli, 'run', '-f', dir, '--threads', '1', ...own, ...flags], {
      stdio: ['ignore', 'ignore', 'pipe'],
      env: { ...process.env, ...env },
    });
    const gateway = new GatewayProcess(child, dir);
    await gateway.started();
    return gateway;
  }

  /** Sends SIGTERM and waits for the exit. */
  async shutDown(): Promise<void> {
    const exited = once(this.child, 'exit');
    this.child.kill('SIGTERM');
    await exited;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    const { child } = this;
    if (child.exitCode === null && child.signalCode === null) {
      const exited = once(child, 'exit');
      child.kill('SIGKILL');
      await exited;
    }
    await rm(this.dir, { recursive: true, force: true });
  }

  private started(): Promise<void> {
    return new Promise((resolve, reject) => {
      if (this.child.stderr === null) throw new Error('standard error is a pipe');
      createInterface({ input: this.child.stderr }).on('line', (line) => {
        this.log.push(line);
        if (line.includes('proxy has started')) resolve();
      });
      this.child.once('exit', () => reject(new Error(this.log.join('\n'))));
    });
  }
}
