// Pods as processes. Each has its own address, and is stopped as the kubelet stops a Pod.

import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import path from 'node:path';

const program = path.join(import.meta.dirname, '..', 'cluster-pod.ts');

export class Pod implements AsyncDisposable {
  readonly address: string;
  private readonly child: ChildProcess;

  private constructor(address: string, child: ChildProcess) {
    this.address = address;
    this.child = child;
  }

  /** Resolves when the Pod listens. `0.0.0.0` stands for any address. The Pod responds to every request with `status`. */
  static async start(address: string, port = 8080, status = 200): Promise<Pod> {
    if ((process.env['EASEGRESS_POD_ADDRESSES'] ?? '') === '') {
      throw new Error('Pods have no addresses here; run `npm run bench:cluster`');
    }
    const child = spawn(process.execPath, [program, address, String(port), String(status)], {
      stdio: ['ignore', 'pipe', 'inherit'],
    });
    const exited = once(child, 'exit').then(() => Promise.reject(new Error(`a Pod at ${address}:${port} has ended`)));
    await Promise.race([once(child.stdout, 'data'), exited]);
    exited.catch(() => undefined);
    return new Pod(address, child);
  }

  async terminate(): Promise<void> {
    if (this.child.exitCode !== null || this.child.signalCode !== null) return;
    const exited = once(this.child, 'exit');
    this.child.kill('SIGTERM');
    await exited;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.terminate();
  }
}
