// What every node has: containerd, the kubelet and kube-proxy. Each unusual setting has its reason beside it. Most are needed
// because the node is not a separate machine.

import { access, mkdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { clientFor } from '#test/support/kubernetes/api-server.ts';
import { Program } from '#test/support/program.ts';
import { importImages, makeImage } from './images.ts';

export interface Place {
  readonly name: string;
  readonly address: string;
  readonly dns: string;
  /** The network of its Pods. */
  readonly pods: string;
  /** The network of all Pods. */
  readonly cluster: string;
  /** The parent cgroup of all Pods. */
  readonly groups: string;
}

/** Three workers that import their images at once need over a minute on a busy machine. */
const timeoutMs = 180_000;

/** Also provides the sandbox image for Pods. */
export async function startContainerd(run: AsyncDisposableStack, dir: string, place: Place): Promise<void> {
  const networks = join(dir, 'cni');
  await mkdir(networks);
  await writeFile(join(networks, '10-pods.conflist'), JSON.stringify(podNetwork(place)));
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

const podNetwork = ({ pods, cluster }: Place) => ({
  cniVersion: '1.0.0',
  name: 'pods',
  plugins: [
    {
      type: 'bridge',
      bridge: 'pods0',
      isGateway: true,
      // Pods on other nodes must see the real address.
      ipMasq: pods === cluster,
      // Lets a Pod reach itself through its Service.
      hairpinMode: true,
      ipam: {
        type: 'host-local',
        ranges: [[{ subnet: pods }]],
        routes: [{ dst: pods.includes(':') ? '::/0' : '0.0.0.0/0' }],
      },
    },
    { type: 'portmap', capabilities: { portMappings: true } },
  ],
});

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

export function kubeletConfig(dir: string, { dns, groups }: Place): object {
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
    clusterDNS: [dns],
    clusterDomain: 'cluster.local',
    resolvConf: '',
    podLogsDir: join(dir, 'pods'),
    evictionHard: { 'memory.available': '50Mi', 'nodefs.available': '1%', 'imagefs.available': '1%' },
    imageGCHighThresholdPercent: 100,
    imageGCLowThresholdPercent: 99,
    volumePluginDir: join(dir, 'kubelet-plugins'),
  };
}

export function kubeletFlags(
  dir: string,
  { name, address }: Place,
  files: { kubelet: string; kubeletAccess: string },
): string[] {
  return [
    `--config=${files.kubelet}`,
    `--kubeconfig=${files.kubeletAccess}`,
    `--root-dir=${join(dir, 'kubelet')}`,
    `--cert-dir=${join(dir, 'kubelet-pki')}`,
    `--hostname-override=${name}`,
    `--node-ip=${address}`,
  ];
}

export function kubeProxyConfig(kubeconfig: string, { name, address, cluster }: Place): object {
  return {
    apiVersion: 'kubeproxy.config.k8s.io/v1alpha1',
    kind: 'KubeProxyConfiguration',
    mode: 'iptables',
    clientConnection: { kubeconfig },
    clusterCIDR: cluster,
    hostnameOverride: name,
    // These are host settings, which cannot be changed from a namespace.
    conntrack: { maxPerCore: 0, min: 0 },
    bindAddress: address,
    // Updates the rules immediately after a change, rather than within a second.
    iptables: { minSyncPeriod: '100ms' },
  };
}

export async function ready(kubeconfig: string, { name }: Place, running: readonly Program[]): Promise<void> {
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
