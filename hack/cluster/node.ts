// A complete single-node Kubernetes cluster of real programs, in the namespaces that hack/cluster/namespaces.sh
// created: API server, controllers, scheduler, containerd, kubelet, kube-proxy and DNS. It is ready after about eight
// seconds and ends with the process that started it. Called by hack/cluster/start.ts for manual use and by
// test/kubernetes/cluster/global-setup.ts.

import { randomBytes } from 'node:crypto';
import { mkdtemp, readFile, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { clusterPrograms, startApiServer } from '#test/support/kubernetes/api-server.ts';
import { Program } from '#test/support/program.ts';
import { kubeletConfig, kubeletFlags, kubeProxyConfig, type Place, ready, startContainerd } from './node-parts.ts';

export interface Node extends AsyncDisposable {
  /** Has all permissions. */
  readonly kubeconfig: string;
  /** The folder with the cluster's programs, including `kubectl` and `helm`. */
  readonly bin: string;
  /** The folder with the programs' logs. */
  readonly dir: string;
  /** One line for each write to the API server, as JSON. */
  readonly auditLog: string;
  /** Kills a program as if it had crashed. The state that it needs to restart is kept. */
  stop(name: NodeProgram): Promise<void>;
  /** Starting the API server also restarts the programs that watch it. */
  start(name: NodeProgram): Promise<void>;
}

export type NodeProgram = 'kube-apiserver' | 'kubelet';

const programs = [
  'etcd',
  'kube-apiserver',
  'kube-controller-manager',
  'kube-scheduler',
  'kubelet',
  'kube-proxy',
  'coredns',
  'kubectl',
  'helm',
];

export async function startNode(env: NodeJS.ProcessEnv = process.env): Promise<Node> {
  const address = env['EASEGRESS_NODE_ADDRESS'] ?? '';
  if (address === '') throw new Error('a node needs namespaces of its own: hack/cluster/namespaces.sh COMMAND');
  const pods = address.includes(':') ? 'fd00:244::/64' : '10.244.0.0/24';
  const run = new AsyncDisposableStack();
  try {
    return await startIn(run, {
      name: 'n1',
      address,
      dns: address,
      pods,
      cluster: pods,
      groups: env['EASEGRESS_NODE_GROUPS'] ?? 'easegress',
    });
  } catch (error) {
    await run.disposeAsync();
    throw error;
  }
}

async function startIn(run: AsyncDisposableStack, place: Place): Promise<Node> {
  const bin = await clusterPrograms(...programs);
  const dir = await mkdtemp(join(tmpdir(), 'easegress-node-'));
  const token = randomBytes(16).toString('hex');
  const server = { address: place.address, tokens: [`${token},system:node:${place.name},2,"system:nodes"`] };
  const [api] = await Promise.all([startApiServer(server), startContainerd(run, dir, place)]);
  run.use(api);
  const { kubeconfig } = api.access;
  const files = await writeFiles(dir, place, { kubeconfig, token });
  const start = (program: string, flags: readonly string[]): Program =>
    run.use(new Program(program, join(bin, program), flags, dir));
  const known = ['--kubeconfig', '--authentication-kubeconfig', '--authorization-kubeconfig'];
  const asAdmin = [...known.map((flag) => `${flag}=${kubeconfig}`), '--bind-address=127.0.0.1', '--leader-elect=false'];
  // The default of 20 requests per second slows down rollouts of many Pods.
  const quick = ['--kube-api-qps=200', '--kube-api-burst=400'];
  const startClients = (): Program[] => [
    start('kube-controller-manager', [
      ...asAdmin,
      ...quick,
      `--service-account-private-key-file=${api.accountsKey}`,
      `--root-ca-file=${api.authority}`,
      `--cert-dir=${dir}`,
      '--allocate-node-cidrs=false',
    ]),
    start('kube-scheduler', [...asAdmin, ...quick]),
    start('kube-proxy', [`--config=${files.kubeProxy}`]),
    start('coredns', ['-conf', files.coredns]),
  ];
  const kubelet = (): Program => start('kubelet', kubeletFlags(dir, place, files));
  let clients = startClients();
  let node = kubelet();
  await ready(kubeconfig, place, [...clients, node]);
  // Its clients would back off for up to two minutes before they see a change again, so they restart with it.
  const restartApi = async (): Promise<void> => {
    await api.start();
    await Promise.all([...clients, node].map((program) => program[Symbol.asyncDispose]()));
    clients = startClients();
    node = kubelet();
    await ready(kubeconfig, place, [...clients, node]);
  };
  return {
    kubeconfig,
    bin,
    dir,
    auditLog: api.access.auditLog,
    async stop(program) {
      await (program === 'kubelet' ? node[Symbol.asyncDispose]() : api.stop());
    },
    async start(program) {
      if (program === 'kubelet') node = kubelet();
      else await restartApi();
    },
    [Symbol.asyncDispose]: () => run.disposeAsync(),
  };
}

interface NodeFiles {
  readonly kubelet: string;
  readonly kubeletAccess: string;
  readonly kubeProxy: string;
  readonly coredns: string;
}

async function writeFiles(
  dir: string,
  place: Place,
  { kubeconfig, token }: { kubeconfig: string; token: string },
): Promise<NodeFiles> {
  const write = async (file: string, text: string): Promise<string> => {
    await writeFile(join(dir, file), text, { mode: 0o600 });
    return join(dir, file);
  };
  const access: { users: { user: { token: string } }[] } = JSON.parse(await readFile(kubeconfig, 'utf8'));
  const asNode = { ...access, users: access.users.map((entry) => ({ ...entry, user: { token } })) };
  const dns = `.:53 {
  bind ${place.address}
  errors
  kubernetes cluster.local in-addr.arpa {
    kubeconfig ${kubeconfig}
    pods insecure
    ttl 1
  }
}
`;
  return {
    kubelet: await write('kubelet.json', JSON.stringify(kubeletConfig(dir, place))),
    kubeletAccess: await write('kubelet.kubeconfig', JSON.stringify(asNode)),
    kubeProxy: await write('kube-proxy.json', JSON.stringify(kubeProxyConfig(kubeconfig, place))),
    coredns: await write('Corefile', dns),
  };
}
