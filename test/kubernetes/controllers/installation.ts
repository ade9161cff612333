// A release of the chart on a private API server without nodes. Its operators and proxies run as local processes, with the
// flags and ServiceAccounts of the installed Deployments. So they write to the cluster what their Pods would write.

import { execFile } from 'node:child_process';
import { mkdtempDisposable, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { neighbour } from '#hack/cluster/images.ts';
import { clusterFromKubeconfig } from '#operator/kubernetes/client/kubeconfig.ts';
import { Fleet, type Member } from '#test/support/gateway/fleet.ts';
import { kubeconfigText, startApiServer } from '#test/support/kubernetes/api-server.ts';
import { helmProgram, Workload, type ChartObject } from '#test/support/kubernetes/chart.ts';
import { mountKey, PodTokens } from '#test/support/kubernetes/pod-tokens.ts';
import { TestNamespace } from '#test/support/kubernetes/test-namespace.ts';
import { Program } from '#test/support/program.ts';
import { until } from '#test/support/until.ts';

const programs = await neighbour('controllers');
const operatorAddress = (n: number): string => `10.77.254.${n}`;

export class Installation {
  readonly dir: string;
  readonly kubeconfig: string;
  readonly namespace: TestNamespace;
  readonly fleet: Fleet;
  private readonly run: AsyncDisposableStack;

  private constructor(run: AsyncDisposableStack, place: Pick<Installation, 'dir' | 'kubeconfig' | 'namespace'>) {
    ({ dir: this.dir, kubeconfig: this.kubeconfig, namespace: this.namespace } = place);
    this.run = run;
    this.fleet = run.use(new Fleet({ dir: this.dir, threads: 1, core: null }));
    run.use(mountKey(this.namespace, 'easegress-ca', join(this.dir, 'ca.crt')));
  }

  /** The cluster has the CRDs of Flux and the Gateway API, but no release yet. Everything ends with `run`. */
  static async prepare(run: AsyncDisposableStack): Promise<Installation> {
    const dir = run.use(await mkdtempDisposable(join(tmpdir(), 'easegress-controllers-'))).path;
    const { kubeconfig } = run.use(await startApiServer()).access;
    const made = new Installation(run, { dir, kubeconfig, namespace: run.use(await TestNamespace.create(kubeconfig)) });
    await made.kubectl('apply', '--server-side', '-f', join(programs, 'crds'));
    await made.kubectl('wait', 'crd', '--all', '--for=condition=Established');
    return made;
  }

  async kubectl(...args: string[]): Promise<string> {
    const flags = [`--kubeconfig=${this.kubeconfig}`, `--cache-dir=${this.dir}`, '-n', this.namespace.name];
    return (await promisify(execFile)(join(helmProgram(), '../kubectl'), [...flags, ...args])).stdout;
  }

  async apply(...items: object[]): Promise<void> {
    const file = join(this.dir, 'objects.json');
    await writeFile(file, JSON.stringify({ apiVersion: 'v1', kind: 'List', items }));
    await this.kubectl('apply', '--server-side', '-f', file);
  }

  async setStatus(object: string, status: object): Promise<void> {
    await this.kubectl('patch', object, '--subresource=status', '--type=merge', '-p', JSON.stringify({ status }));
  }

  /** The controller logs to `NAME.log` in `dir`. */
  startController(name: string, ...flags: string[]): Program {
    const command = [`KUBECONFIG=${this.kubeconfig}`, `HOME=${this.dir}`, join(programs, name), ...flags];
    return this.run.use(new Program(name, 'env', command, this.dir));
  }

  /** `n` is from 1 to 3, where the proxies look for operators. */
  async startOperator(n: number): Promise<Member> {
    const { pod, uid, token, tokenFile } = await this.createPod('operator', n, 'easegress-peer');
    const cluster = await clusterFromKubeconfig(this.kubeconfig, Date.now);
    const kubeconfig = join(this.dir, `${pod}.kubeconfig`);
    await writeFile(kubeconfig, kubeconfigText(cluster.server, (await cluster.access()).ca, token));
    return this.start('operator', pod, {
      '--kubeconfig': kubeconfig,
      '--pod-name': pod,
      '--pod-uid': uid,
      '--pod-address': operatorAddress(n),
      '--listen': `${operatorAddress(n)}:9443`,
      '--webhook-listen': `${operatorAddress(n)}:9444`,
      '--peer-token-file': tokenFile,
    });
  }

  async startProxy(n: number): Promise<Member> {
    const { pod, tokenFile } = await this.createPod('proxy', n, 'easegress-push');
    return this.start('proxy', pod, {
      '--name': pod,
      '--node-name': 'node',
      '--zone': 'zone',
      '--operator': [1, 2, 3].map((each) => `${operatorAddress(each)}:9443`).join(),
      '--token-file': tokenFile,
      '--ca-file': join(this.dir, 'ca.crt'),
      '--state-dir': join(this.dir, pod),
      '--body-buffer-dir': this.dir,
      '--port-offset': String(n * 1000),
      '--grace': '1s',
    });
  }

  /** `token` is for the API server, and `tokenFile` for the audience. */
  private async createPod(component: string, n: number, audience: string) {
    const tokens = new PodTokens(this.namespace);
    const account = `easegress-${component}`;
    const pod = `${account}-${n}`;
    const uid = await tokens.pod(pod, account);
    const tokenFile = join(this.dir, `${pod}.token`);
    await writeFile(tokenFile, await tokens.token({ account, pod, audience }), { mode: 0o600 });
    return {
      pod,
      uid,
      tokenFile,
      token: await tokens.token({ account, pod, audience: 'https://kubernetes.default.svc' }),
    };
  }

  /** `local` replaces the flags that name a Pod's addresses and volumes. */
  private async start(component: string, pod: string, local: Readonly<Record<string, string>>): Promise<Member> {
    const deployment: ChartObject = JSON.parse(
      await this.kubectl('get', `deployment/easegress-${component}`, '-ojson'),
    );
    const replaced = ['--admin', ...Object.keys(local)];
    const kept = new Workload(deployment).args.filter((arg) => !replaced.some((flag) => arg.startsWith(`${flag}=`)));
    const member = await this.fleet.start(pod, [...kept, ...Object.entries(local).flat()]);
    const probe = () => fetch(`http://127.0.0.1:${member.adminPort}/readyz`).catch(() => null);
    await until(`${pod} is ready`, async () => (await probe())?.ok === true);
    return member;
  }
}
