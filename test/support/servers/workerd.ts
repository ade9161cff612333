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

const configuration = `using Workerd = import "/workerd/workerd.capnp";
const config :Workerd.Config = (
  services = [
    (name = "main", worker = (modules = [(name = "main.js", esModule = embed "main.js")], compatibilityDate = "2026-12-01")),
    (name = "internet", network = (allow = ["127.0.0.1/32"])),
  ],
  sockets = [(name = "http", address = "127.0.0.1:0", http = (), service = "main")],
);`;

export async function startWorkerd(code: string): Promise<Workerd> {
  const script = path.join(import.meta.dirname, '../../../hack/install/test-servers/workerd.sh');
  const program = execFileSync('bash', [script], { encoding: 'utf8', stdio: 'pipe' }).trim();
  const folder = mkdtempSync(path.join(tmpdir(), 'workerd-'));
  writeFileSync(path.join(folder, 'main.js'), code);
  writeFileSync(path.join(folder, 'config.capnp'), configuration);
  const child = spawn(program, ['serve', 'config.capnp', '--control-fd=3'], {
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
