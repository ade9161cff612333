// A real workerd on loopback that serves one module. Its `fetch` reaches only loopback.

import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import type { Readable } from 'node:stream';

export interface Workerd extends AsyncDisposable {
  readonly port: number;
}

const configuration = (port: number): string => `using Workerd = import "/workerd/workerd.capnp";
const config :Workerd.Config = (
  services = [
    (name = "main", worker = (modules = [(name = "main.js", esModule = embed "main.js")], compatibilityDate = "2026-12-01")),
    (name = "internet", network = (allow = ["127.0.0.1/32"])),
  ],
  sockets = [(name = "http", address = "127.0.0.1:${port}", http = (), service = "main")],
);`;

/** Writes the module and its configuration into `folder`. */
export function workerdCommand(folder: string, code: string, port = 0): [string, ...string[]] {
  const script = path.join(import.meta.dirname, '../../../hack/install/test-servers/workerd.sh');
  writeFileSync(path.join(folder, 'main.js'), code);
  writeFileSync(path.join(folder, 'config.capnp'), configuration(port));
  return [
    execFileSync('bash', [script], { encoding: 'utf8', stdio: 'pipe' }).trim(),
    'serve',
    path.join(folder, 'config.capnp'),
  ];
}

export async function startWorkerd(code: string): Promise<Workerd> {
  const folder = mkdtempSync(path.join(tmpdir(), 'workerd-'));
  const [program, ...args] = workerdCommand(folder, code);
  const child = spawn(program, [...args, '--control-fd=3'], {
    cwd: folder,
    stdio: ['ignore', 'ignore', 'pipe', 'pipe'],
  });
  const ended = once(child, 'exit');
  let log = '';
  child.stderr?.on('data', (data: Buffer) => (log += data.toString()));
  const port = await new Promise<number>((resolve, reject) => {
    const control = child.stdio[3] as Readable;
    control.once('data', (event: Buffer) => resolve(Number(/"port":(\d+)/.exec(event.toString())?.[1])));
    child.once('close', () => reject(new Error(`workerd has ended: ${log}`)));
  });
  return {
    port,
    async [Symbol.asyncDispose]() {
      child.kill('SIGKILL');
      await ended;
      rmSync(folder, { recursive: true, force: true });
    },
  };
}
