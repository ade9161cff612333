// A company's network inside the namespaces of hack/cluster/pod-network.sh. The gateway's Pod has no default route and
// resolves no outside name. The test's own loopback stands for the internet, which only the HTTP proxies can reach for the Pod.
//
//   Pod 10.88.0.2 ── 10.88.0.1: DNS, a Service, tinyproxy, Squid ── 127.0.0.1: outside servers

import { execFileSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import path from 'node:path';
import { readOptionalFile } from '#proxy/common/process/optional-file.ts';
import { Program } from '#test/support/program.ts';
import { startDnsServer, type Zone } from '#test/support/servers/dns-server.ts';
import { until } from '#test/support/until.ts';

export const [edgeAddress, podAddress] = ['10.88.0.1', '10.88.0.2'];
export const password = 'very-secret';
export const proxyUrl = `http://ada:${password}@proxy.corp.test:3128`;
export const outsideHosts = ['login', 'acme', 'models', 'api', 'site', 'traces', 'logs', 'metrics', 'registry'].map(
  (name) => `${name}.far.test`,
);

const zone: Zone = {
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
  run.use(await startDnsServer(edgeAddress, zone));
  const script = path.join(import.meta.dirname, '../../../hack/install/test-servers/tinyproxy.sh');
  const tinyproxy = execFileSync(script, { encoding: 'utf8' }).trim();
  run.use(new Program('tinyproxy', tinyproxy, ['-d', '-c', path.join(folder, 'tinyproxy.conf')], folder));
  await until('tinyproxy listens', () => readOptionalFile(path.join(folder, 'tinyproxy.log')).includes('Accepting'));
}

/** Starts Squid with a login, and with its default rule for tunnels. Returns its URL. */
export async function startSquid(folder: string, run: AsyncDisposableStack): Promise<string> {
  const script = path.join(import.meta.dirname, '../../../hack/install/test-servers/squid.sh');
  const root = execFileSync(script, { encoding: 'utf8' }).trim();
  const settings = `
    http_port ${edgeAddress}:3129
    auth_param basic program ${root}/usr/lib/squid/basic_fake_auth
    acl ada proxy_auth ada
    acl SSL_ports port 443
    acl blocked urlpath_regex blocked
    http_access deny CONNECT !SSL_ports
    http_access deny blocked
    http_access allow ada
    http_access deny all
    error_directory ${root}/usr/share/squid/errors/en
    icon_directory ${root}/usr/share/squid/icons
    mime_table ${root}/usr/share/squid/mime.conf
    unlinkd_program ${root}/usr/lib/squid/unlinkd
    logfile_daemon ${root}/usr/lib/squid/log_file_daemon
    pid_filename none
    access_log none
    cache_log /dev/null
    netdb_filename none
    pinger_enable off
    visible_hostname proxy.corp.test`;
  writeFileSync(path.join(folder, 'squid.conf'), `${settings}\n`);
  // As root, Squid changes to a user who may not read the cache folder. Its shared memory would outlive a kill.
  const start = `mount -t tmpfs tmpfs /dev/shm && exec unshare --map-user=1 env LD_LIBRARY_PATH="$(echo "$0"/usr/lib/*-linux-gnu)" "$0/usr/sbin/squid" -N -d 1 -f "$1"`;
  const args = ['--mount', 'sh', '-c', start, root, path.join(folder, 'squid.conf')];
  const squid = run.use(new Program('squid', 'unshare', args, folder));
  const listens = () => readOptionalFile(path.join(folder, 'squid.log')).includes('Accepting HTTP');
  await until('Squid listens', () => squid.check().then(listens));
  return proxyUrl.replace('3128', '3129');
}

/** The arguments of `nsenter` that run a command in the Pod, with only these variables. */
export function inPod(folder: string, env: Readonly<Record<string, string>>, command: readonly string[]): string[] {
  const start = `mount --bind ${folder}/pod-hosts /etc/hosts && exec env -i "$@"`;
  const variables = Object.entries(env).map((pair) => pair.join('='));
  return [`--net=${folder}/pod`, 'unshare', '--mount', 'sh', '-c', start, 'sh', ...variables, ...command];
}
