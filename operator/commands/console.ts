// `easegress console`: prints a link to the web console. For a cluster it keeps running, and relays the page's requests
// with the token of the kubeconfig.

import { once } from 'node:events';
import { z } from 'zod';
import { LinkSignIn } from '#operator/admin/console/access/link-sign-in.ts';
import { isLoopback } from '#operator/admin/console/access/local-guard.ts';
import { relayTo } from '#operator/admin/console/relay.ts';
import { startConsoleServer } from '#operator/admin/console/server.ts';
import { createApiClient } from '#operator/kubernetes/client/client.ts';
import type { Cluster } from '#operator/kubernetes/client/cluster.ts';
import { openCluster } from '#operator/kubernetes/client/open-cluster.ts';
import { readSettings, SettingsError } from '#proxy/common/process/flags.ts';
import { callPort } from './call-port.ts';
import { commandFields } from './input/arguments.ts';
import { readOperatorFlags } from './input/operator-flags.ts';
import { forwardPort, type PortForward } from './port-forward.ts';
import { SetupError } from './setup-error.ts';
import type { Terminal } from './terminal.ts';

export const consoleSettings = z.strictObject({
  debug: z.string().default('').describe('debug port of a gateway that runs from a folder, such as 127.0.0.1:9091'),
  url: z
    .string()
    .default('')
    .describe('URL at which the console of the cluster is exposed; default: use kubectl port-forward'),
  kubeconfig: commandFields.kubeconfig,
  context: commandFields.context,
  release: z.string().default('').describe('release as name or namespace/name, if the cluster has several'),
});
export type ConsoleSettings = z.infer<typeof consoleSettings>;

/** Runs until `signal` is aborted, unless it only has to print a link. */
export async function consoleCommand(
  argv: readonly string[],
  terminal: Terminal,
  signal: AbortSignal,
): Promise<number> {
  const settings = readSettings(consoleSettings, argv, terminal.env);
  if (settings.debug !== '') {
    terminal.out(`${await newLink(settings.debug)}\n`);
    return 0;
  }
  const exposed = settings.url === '' ? null : exposedUrl(settings.url);
  const cluster = await openCluster(settings.kubeconfig, terminal.env, terminal.now, settings.context).catch(
    (error: Error) => {
      throw new Error(`${error.message}. For a gateway that runs from a folder, use --local or --debug`, {
        cause: error,
      });
    },
  );
  await using run = new AsyncDisposableStack();
  const base = exposed ?? new URL(`http://${run.use(await forwardConsole(cluster, settings, terminal)).address}/`);
  if ((await cluster.access()).token === '') {
    terminal.err('The kubeconfig has no token, so the page asks for one. `kubectl create token ACCOUNT` prints one.\n');
    terminal.out(`${base.href}\n`);
    if (exposed !== null) return 0;
  } else {
    const signIn = new LinkSignIn();
    const log = {
      error: (fields: object, message: string) => terminal.err(`${message}: ${String(Object.values(fields))}\n`),
    };
    const address = { host: '127.0.0.1', port: 0 };
    const server = run.use(await startConsoleServer({ address, signIn, answer: relayTo(base, cluster), log }));
    terminal.out(`${signIn.newLink(server.origin)}\n`);
  }
  terminal.err('Open the link in a browser. Ctrl-C closes the connection to the cluster.\n');
  if (!signal.aborted) await once(signal, 'abort');
  return 0;
}

/** A link that signs one browser in to the console of the gateway with this debug address. */
export async function newLink(address: string): Promise<string> {
  const call = { method: 'POST', timeoutMs: 5_000, remedy: 'use the --debug-port of the gateway' };
  const { host, response } = await callPort(address, '/debug/console-link', call);
  const answer = z.object({ link: z.string() }).safeParse(await response.json().catch(() => null));
  if (answer.success) return answer.data.link;
  throw new SetupError(
    `${host} has no console; start the gateway with --console, and use the debug port of its operator`,
  );
}

/** The token must not cross a network in clear text. */
export function exposedUrl(text: string): URL {
  const url = URL.parse(text.endsWith('/') ? text : `${text}/`);
  if (url?.protocol === 'https:' || (url?.protocol === 'http:' && isLoopback(url.hostname))) return url;
  throw new SettingsError(`--url ${text} is invalid; use an https URL such as https://console.example.com`);
}

export async function forwardConsole(
  cluster: Cluster,
  settings: ConsoleSettings,
  { env }: Terminal,
): Promise<PortForward> {
  using client = createApiClient(cluster);
  const { deployment, absence, isOutage } = await readOperatorFlags(client, settings.release);
  if (deployment === undefined) {
    if (isOutage === true) throw new Error(absence);
    throw new SetupError(`${absence}; if the console is exposed, name it with --url`);
  }
  const port = deployment.args.findLast((arg) => arg.startsWith('--console='))?.match(/\d+$/)?.[0];
  if (port === undefined) {
    throw new SetupError(
      `the console is off; upgrade the release ${deployment.release} with --set console.enabled=true`,
    );
  }
  return forwardPort({ ...settings, ...deployment, port: Number(port) }, env);
}
