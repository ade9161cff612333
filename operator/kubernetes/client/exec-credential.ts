// Credentials from an exec plugin (client.authentication.k8s.io), as used by the large clouds' kubeconfigs: a command
// that prints an ExecCredential. The result is cached until it expires.

import { spawn } from 'node:child_process';
import { tryJson, mappingOf, textOf } from '#proxy/common/primitives/mapping.ts';
import { type Expiry, expiryIn, hasExpired } from '#proxy/common/process/expiry.ts';
import { ClusterError, type Access } from './cluster.ts';

export interface ExecPlugin {
  readonly apiVersion: string;
  readonly command: string;
  readonly args: readonly string[];
  readonly env: Readonly<Record<string, string>>;
  readonly installHint: string;
  /** Whether the plugin may, or must, prompt the user at the terminal. */
  readonly interactive: 'never' | 'may' | 'always';
  /** The cluster information passed to the plugin; null = none. */
  readonly cluster: (() => Promise<Readonly<Record<string, unknown>>>) | null;
}

type Credential = Omit<Access, 'ca'>;

const limitMs = 60_000;
const maxOutputBytes = 1 << 20;
/** A credential is not used this close to its expiry. */
const marginMs = 10_000;

export function execCredential(
  plugin: ExecPlugin,
  now: () => number,
): { credential(): Promise<Credential>; forget(): void } {
  let kept: { credential: Credential; until: Expiry } | null = null;
  let running: Promise<Credential> | null = null;
  const ask = async (): Promise<Credential> => {
    const { credential, expires } = readAnswer(plugin, await run(plugin));
    kept = { credential, until: expiryIn(expires - marginMs - now(), performance.now(), now()) };
    return credential;
  };
  return {
    credential() {
      if (kept !== null && !hasExpired(kept.until, performance.now(), now())) return Promise.resolve(kept.credential);
      running ??= ask().finally(() => (running = null));
      return running;
    },
    forget: () => void (kept = null),
  };
}

async function run(plugin: ExecPlugin): Promise<string> {
  const interactive = plugin.interactive !== 'never' && process.stdin.isTTY === true;
  if (plugin.interactive === 'always' && !interactive) {
    throw new ClusterError(`the kubeconfig's command ${plugin.command} needs a terminal, and there is none`);
  }
  const request = {
    apiVersion: plugin.apiVersion,
    kind: 'ExecCredential',
    spec: { interactive, ...(plugin.cluster === null ? {} : { cluster: await plugin.cluster() }) },
  };
  // Pass the whole environment, as kubectl does, because plugins read their settings from it.
  const env = { ...process.env, ...plugin.env, KUBERNETES_EXEC_INFO: JSON.stringify(request) };
  const child = spawn(plugin.command, plugin.args, {
    env,
    stdio: [interactive ? 'inherit' : 'ignore', 'pipe', 'pipe'],
    // An interactive user may have to log in first.
    ...(interactive ? {} : { timeout: limitMs }),
  });
  // Forward the plugin's messages for the user, such as where to log in.
  child.stderr?.on('data', (data: Buffer) => process.stderr.write(data));
  return new Promise((resolve, reject) => {
    const failed = (cause: Error): void => {
      // Omit the command's output, because it may contain a credential.
      const hint = plugin.installHint === '' ? '' : `; ${plugin.installHint.trim()}`;
      reject(new ClusterError(`the kubeconfig's command ${plugin.command} ${troubleOf(cause)}${hint}`, { cause }));
    };
    let text = '';
    child.stdout?.on('data', (data: Buffer) => {
      text += data.toString('utf8');
      if (text.length > maxOutputBytes) child.kill();
    });
    child.on('error', failed);
    child.on('close', (code, signal) => {
      if (code === 0) resolve(text);
      else failed(new Error(signal === null ? `exit code ${code}` : `ended by ${signal}`));
    });
  });
}

function troubleOf(cause: Error & { readonly code?: unknown }): string {
  if (cause.code === 'ENOENT') return 'is not installed, or not in PATH';
  return cause.code === 'EACCES' ? 'may not be executed' : `failed (${cause.message})`;
}

function readAnswer(plugin: ExecPlugin, text: string): { credential: Credential; expires: number } {
  const wrong = new ClusterError(`the kubeconfig's command ${plugin.command} printed no ExecCredential with a status`);
  const status = mappingOf(mappingOf(tryJson(text))['status']);
  const field = (name: string): string => textOf(status[name]);
  const credential = {
    token: field('token'),
    certificate: field('clientCertificateData'),
    key: field('clientKeyData'),
  };
  if (credential.token === '' && credential.certificate === '') throw wrong;
  const expires = Date.parse(field('expirationTimestamp'));
  return { credential, expires: Number.isNaN(expires) ? Number.POSITIVE_INFINITY : expires };
}
