// Runs the suite's origins as processes.

import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { connect } from 'node:net';
import path from 'node:path';
import { reservePort } from '#test/support/ports.ts';

const timeoutMs = 20_000;

export interface OriginFiles {
  readonly folder: string;
  readonly certificate: string;
  readonly key: string;
}

export interface StartedOrigin extends AsyncDisposable {
  readonly name: string;
  readonly port: number;
  readonly tls: boolean;
}

/** The size of the file served at `/file`. */
const fileBytes = 5 * 1024 * 1024;
export const fileText = '0123456789abcdef'.repeat(fileBytes / 16);

export async function startNghttpd(command: string, files: OriginFiles, tls: boolean): Promise<StartedOrigin> {
  const port = await reservePort();
  writeFileSync(path.join(files.folder, 'file'), fileText);
  writeFileSync(path.join(files.folder, 'empty'), '');
  const common = ['-a', '127.0.0.1', '-d', files.folder, '--echo-upload', '--trailer', 'x-end: of nghttpd'];
  const last = tls ? [String(port), files.key, files.certificate] : ['--no-tls', String(port)];
  return started(
    `nghttpd ${tls ? 'TLS' : 'cleartext'}`,
    spawn(command, [...common, ...last], { stdio: 'ignore' }),
    port,
    tls,
  );
}

export async function startGo(command: string, files: OriginFiles, tls: boolean): Promise<StartedOrigin> {
  const port = await reservePort();
  const last = tls ? [files.certificate, files.key] : [];
  const child = spawn(command, [`127.0.0.1:${port}`, ...last], { stdio: 'ignore' });
  return started(`Go ${tls ? 'TLS' : 'cleartext'}`, child, port, tls);
}

async function started(name: string, child: ChildProcess, port: number, tls: boolean): Promise<StartedOrigin> {
  const over = once(child, 'exit');
  const failed = over.then(() => Promise.reject(new Error(`${name} ended before it listened`)));
  failed.catch(() => {});
  await Promise.race([listening(name, port), failed]);
  return {
    name,
    port,
    tls,
    async [Symbol.asyncDispose]() {
      child.kill('SIGKILL');
      await over;
    },
  };
}

async function listening(name: string, port: number): Promise<void> {
  for (const end = performance.now() + timeoutMs; performance.now() < end;) {
    const open = await new Promise<boolean>((resolve) => {
      const socket = connect({ host: '127.0.0.1', port });
      socket.once('error', () => resolve(false));
      socket.once('connect', () => {
        socket.destroy();
        resolve(true);
      });
    });
    if (open) return;
    await new Promise((resolve) => setTimeout(resolve, 50));
  }
  throw new Error(`${name} does not listen`);
}
