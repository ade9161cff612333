// Further nodes for the cluster of node.ts. Each has network, mount and process namespaces of its own, and a link to the
// bridge that is named after it, and enforces NetworkPolicies. This file is also the program that runs in them.
//
//   node    address      Pods
//   n1      10.10.0.1    the control plane and the clients
//   n2 …    10.10.0.2 …  10.244.2.0/24 …

import { execFileSync } from 'node:child_process';
import { mkdir, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { Program } from '#test/support/program.ts';
import { importImages, neighbour } from './images.ts';
import { kubeletConfig, kubeletFlags, kubeProxyConfig, type Place, ready, startContainerd } from './node-parts.ts';
import type { Node } from './node.ts';

interface Worker extends Pick<Node, 'kubeconfig' | 'bin' | 'dir'> {
  readonly place: Place;
  readonly images: readonly string[];
}

export const workerNumbers = [2, 3, 4];

export function placeOf(number: number): Place {
  const groups = `${process.env['EASEGRESS_NODE_GROUPS'] ?? 'easegress'}-n${number}`;
  const networks = { dns: '10.10.0.1', pods: `10.244.${number}.0/24`, cluster: '10.244.0.0/16' };
  return { name: `n${number}`, address: `10.10.0.${number}`, ...networks, groups };
}

/** Resolves when all are ready. Pods are no longer scheduled on the first node. */
export async function startWorkers(run: AsyncDisposableStack, node: Node, images: readonly string[]): Promise<void> {
  const { kubeconfig, bin } = node;
  const started = workerNumbers.map(async (number) => {
    const place = placeOf(number);
    connect(place);
    const worker: Worker = { kubeconfig, bin, dir: join(node.dir, place.name), place, images };
    const own = ['--mount', '--pid', '--fork', '--kill-child=KILL', '--mount-proc', '--propagation', 'private'];
    const command = ['bash', '-c', inside, 'bash', process.execPath, import.meta.filename, JSON.stringify(worker)];
    const program = run.use(
      new Program(place.name, 'nsenter', [`--net=/run/netns/${place.name}`, 'unshare', ...own, ...command], node.dir),
    );
    await ready(kubeconfig, place, [program]);
  });
  await Promise.all(started);
  execFileSync(join(bin, 'kubectl'), ['--kubeconfig', kubeconfig, 'taint', 'node', 'n1', 'control-plane:NoSchedule']);
}

function connect({ name, address, pods, dns }: Place): void {
  const others = workerNumbers.map(placeOf).filter((other) => other.name !== name);
  const commands = [
    `netns add ${name}`,
    `link add ${name} master node0 up type veth peer name eth0 netns ${name}`,
    `route add ${pods} via ${address}`,
    `-n ${name} link set lo up`,
    `-n ${name} link set eth0 up`,
    `-n ${name} address add ${address}/24 dev eth0`,
    `-n ${name} route add default via ${dns}`,
    ...others.map((other) => `-n ${name} route add ${other.pods} via ${other.address}`),
  ];
  for (const command of commands) execFileSync('ip', command.split(' '));
}

/**
 * Each node gets its own mounts for folders with fixed paths. The last command keeps bash as PID 1, to reap orphans.
 */
const inside = `set -e
mount --make-rshared /
for folder in /run/containerd /run/netns /run/secrets /var/lib/cni /var/lib/kubelet /var/log/containers; do
  mkdir -p $folder && mount -t tmpfs tmpfs $folder
done
sysctl -qw net.ipv4.ip_forward=1
"$@"
exit 0`;

async function runWorker({ kubeconfig, bin, dir, place, images }: Worker): Promise<void> {
  // The programs end with the namespace.
  const run = new AsyncDisposableStack();
  await mkdir(dir);
  await startContainerd(run, dir, place);
  await importImages(images);
  const files = {
    kubelet: join(dir, 'kubelet.json'),
    kubeletAccess: kubeconfig,
    kubeProxy: join(dir, 'kube-proxy.json'),
  };
  await writeFile(files.kubelet, JSON.stringify(kubeletConfig(dir, place)));
  await writeFile(files.kubeProxy, JSON.stringify(kubeProxyConfig(kubeconfig, place)));
  run.use(new Program('kube-proxy', join(bin, 'kube-proxy'), [`--config=${files.kubeProxy}`], dir));
  run.use(new Program('kubelet', join(bin, 'kubelet'), kubeletFlags(dir, place, files), dir));
  await enforcePolicies(run, kubeconfig, place, dir);
}

/** The controller expects the token and the variables of a Pod. */
async function enforcePolicies(
  run: AsyncDisposableStack,
  kubeconfig: string,
  place: Place,
  dir: string,
): Promise<void> {
  const { clusters, users } = JSON.parse(await readFile(kubeconfig, 'utf8'));
  const { server, 'certificate-authority-data': ca } = clusters[0].cluster;
  const account = '/run/secrets/kubernetes.io/serviceaccount';
  await mkdir(account, { recursive: true });
  await writeFile(join(account, 'token'), users[0].user.token);
  await writeFile(join(account, 'ca.crt'), atob(ca));
  const { hostname, port } = new URL(server);
  const env = [`KUBERNETES_SERVICE_HOST=${hostname}`, `KUBERNETES_SERVICE_PORT=${port}`];
  const program = join(await neighbour('network-policies'), 'kube-network-policies');
  run.use(new Program('policies', 'env', [...env, program, `--hostname-override=${place.name}`, '--disable-nri'], dir));
  // The controller sets up its queue with nftables, which not every kernel can do.
  execFileSync('iptables', '-w -t mangle -A FORWARD -m conntrack --ctstate NEW -j NFQUEUE --queue-num 100'.split(' '));
}

if (import.meta.main) await runWorker(JSON.parse(process.argv[2] ?? '') as Worker);
