// Lets a command call the console's API. For a gateway that runs from a folder, the command signs in with a one-time link
// from the debug port. In a cluster it sends the kubeconfig's token, and the console checks that token's rights.

import { z } from 'zod';
import { relayTo } from '#operator/admin/console/relay.ts';
import { openCluster } from '#operator/kubernetes/client/open-cluster.ts';
import { messageOf } from '#proxy/common/primitives/errors.ts';
import { tryJson } from '#proxy/common/primitives/mapping.ts';
import { build } from '#proxy/common/process/build.ts';
import { type ConsoleSettings, exposedUrl, forwardConsole, newLink } from '../console.ts';
import type { Terminal } from '../terminal.ts';

/** Resolves with the JSON of a GET request to a path such as `/api/proxies`. */
export type ConsoleReader = (path: string, query?: Record<string, string>) => Promise<unknown>;

/** A forwarded port stays open until `connections` is disposed. */
export async function openConsoleReader(
  settings: ConsoleSettings,
  terminal: Terminal,
  connections: AsyncDisposableStack,
): Promise<ConsoleReader> {
  const answer =
    settings.debug === '' ? await inCluster(settings, terminal, connections) : await byLink(settings.debug);
  return async (path, query) => {
    const call = { method: 'GET', path, query: new URLSearchParams(query), body: null } as const;
    return tryJson(await answer(call).catch(explainMissingPath));
  };
}

/** Commands only ask for fixed paths, so a console that lacks one belongs to an older version, as after a rollback. */
function explainMissingPath(error: unknown): never {
  if (!messageOf(error).startsWith('The API has no ')) throw error;
  throw new Error(`the gateway is older than this command (${build}); upgrade the gateway. ${messageOf(error)}`);
}

async function inCluster(settings: ConsoleSettings, terminal: Terminal, connections: AsyncDisposableStack) {
  const cluster = await openCluster(settings.kubeconfig, terminal.env, terminal.now, settings.context);
  if ((await cluster.access()).token === '')
    throw new Error(
      'the console needs a token, and the kubeconfig has none; use one from `kubectl create token ACCOUNT`',
    );
  if (settings.url !== '') return relayTo(exposedUrl(settings.url), cluster);
  const { address } = connections.use(await forwardConsole(cluster, settings, terminal));
  return relayTo(new URL(`http://${address}/`), cluster);
}

async function byLink(debug: string) {
  const link = new URL(await newLink(debug));
  const response = await fetch(new URL('/api/session', link), {
    method: 'POST',
    body: JSON.stringify({ code: new URLSearchParams(link.hash.slice(1)).get('code') }),
    signal: AbortSignal.timeout(5_000),
  });
  const session = z.object({ token: z.string() }).safeParse(await response.json().catch(() => null)).data;
  if (session === undefined)
    throw new Error(`the console at ${link.host} refused the sign-in with status ${response.status}`);
  return relayTo(new URL('/', link), { access: () => Promise.resolve(session), forget: () => undefined });
}
