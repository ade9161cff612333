// Lets a command call the console's API. For a gateway that runs from a folder, the command signs in with a one-time link
// from the debug port. In a cluster it sends a token, and the console checks that token's rights.
//
// A mistake in the setup, which a second try would meet again, is thrown as a SettingsError. After any other failure the
// next call connects again, because a rollout of the operator closes a forwarded port.

import { readFile } from 'node:fs/promises';
import { z } from 'zod';
import { relayTo, Unreachable } from '#operator/admin/console/relay.ts';
import { createApiClient } from '#operator/kubernetes/client/client.ts';
import { type Cluster, ClusterError } from '#operator/kubernetes/client/cluster.ts';
import { openCluster } from '#operator/kubernetes/client/open-cluster.ts';
import { codeOf, messageOf, rootCause } from '#proxy/common/primitives/errors.ts';
import { tryJson } from '#proxy/common/primitives/mapping.ts';
import { build } from '#proxy/common/process/build.ts';
import { SettingsError } from '#proxy/common/process/flags.ts';
import { Refusal } from '#proxy/common/process/http-server.ts';
import { fetchOnce } from '#proxy/common/process/outbound.ts';
import { saysUnknownApiPath } from '#proxy/common/contract/older-messages.ts';
import { consoleSettings, exposedUrl, forwardConsole, newLink } from '../console.ts';
import { SetupError } from '../setup-error.ts';
import type { Terminal } from '../terminal.ts';

export const readerSettings = consoleSettings.extend({
  consoleToken: z.string().default('').describe("token for the console; default: the kubeconfig's token"),
  consoleTokenFile: z.string().default('').describe('file with the token for the console'),
});
type ReaderSettings = z.infer<typeof readerSettings>;

type Answer = ReturnType<typeof relayTo>;

const reviewMs = 5_000;
const resourceRule = z.object({ verbs: z.array(z.string()), apiGroups: z.array(z.string()).default([]) });
const rulesReview = z.object({ status: z.object({ incomplete: z.boolean(), resourceRules: z.array(resourceRule) }) });
/**
 * The API groups whose objects the console shows: the core group, ours, and those of Ingress, the Gateway API and Knative.
 * Other rights do not count, because clusters give some to every account, as Kubernetes 1.37 does for ClusterTrustBundles.
 */
const shownGroups = /^\*?$|easegress|networking/;

export class ConsoleReader implements Disposable {
  private readonly settings: ReaderSettings;
  private readonly terminal: Terminal;
  private readonly namespace: string;
  private answer: Answer | null = null;
  private forward: Disposable | null = null;

  /** If `namespace` is set, a token that may read nothing there is a mistake in the setup. */
  constructor(settings: ReaderSettings, terminal: Terminal, namespace = '') {
    this.settings = settings;
    this.terminal = terminal;
    this.namespace = namespace;
  }

  /** Resolves with the JSON of a GET request to a path such as `/api/proxies`. */
  async read(path: string, query?: Record<string, string>): Promise<unknown> {
    try {
      this.answer ??= await (this.settings.debug === '' ? this.connect() : byLink(this.settings.debug));
      return tryJson(await this.answer({ method: 'GET', path, query: new URLSearchParams(query), body: null }));
    } catch (error) {
      if (!(error instanceof Refusal) || error instanceof Unreachable) this[Symbol.dispose]();
      throw explained(error);
    }
  }

  [Symbol.dispose](): void {
    this.forward?.[Symbol.dispose]();
    this.answer = this.forward = null;
  }

  private async connect(): Promise<Answer> {
    const { settings, terminal } = this;
    const cluster = await openCluster(settings.kubeconfig, terminal.env, terminal.now, settings.context);
    const forward = settings.url === '' ? await forwardConsole(cluster, settings, terminal) : null;
    this.forward = forward;
    const base = forward === null ? exposedUrl(settings.url) : new URL(`http://${forward.address}/`);
    const viewer = withConsoleToken(cluster, settings);
    if ((await viewer.access()).token === '') {
      throw new SettingsError(
        'the console needs a token, and the kubeconfig has none; set EASEGRESS_CONSOLE_TOKEN or --console-token-file, as `easegress docs judging-changes` shows',
      );
    }
    if (this.namespace !== '') await checkRights(viewer, this.namespace);
    return relayTo(base, viewer, 'The cluster does not accept the token. It may have expired; create a new one.');
  }
}

/** The cluster as the console sees the user: by the token alone. The file is read each time, because tokens rotate. */
function withConsoleToken(cluster: Cluster, { consoleToken, consoleTokenFile }: ReaderSettings): Cluster {
  const fromFile = (): Promise<string> =>
    readFile(consoleTokenFile, 'utf8').catch((error: unknown) => {
      throw new SettingsError(`--console-token-file cannot be read: ${messageOf(error)}`);
    });
  const access: Cluster['access'] = async () => {
    const own = await cluster.access();
    const token = (consoleTokenFile === '' ? consoleToken || own.token : await fromFile()).trim();
    // The error of an invalid header would quote the token.
    if (/[^!-~]/.test(token)) throw new SettingsError('the token for the console must be one word of visible ASCII');
    return { ...own, certificate: '', key: '', token };
  };
  return { ...cluster, headers: {}, access, forget: () => cluster.forget() };
}

/** The console shows an empty list to a token without rights, which would look as if nothing had changed. */
async function checkRights(viewer: Cluster, namespace: string): Promise<void> {
  using client = createApiClient(viewer);
  const apiVersion = 'authorization.k8s.io/v1';
  const request = client.request({
    method: 'POST',
    path: `/apis/${apiVersion}/selfsubjectrulesreviews`,
    body: { apiVersion, kind: 'SelfSubjectRulesReview', spec: { namespace } },
    signal: AbortSignal.timeout(reviewMs),
  });
  // The console checks the token too, and reports an invalid token or an unreachable API server.
  const status = rulesReview.safeParse(await request.catch(() => null)).data?.status;
  if (status === undefined || status.incomplete) return;
  const rules = status.resourceRules.filter(({ apiGroups }) => apiGroups.some((group) => shownGroups.test(group)));
  if (rules.some(({ verbs }) => verbs.includes('get') || verbs.includes('*'))) return;
  throw new SettingsError(
    `the token may read nothing in the namespace ${namespace}; bind its account to the role \`view\` there`,
  );
}

function explained(error: unknown): Error {
  const message = error instanceof Unreachable ? error.reason : messageOf(error);
  // Commands only ask for fixed paths, so a console that lacks one belongs to an older version, as after a rollback.
  if (saysUnknownApiPath(message))
    return new SettingsError(`the gateway is older than this command (${build}); upgrade the gateway. ${message}`);
  const isRefused = error instanceof Refusal && [400, 403, 404, 405].includes(error.status);
  // The URL has an unknown name, or its server has no TLS or no trusted certificate.
  const isWrongUrl = error instanceof Unreachable && /^ENOTFOUND$|CERT|SSL|_SIGNATURE$/.test(codeOf(rootCause(error)));
  const isLasting = isRefused || isWrongUrl || error instanceof ClusterError || error instanceof SetupError;
  return isLasting || error instanceof SettingsError
    ? new SettingsError(message)
    : new Error(message, { cause: error });
}

async function byLink(debug: string): Promise<Answer> {
  const link = new URL(await newLink(debug));
  const response = await fetchOnce(new URL('/api/session', link), {
    method: 'POST',
    body: JSON.stringify({ code: new URLSearchParams(link.hash.slice(1)).get('code') }),
    signal: AbortSignal.timeout(5_000),
  });
  const session = z.object({ token: z.string() }).safeParse(await response.json().catch(() => null)).data;
  if (session === undefined)
    throw new Error(`the console at ${link.host} refused the sign-in with status ${response.status}`);
  return relayTo(new URL('/', link), { access: () => Promise.resolve(session), forget: () => undefined });
}
