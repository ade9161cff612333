// A company's network inside the namespaces of hack/cluster/pod-network.sh. The gateway's Pod has no default route and
// resolves no outside name. The test's own loopback stands for the internet, which only tinyproxy can reach for the Pod.
//
//   Pod 10.88.0.2 ── 10.88.0.1: DNS, a Service, tinyproxy ── 127.0.0.1: outside servers

import { execFileSync } from 'node:child_process';
import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import path from 'node:path';
import { addressBytes } from '#proxy/common/primitives/net/ip.ts';
import { readOptionalFile } from '#proxy/common/process/optional-file.ts';
import { Program } from '#test/support/program.ts';
import { until } from '#test/support/until.ts';

export const [edgeAddress, podAddress] = ['10.88.0.1', '10.88.0.2'];
export const password = 'very-secret';
export const proxyUrl = `http://ada:${password}@proxy.corp.test:3128`;
export const outsideHosts = ['login', 'acme', 'models', 'api', 'site', 'traces', 'logs', 'metrics', 'registry'].map(
  (name) => `${name}.far.test`,
);

const zone: Readonly<Record<string, readonly string[]>> = {
  'proxy.corp.test': [edgeAddress],
  'shop.team.svc.k8s.test': [edgeAddress],
  'dual.corp.test': [edgeAddress, ...[1, 2, 3, 4, 5].map((last) => `2001:db8::${last}`)],
  'refused.far.test': ['198.51.100.1', '198.51.100.2'],
};

export async function startNetwork(folder: string, run: AsyncDisposableStack): Promise<void> {
  if (process.env['EASEGRESS_POD_ADDRESSES'] === undefined)
    throw new Error('this test changes the network; start it with `npm run test:company-network`');
  const files = {
    hosts: `127.0.0.1 localhost ${outsideHosts.join(' ')}`,
    'pod-hosts': '127.0.0.1 localhost',
    'resolv.conf': `nameserver ${edgeAddress}\nsearch team.svc.k8s.test svc.k8s.test k8s.test\noptions ndots:5`,
    'tinyproxy.conf': `Listen ${edgeAddress}\nPort 3128\nTimeout 600\nMaxClients 100\nBasicAuth ada ${password}`,
  };
  for (const [name, text] of Object.entries(files)) writeFileSync(path.join(folder, name), `${text}\n`);
  const steps = `
    mount --bind hosts /etc/hosts
    mount --bind resolv.conf /etc/resolv.conf
    touch pod
    unshare --net=pod true
    ip link add edge type veth peer name eth0 netns ./pod
    ip address add ${edgeAddress}/24 dev edge
    ip link set edge up
    nsenter --net=pod sh -ec 'ip link set lo up; ip address add ${podAddress}/24 dev eth0; ip link set eth0 up'`;
  execFileSync('sh', ['-ec', steps], { cwd: folder });
  run.defer(() => void execFileSync('sh', ['-c', 'umount pod'], { cwd: folder }));
  const dns = run.use(createSocket('udp4', (query, { port, address }) => dns.send(answerTo(query), port, address)));
  await once(dns.bind(53, edgeAddress), 'listening');
  const script = path.join(import.meta.dirname, '../../../hack/install/test-servers/tinyproxy.sh');
  const tinyproxy = execFileSync(script, { encoding: 'utf8' }).trim();
  run.use(new Program('tinyproxy', tinyproxy, ['-d', '-c', path.join(folder, 'tinyproxy.conf')], folder));
  await until('tinyproxy listens', () => readOptionalFile(path.join(folder, 'tinyproxy.log')).includes('Accepting'));
}

/** The arguments of `nsenter` that run a command in the Pod, with only these variables. */
export function inPod(folder: string, env: Readonly<Record<string, string>>, command: readonly string[]): string[] {
  const start = `mount --bind ${folder}/pod-hosts /etc/hosts && exec env -i "$@"`;
  const variables = Object.entries(env).map((pair) => pair.join('='));
  return [`--net=${folder}/pod`, 'unshare', '--mount', 'sh', '-c', start, 'sh', ...variables, ...command];
}

/** RFC 1035 4.1. Names outside the zone get NXDOMAIN. */
function answerTo(query: Buffer): Buffer {
  const question = query.subarray(12, query.indexOf(0, 12) + 5);
  const name = question
    .subarray(1, -5)
    .toString()
    .toLowerCase()
    .replace(/[^\w-]/g, '.');
  const size = question.at(-3) === 1 ? 4 : 16;
  const records = (zone[name] ?? [])
    .filter((address) => address.includes(':') === (size === 16))
    .map((address) =>
      Buffer.of(192, 12, ...question.subarray(-4), 0, 0, 0, 5, 0, size, ...addressBytes(address, size)),
    );
  const header = Buffer.of(
    ...query.subarray(0, 2),
    0x81,
    name in zone ? 0x80 : 0x83,
    0,
    1,
    0,
    records.length,
    0,
    0,
    0,
    0,
  );
  return Buffer.concat([header, question, ...records]);
}
