// Runs a cluster component for tests, with its log in a file. It exits with its parent, even if that is killed
// (PR_SET_PDEATHSIG through setpriv).

import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { createWriteStream } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';

export class Program implements AsyncDisposable {
  readonly name: string;
  readonly pid: number;
  ended = '';
  private readonly log: string;
  private readonly child: ChildProcess;

  constructor(name: string, command: string, flags: readonly string[], dir: string) {
    this.name = name;
    this.log = join(dir, `${name}.log`);
    const output = createWriteStream(this.log, { flags: 'a' });
    this.child = spawn('setpriv', ['--pdeathsig', 'KILL', command, ...flags], { stdio: ['ignore', 'pipe', 'pipe'] });
    this.child.stdout?.pipe(output, { end: false });
    this.child.stderr?.pipe(output, { end: false });
    this.child.once('error', (error) => (this.ended = error.message));
    this.child.once('exit', (code, signal) => (this.ended = `exit ${code ?? signal}`));
    this.pid = this.child.pid ?? 0;
  }

  /** Throws with the end of its log if it has exited. */
  async check(): Promise<void> {
    if (this.ended === '') return;
    const said = (await readFile(this.log, 'utf8').catch(() => '')).split('\n').slice(-8).join('\n');
    throw new Error(`${this.name} has ended (${this.ended}):\n${said}`);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    if (this.ended !== '') return;
    const exited = once(this.child, 'exit');
    // Its data is discarded, so there is no point in a clean shutdown, which takes the API server seconds.
    this.child.kill('SIGKILL');
    await exited;
  }
}
