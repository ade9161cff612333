// A complete single-node Kubernetes cluster of real programs, in the namespaces that hack/cluster/namespaces.sh
// created: API server, controllers, scheduler, containerd, kubelet, kube-proxy and DNS. It is ready after about eight
// seconds and ends with the process that started it. Called by hack/cluster/start.ts for manual use and by
// test/kubernetes/cluster/global-setup.ts.
//
// Each unusual setting has its reason beside it. Most are needed because the node is not a separate machine.

import { randomBytes } from 'node:crypto';
import { access, mkdir, mkdtemp, readFile, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { clientFor, clusterPrograms, startApiServer } from '#test/support/kubernetes/api-server.ts';
import { Program } from '#test/support/program.ts';
import { importImages, makeImage } from './images.ts';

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

const name = 'n1';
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
const timeoutMs = 60_000;

export async function startNode(env: NodeJS.ProcessEnv = process.env): Promise<Node> {
  const address = env['EASEGRESS_NODE_ADDRESS'] ?? '';
  if (address === '') throw new Error('a node needs namespaces of its own: hack/cluster/namespaces.sh COMMAND');
  const run = new AsyncDisposableStack();
  try {
    return await startIn(run, { address, groups: env['EASEGRESS_NODE_GROUPS'] ?? 'easegress' });
  } catch (error) {
    await run.disposeAsync();
    throw error;
  }
}

interface Place {
  readonly address: string;
  /** The parent cgroup of all Pods. */
  readonly groups: string;
}

async function startIn(run: AsyncDisposableStack, place: Place): Promise<Node> {
  const bin = await clusterPrograms(...programs);
  const dir = await mkdtemp(join(tmpdir(), 'easegress-node-'));
  const token = randomBytes(16).toString('hex');
  const server = { address: place.address, tokens: [`${token},system:node:${name},2,"system:nodes"`] };
  const [api] = await Promise.all([startApiServer(server), startContainerd(run, dir)]);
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
      '--cluster-cidr=10.244.0.0/16',
      '--allocate-node-cidrs=false',
    ]),
    start('kube-scheduler', [...asAdmin, ...quick]),
    start('kube-proxy', [`--config=${files.kubeProxy}`]),
    start('coredns', ['-conf', files.coredns]),
  ];
  const kubelet = (): Program => start('kubelet', kubeletFlags(dir, place, files));
  let clients = startClients();
  let node = kubelet();
  await ready(kubeconfig, [...clients, node]);
  // Its clients would back off for up to two minutes before they see a change again, so they restart with it.
  const restartApi = async (): Promise<void> => {
    await api.start();
    await Promise.all([...clients, node].map((program) => program[Symbol.asyncDispose]()));
    clients = startClients();
    node = kubelet();
    await ready(kubeconfig, [...clients, node]);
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

/** Also provides the sandbox image for Pods. */
async function startContainerd(run: AsyncDisposableStack, dir: string): Promise<void> {
  const networks = join(dir, 'cni');
  await mkdir(networks);
  await writeFile(join(networks, '10-pods.conflist'), JSON.stringify(podNetwork));
  const config = join(dir, 'containerd.toml');
  await writeFile(config, containerdConfig(dir, networks));
  const containerd = run.use(new Program('containerd', 'containerd', ['--config', config], dir));
  const pause = join(dir, 'pause.tar');
  const busybox = { '/bin/busybox': '/bin/busybox' };
  await makeImage(pause, 'easegress.test/pause:1', { files: busybox, entry: ['/bin/busybox', 'sleep', '2147483647'] });
  for (const end = performance.now() + timeoutMs; ; await sleep(20)) {
    await containerd.check();
    const open = await access('/run/containerd/containerd.sock').then(
      () => true,
      () => false,
    );
    if (open) break;
    if (performance.now() > end) throw new Error('containerd does not listen');
  }
  await importImages([pause]);
}

const podNetwork = {
  cniVersion: '1.0.0',
  name: 'pods',
  plugins: [
    {
      type: 'bridge',
      bridge: 'pods0',
      isGateway: true,
      ipMasq: true,
      // Lets a Pod reach itself through its Service.
      hairpinMode: true,
      ipam: { type: 'host-local', ranges: [[{ subnet: '10.244.0.0/24' }]], routes: [{ dst: '0.0.0.0/0' }] },
    },
    { type: 'portmap', capabilities: { portMappings: true } },
  ],
};

function containerdConfig(dir: string, networks: string): string {
  return `version = 2
root = "${dir}/containerd"
state = "/run/containerd"
[grpc]
  address = "/run/containerd/containerd.sock"
[plugins."io.containerd.grpc.v1.cri"]
  sandbox_image = "easegress.test/pause:1"
  # Root of a container has no CAP_SYS_RESOURCE, without which no sandbox starts.
  restrict_oom_score_adj = true
  [plugins."io.containerd.grpc.v1.cri".containerd]
    snapshotter = "overlayfs"
  [plugins."io.containerd.grpc.v1.cri".cni]
    bin_dir = "/usr/lib/cni"
    conf_dir = "${networks}"
`;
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
    kubeProxy: await write('kube-proxy.json', JSON.stringify(kubeProxyConfig(kubeconfig))),
    coredns: await write('Corefile', dns),
  };
}

function kubeletConfig(dir: string, { address, groups }: Place): object {
  return {
    apiVersion: 'kubelet.config.k8s.io/v1beta1',
    kind: 'KubeletConfiguration',
    // The kubelet is only reachable from this namespace.
    authentication: { anonymous: { enabled: true }, webhook: { enabled: false } },
    authorization: { mode: 'AlwaysAllow' },
    containerRuntimeEndpoint: 'unix:///run/containerd/containerd.sock',
    // The node must not manage the host's cgroups.
    cgroupDriver: 'cgroupfs',
    cgroupsPerQOS: false,
    cgroupRoot: `/${groups}`,
    enforceNodeAllocatable: [],
    failCgroupV1: false,
    failSwapOn: false,
    clusterDNS: [address],
    clusterDomain: 'cluster.local',
    resolvConf: '',
    podLogsDir: join(dir, 'pods'),
    evictionHard: { 'memory.available': '50Mi', 'nodefs.available': '1%', 'imagefs.available': '1%' },
    imageGCHighThresholdPercent: 100,
    imageGCLowThresholdPercent: 99,
    volumePluginDir: join(dir, 'kubelet-plugins'),
  };
}

function kubeletFlags(dir: string, { address }: Place, files: NodeFiles): string[] {
  return [
    `--config=${files.kubelet}`,
    `--kubeconfig=${files.kubeletAccess}`,
    `--root-dir=${join(dir, 'kubelet')}`,
    `--cert-dir=${join(dir, 'kubelet-pki')}`,
    `--hostname-override=${name}`,
    `--node-ip=${address}`,
  ];
}

function kubeProxyConfig(kubeconfig: string): object {
  return {
    apiVersion: 'kubeproxy.config.k8s.io/v1alpha1',
    kind: 'KubeProxyConfiguration',
    mode: 'iptables',
    clientConnection: { kubeconfig },
    clusterCIDR: '10.244.0.0/16',
    hostnameOverride: name,
    // These are host settings, which cannot be changed from a namespace.
    conntrack: { maxPerCore: 0, min: 0 },
    bindAddress: '0.0.0.0',
    // Updates the rules immediately after a change, rather than within a second.
    iptables: { minSyncPeriod: '100ms' },
  };
}

async function ready(kubeconfig: string, running: readonly Program[]): Promise<void> {
  using client = await clientFor(kubeconfig);
  for (const end = performance.now() + timeoutMs; ; await sleep(50)) {
    for (const program of running) await program.check();
    const node = await client.request({ path: `/api/v1/nodes/${name}` }).catch(() => null);
    if (isReady(node)) return;
    if (performance.now() > end) throw new Error('the node does not become Ready');
  }
}

function isReady(node: unknown): boolean {
  const { status } = (node ?? {}) as { status?: { conditions?: readonly { type: string; status: string }[] } };
  return status?.conditions?.some((condition) => condition.type === 'Ready' && condition.status === 'True') === true;
}
