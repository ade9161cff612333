// A real etcd and kube-apiserver on free loopback ports, with their own folder. They are ready in about four seconds,
// and start once per run (test/kubernetes/apiserver/global-setup.ts). Both exit with their parent, even if it is killed
// (PR_SET_PDEATHSIG through setpriv).

import { execFile } from 'node:child_process';
import { generateKeyPairSync, randomBytes } from 'node:crypto';
import { access, mkdir, mkdtemp, readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { connect, isIPv6 } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import { ApiError, createApiClient, type ApiClient } from '#operator/kubernetes/client/client.ts';
import { clusterFromKubeconfig } from '#operator/kubernetes/client/kubeconfig.ts';
import { readYaml } from '#operator/resources/yaml/yaml.ts';
import { joinHostPort } from '#proxy/common/primitives/net/address.ts';
import { reservePort } from '../ports.ts';
import { Program } from '../program.ts';
import { testAuthority } from '../fixtures/tls.ts';

/** Plain values, so that they can be passed to test processes. */
export interface ApiServerAccess {
  /** Path of a kubeconfig with full permissions. */
  readonly kubeconfig: string;
  /** One JSON line per write. Empty if the caller supplies the cluster. */
  readonly auditLog: string;
  readonly pids: readonly number[];
}

export interface ApiServer extends AsyncDisposable {
  readonly access: ApiServerAccess;
}

export interface OwnApiServer extends ApiServer {
  /** Path of the key that signs ServiceAccount tokens. */
  readonly accountsKey: string;
  /** Path of the CA certificate that verifies the server. */
  readonly authority: string;
  /** Kills the API server; etcd keeps running. */
  stop(): Promise<void>;
  /** Starts the API server again on the same etcd. */
  start(): Promise<void>;
  /** Stops the server, runs the callback, and starts it again. */
  restart(meanwhile: () => Promise<void>): Promise<void>;
  /** Like `restart`, but also restarts etcd. The callback gets etcd's data folder, to make or restore a backup. */
  restartWithStore(meanwhile: (folder: string) => Promise<void>): Promise<void>;
}

const root = join(import.meta.dirname, '../../..');
const timeoutMs = 60_000;

/** If `KUBECONFIG` is set, that cluster is used, and is left unchanged except for the CRDs. */
export async function openApiServer(env: NodeJS.ProcessEnv = process.env): Promise<ApiServer> {
  const given = env['KUBECONFIG'] ?? '';
  if (given === '') {
    const server = await startApiServer();
    await installCrds(server.access.kubeconfig);
    return server;
  }
  await installCrds(given);
  return { access: { kubeconfig: given, auditLog: '', pids: [] }, [Symbol.asyncDispose]: () => Promise.resolve() };
}

/** Where a private server listens, and who may use it besides its administrator. */
export interface ApiServerPlace {
  readonly address: string;
  /** Lines of a token file. */
  readonly tokens: readonly string[];
}

const onLoopback: ApiServerPlace = { address: '127.0.0.1', tokens: [] };

/** Starts a private server, without our CRDs. */
export async function startApiServer(place: ApiServerPlace = onLoopback): Promise<OwnApiServer> {
  const run = new AsyncDisposableStack();
  try {
    return await startIn(run, await clusterPrograms('etcd', 'kube-apiserver'), place);
  } catch (error) {
    await run.disposeAsync();
    throw error;
  }
}

/** Everything started here ends with `run`, including what a restart starts. */
async function startIn(run: AsyncDisposableStack, bin: string, place: ApiServerPlace): Promise<OwnApiServer> {
  const dir = await mkdtemp(join(tmpdir(), 'easegress-apiserver-'));
  run.defer(() => rm(dir, { recursive: true, force: true }));
  const etcdPort = await reservePort();
  const peerPort = await reservePort();
  const startStore = async (): Promise<Program> => {
    const program = run.use(startEtcd(join(bin, 'etcd'), dir, etcdPort, peerPort));
    await listening(program, etcdPort);
    return program;
  };
  let etcd = await startStore();
  const { port, kubeconfig } = await writeFiles(dir, await reservePort(), place);
  const flags = serverFlags(dir, etcdPort, port, place);
  const start = async (): Promise<Program> => {
    const program = run.use(new Program('kube-apiserver', join(bin, 'kube-apiserver'), flags, dir));
    await ready(program, kubeconfig);
    return program;
  };
  let server = await start();
  const stop = (): Promise<void> => server[Symbol.asyncDispose]();
  const again = async (): Promise<void> => void (server = await start());
  return {
    access: { kubeconfig, auditLog: join(dir, 'audit.log'), pids: [etcd.pid, server.pid] },
    accountsKey: join(dir, 'pki', 'accounts.key'),
    authority: join(dir, 'pki', 'ca.pem'),
    stop,
    start: again,
    async restart(meanwhile) {
      await stop();
      await meanwhile();
      await again();
    },
    async restartWithStore(meanwhile) {
      await stop();
      await etcd[Symbol.asyncDispose]();
      await meanwhile(join(dir, 'etcd'));
      etcd = await startStore();
      await again();
    },
    [Symbol.asyncDispose]: () => run.disposeAsync(),
  };
}

/** Folder of the binaries. Fails if they are missing, because skipped tests prove nothing. */
export async function clusterPrograms(...programs: string[]): Promise<string> {
  const script = join(root, 'hack', 'cluster', 'build.sh');
  const { stdout } = await promisify(execFile)(script, ['--where']);
  const bin = stdout.trim();
  for (const program of programs) {
    await access(join(bin, program)).catch(() => {
      throw new Error(
        `${join(bin, program)} is not there; install it with hack/cluster/build.sh (\`node\` for a whole node)`,
      );
    });
  }
  return bin;
}

function startEtcd(command: string, dir: string, port: number, peerPort: number): Program {
  const own = `http://127.0.0.1:${port}`;
  const peer = `http://127.0.0.1:${peerPort}`;
  return new Program(
    'etcd',
    command,
    [
      `--data-dir=${join(dir, 'etcd')}`,
      `--listen-client-urls=${own}`,
      `--advertise-client-urls=${own}`,
      `--listen-peer-urls=${peer}`,
      `--initial-advertise-peer-urls=${peer}`,
      `--initial-cluster=default=${peer}`,
      '--log-level=warn',
      '--unsafe-no-fsync',
    ],
    dir,
  );
}

/** The API server waits a second if its first dial is refused, so it is only started once etcd is listening. */
async function listening(etcd: Program, port: number): Promise<void> {
  const end = performance.now() + timeoutMs;
  while (performance.now() < end) {
    await etcd.check();
    const socket = connect({ host: '127.0.0.1', port });
    const open = await new Promise<boolean>((resolve) => {
      socket.once('connect', () => resolve(true));
      socket.once('error', () => resolve(false));
    });
    socket.destroy();
    if (open) return;
    await sleep(20);
  }
  throw new Error('etcd does not listen');
}

function serverFlags(dir: string, etcdPort: number, port: number, { address }: ApiServerPlace): string[] {
  const pki = join(dir, 'pki');
  return [
    `--etcd-servers=http://127.0.0.1:${etcdPort}`,
    `--bind-address=${address}`,
    `--advertise-address=${address}`,
    `--secure-port=${port}`,
    `--tls-cert-file=${join(pki, 'server.pem')}`,
    `--tls-private-key-file=${join(pki, 'server.key')}`,
    `--client-ca-file=${join(pki, 'ca.pem')}`,
    `--token-auth-file=${join(pki, 'tokens.csv')}`,
    `--cert-dir=${pki}`,
    '--anonymous-auth=false',
    '--authorization-mode=Node,RBAC',
    `--service-cluster-ip-range=${isIPv6(address) ? 'fd00:96::/112' : '10.96.0.0/16'}`,
    // A loopback address may not be an Endpoint.
    `--endpoint-reconciler-type=${address === onLoopback.address ? 'none' : 'lease'}`,
    // Host names of nodes do not resolve here.
    '--kubelet-preferred-address-types=InternalIP',
    '--service-account-issuer=https://kubernetes.default.svc',
    `--service-account-key-file=${join(pki, 'accounts.key')}`,
    `--service-account-signing-key-file=${join(pki, 'accounts.key')}`,
    '--allow-privileged',
    `--audit-policy-file=${join(dir, 'audit.yaml')}`,
    `--audit-log-path=${join(dir, 'audit.log')}`,
  ];
}

async function writeFiles(
  dir: string,
  port: number,
  { address, tokens }: ApiServerPlace,
): Promise<{ port: number; kubeconfig: string }> {
  const pki = join(dir, 'pki');
  await mkdir(pki);
  const authority = testAuthority('test cluster');
  const services = ['10.96.0.1', 'fd00:96::1', 'kubernetes.default.svc'];
  const server = authority.server(address, '127.0.0.1', 'localhost', ...services);
  const client = authority.client('certificate-user');
  const accounts = generateKeyPairSync('ec', { namedCurve: 'prime256v1' }).privateKey;
  const token = randomBytes(16).toString('hex');
  const contents: Readonly<Record<string, string>> = {
    'pki/ca.pem': authority.ca,
    'pki/server.pem': server.certificate,
    'pki/server.key': server.key,
    'pki/client.pem': client.certificate,
    'pki/client.key': client.key,
    'pki/accounts.key': accounts.export({ type: 'sec1', format: 'pem' }).toString(),
    'pki/tokens.csv': [`${token},admin,1,"system:masters"`, ...tokens, ''].join('\n'),
    'audit.yaml': auditPolicy,
    'admin.kubeconfig': kubeconfigText(`https://${joinHostPort(address, port)}`, authority.ca, token),
  };
  for (const [name, text] of Object.entries(contents)) await writeFile(join(dir, name), text, { mode: 0o600 });
  return { port, kubeconfig: join(dir, 'admin.kubeconfig') };
}

/** Logs only writes, so that a test can count them. */
const auditPolicy = `apiVersion: audit.k8s.io/v1
kind: Policy
omitStages: [RequestReceived]
rules:
  - level: Metadata
    verbs: [create, update, patch, delete, deletecollection]
  - level: None
`;

export function kubeconfigText(server: string, ca: string, token: string): string {
  return JSON.stringify({
    apiVersion: 'v1',
    kind: 'Config',
    clusters: [
      {
        name: 'test',
        cluster: {
          server,
          'certificate-authority-data': Buffer.from(ca).toString('base64'),
        },
      },
    ],
    users: [{ name: 'test', user: { token } }],
    contexts: [{ name: 'test', context: { cluster: 'test', user: 'test' } }],
    'current-context': 'test',
  });
}

async function ready(server: Program, kubeconfig: string): Promise<void> {
  using client = await clientFor(kubeconfig);
  const end = performance.now() + timeoutMs;
  let last: unknown;
  while (performance.now() < end) {
    await server.check();
    try {
      // The response is the plain text `ok`.
      await client.stream({ path: '/readyz', accept: '*/*' }, () => undefined);
      return;
    } catch (error) {
      last = error;
      await sleep(50);
    }
  }
  throw new Error('kube-apiserver is not ready', { cause: last });
}

export async function clientFor(kubeconfig: string): Promise<ApiClient> {
  return createApiClient(await clusterFromKubeconfig(kubeconfig, Date.now));
}

/** Called once per server, because the first object of a new kind is delayed by two seconds. */
export async function installCrds(kubeconfig: string): Promise<void> {
  using client = await clientFor(kubeconfig);
  const folder = join(root, 'crds');
  const names = (await readdir(folder)).filter((file) => file.endsWith('.yaml'));
  const plurals = await Promise.all(
    names.map(async (file) => {
      const text = await readFile(join(folder, file), 'utf8');
      const name = /^ {2}name: (\S+)$/m.exec(text)?.[1] ?? '';
      await client.request({
        method: 'PATCH',
        path: `/apis/apiextensions.k8s.io/v1/customresourcedefinitions/${name}`,
        query: { fieldManager: 'test', force: 'true' },
        contentType: 'application/apply-patch+yaml',
        body: readYaml(text).documents[0]?.value,
      });
      return name.slice(0, name.indexOf('.'));
    }),
  );
  for (const plural of plurals) await served(client, `/apis/easegress.megaease.com/v1alpha1/${plural}`);
}

/** A CRD becomes Established before its path stops returning 404. */
async function served(client: ApiClient, path: string): Promise<void> {
  for (const end = performance.now() + timeoutMs; ; await sleep(50)) {
    try {
      await client.request({ path, query: { limit: '1' } });
      return;
    } catch (error) {
      if (!(error instanceof ApiError) || error.status !== 404 || performance.now() > end) throw error;
    }
  }
}
