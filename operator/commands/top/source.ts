// Reads debug pages of an operator: at the address of --debug, or in the cluster through `kubectl port-forward`.

import { z } from 'zod';
import { ClusterError } from '#operator/kubernetes/client/cluster.ts';
import { topPage, type TopPage, type TopQuery } from '#operator/admin/traffic/page.ts';
import { SettingsError } from '#proxy/common/process/flags.ts';
import { debugUrl } from '../call-port.ts';
import { readOperatorFlags } from '../input/operator-flags.ts';
import { forwardPort, type PortForward, type ForwardTarget } from '../port-forward.ts';
import { openClient } from '../input/read-cluster.ts';
import { readPage } from '../input/read-debug.ts';
import type { Terminal } from '../terminal.ts';
import { controlPlaneTrouble } from '../input/control-plane.ts';
import { recentRestarts } from '../input/restarts.ts';
import { messageOf } from '#proxy/common/primitives/errors.ts';

export interface SourceSettings {
  readonly debug: string;
  readonly kubeconfig: string;
  readonly context: string;
  readonly release: string;
}

const failure = z.object({ error: z.string() });
/** The operator runs several queries in a row, and each may wait for an unresponsive proxy. */
const timeoutMs = 30_000;
/** The cluster is asked for trouble of the control plane at most this often. */
const troubleMs = 10_000;

type Trouble = Readonly<Record<'controlPlane' | 'restarts', string[]>>;

export class TopSource implements Disposable {
  private readonly settings: SourceSettings;
  private readonly terminal: Terminal;
  private readonly ended = new AbortController();
  private target: ForwardTarget | null = null;
  private forward: PortForward | null = null;
  private trouble: { readonly at: number; readonly found: Trouble } | null = null;

  constructor(settings: SourceSettings, terminal: Terminal) {
    this.settings = settings;
    this.terminal = terminal;
  }

  /** One call at a time. */
  async read(query: TopQuery): Promise<TopPage> {
    const name = `top?${new URLSearchParams({ ...query, limit: String(query.limit) }).toString()}`;
    const page = await this.readPage(name, topPage).catch(async (error: unknown) => {
      // Without an operator there are no statistics, and the reason for its absence matters more than this error.
      const trouble = this.ended.signal.aborted ? [] : Object.values(await this.readTrouble()).flat();
      throw trouble.length === 0 ? error : new Error([...trouble, messageOf(error)].join('; '), { cause: error });
    });
    const { controlPlane, restarts } = await this.readTrouble();
    return { ...(controlPlane.length > 0 && { controlPlane }), ...(restarts.length > 0 && { restarts }), ...page };
  }

  async readPage<Page extends object>(name: string, shape: z.ZodType<Page>): Promise<Page> {
    const base = debugUrl(await this.address());
    const signal = AbortSignal.any([this.ended.signal, AbortSignal.timeout(timeoutMs)]);
    const page = await readPage(base, name, { absent: null, signal }).catch((error: unknown) => {
      // The Pod may be gone. The next call forwards to another.
      this.disconnect();
      throw error;
    });
    if (page === null)
      throw new Error(`${base} has no statistics; use the debug port of an operator, and upgrade it if it is older`);
    const { data } = z.union([shape, failure]).safeParse(page);
    if (data === undefined)
      throw new Error(`${base}/debug did not answer like an operator; does it have the same version?`);
    if ('error' in data) throw new Error(data.error);
    return data;
  }

  [Symbol.dispose](): void {
    this.ended.abort();
    this.disconnect();
  }

  private async readTrouble(): Promise<Trouble> {
    const { settings, terminal } = this;
    if (this.trouble !== null && terminal.now() - this.trouble.at < troubleMs) return this.trouble.found;
    const [debug = ''] = settings.debug.split(',');
    const sources = debug === '' ? { debug: [], cluster: settings } : { debug: [debug], cluster: null };
    const [controlPlane, restarts] = await Promise.all([
      controlPlaneTrouble(sources, terminal),
      recentRestarts(sources.cluster, terminal),
    ]);
    this.trouble = { at: terminal.now(), found: { controlPlane, restarts } };
    return this.trouble.found;
  }

  private disconnect(): void {
    this.forward?.[Symbol.dispose]();
    this.forward = null;
  }

  private async address(): Promise<string> {
    // Any replica knows the whole fleet, so if given a list (as `status` accepts), use only the first address.
    const [debug = ''] = this.settings.debug.split(',');
    if (debug !== '') return debug;
    this.target ??= await this.findOperator();
    this.forward ??= await forwardPort({ ...this.target, signal: this.ended.signal }, this.terminal.env);
    return this.forward.address;
  }

  private async findOperator(): Promise<ForwardTarget> {
    const { kubeconfig, context, release } = this.settings;
    const local = 'For a gateway that runs from a folder, use --local, or set its debug port with --debug';
    using client = await openClient(this.settings, this.terminal).catch((error: unknown) => {
      if (!(error instanceof ClusterError)) throw error;
      throw new SettingsError(`${error.message}. ${local}`, { cause: error });
    });
    const { deployment, unreadable } = await readOperatorFlags(client, release);
    if (unreadable !== undefined) {
      const remedy = release.includes('/')
        ? 'Without that permission, use the console'
        : 'Name it with --release NAMESPACE/NAME';
      throw new Error(`cannot list Deployments to find the operator: ${unreadable}. ${remedy}, or use --debug`);
    }
    if (deployment === undefined) throw new Error(`the cluster has no operator; check --context. ${local}`);
    const { namespace, name, args } = deployment;
    const port = Number(args.findLast((arg) => arg.startsWith('--debug-port='))?.split('=')[1]);
    if (port > 0) return { namespace, name, port, kubeconfig, context };
    const hasConsole = args.some((arg) => arg.startsWith('--console='));
    throw new Error(
      `the operator ${namespace}/${name} has no debug port. Set the chart value operator.debugPort, as in: ` +
        `helm upgrade ${deployment.release} CHART -n ${namespace} --reuse-values --set operator.debugPort=9094. ` +
        `The proxies keep running, and keep their statistics${hasConsole ? '. `easegress console` shows the same problems without an upgrade' : ''}`,
    );
  }
}
