// Reaches a loopback port of the operator in a cluster, by running `kubectl port-forward` with the user's own rights.

import { spawn } from 'node:child_process';
import { createInterface } from 'node:readline';
import { SetupError } from './setup-error.ts';
import type { Terminal } from './terminal.ts';

export interface ForwardTarget {
  /** The namespace of the operator's Deployment. */
  readonly namespace: string;
  readonly name: string;
  readonly port: number;
  /** Empty for kubectl's default. */
  readonly kubeconfig: string;
  readonly context: string;
  /** Terminates kubectl. */
  readonly signal?: AbortSignal;
}

export interface PortForward extends Disposable {
  /** On this machine, such as `127.0.0.1:40123`. */
  readonly address: string;
}

const startMs = 30_000;
const maxComplaint = 2_000;

export async function forwardPort(target: ForwardTarget, env: Terminal['env']): Promise<PortForward> {
  const { namespace, name, port, kubeconfig, context, signal } = target;
  const cluster = Object.entries({ kubeconfig, context }).filter(([, value]) => value !== '');
  const flags = [...cluster, ['namespace', namespace], ['address', '127.0.0.1']].map((flag) => `--${flag.join('=')}`);
  const child = spawn('kubectl', ['port-forward', ...flags, `deployment/${name}`, `:${port}`], {
    env,
    signal,
    stdio: ['ignore', 'pipe', 'pipe'],
  });
  const { promise, resolve, reject } = Promise.withResolvers<string>();
  const fail = (reason: string, isSetup = false): void => {
    const message = `cannot forward port ${port} of the operator ${namespace}/${name}: ${reason}`;
    reject(isSetup ? new SetupError(message) : new Error(message));
  };
  let complaint = '';
  child.stderr.on('data', (chunk: Buffer) => (complaint = (complaint + chunk.toString()).slice(-maxComplaint)));
  createInterface({ input: child.stdout }).on('line', (line) => {
    const address = /^Forwarding from (127\.0\.0\.1:\d+)/.exec(line)?.[1];
    if (address !== undefined) resolve(address);
  });
  child.on('error', (error: NodeJS.ErrnoException) =>
    error.code === 'ENOENT' ? fail('kubectl is not in the PATH; install it', true) : fail(error.message),
  );
  child.on('close', () => fail(complaint.trim() || 'kubectl ended without a message', /forbidden/i.test(complaint)));
  const late = setTimeout(fail, startMs, `kubectl did not connect within ${startMs / 1000} s`);
  const stop = (): void => void child.kill();
  try {
    return { address: await promise, [Symbol.dispose]: stop };
  } catch (error) {
    stop();
    throw error;
  } finally {
    clearTimeout(late);
  }
}
