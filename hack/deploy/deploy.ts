// `npm run deploy`: from a clone to a gateway in a cluster. It only reads until the user has confirmed the commands.

import { spawnSync } from 'node:child_process';
import { mkdirSync, mkdtempDisposableSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { createInterface } from 'node:readline/promises';
import { parseArgs } from 'node:util';
import type { V1Node, V1Service } from '@kubernetes/client-node';
import { messageOf } from '#proxy/common/primitives/errors.ts';
import { contentTag, imageCommands } from './image.ts';
import { architecturesOf, type Command, futureNode, ownPlatform, platformOf } from './platform.ts';

const usage = `Usage: npm run deploy -- [FLAGS]

Builds the image, brings it to the cluster, and installs or upgrades the chart.

  --registry HOST/PATH   where to push the image; not needed for kind, k3d, minikube and Docker Desktop
  --arch LIST            amd64, arm64 or both, comma-separated; default: those of the nodes, or amd64 without nodes
  --context NAME         default: the current context of kubectl
  --namespace NAME       default: easegress-system
  --values FILE          values for helm; repeatable, as is --set KEY=VALUE
  --yes                  do not ask
  --dry-run              only print the commands`;

const root = join(import.meta.dirname, '../..');
const release = 'easegress';

function readFlags() {
  return parseArgs({
    options: {
      registry: { type: 'string' },
      arch: { type: 'string' },
      context: { type: 'string' },
      namespace: { type: 'string', short: 'n', default: 'easegress-system' },
      values: { type: 'string', short: 'f', multiple: true, default: [] },
      set: { type: 'string', multiple: true, default: [] },
      // Without `--`, npm takes these two for itself, and passes them on as variables.
      yes: { type: 'boolean', short: 'y', default: process.env['npm_config_yes'] === 'true' },
      'dry-run': { type: 'boolean', default: process.env['npm_config_dry_run'] === 'true' },
      help: { type: 'boolean', short: 'h', default: false },
    },
  }).values;
}

type Flags = ReturnType<typeof readFlags>;
type Cluster = ReturnType<typeof inspect>;

async function main(flags: Flags): Promise<void> {
  if (flags.help) return console.log(usage);
  const swallowed = ['arch', 'context', 'namespace', 'values', 'set'].find(
    (name) => `npm_config_${name}` in process.env,
  );
  if (swallowed !== undefined)
    throw new Error(`npm has taken --${swallowed} for itself; write \`npm run deploy -- FLAGS\``);
  const cluster = inspect(flags);
  // Docker from snap cannot write to the system's temporary folder.
  const scratch = join(root, 'node_modules', '.cache');
  mkdirSync(scratch, { recursive: true });
  using folder = mkdtempDisposableSync(join(scratch, 'deploy-'));
  const commands = commandsFor(cluster, flags, folder.path);
  const { context, server, platform, installed } = cluster;
  const action = installed === null ? 'Install' : 'Upgrade';
  console.log(`# ${action} ${flags.namespace}/${release} in ${context} (${platform.name} at ${server})`);
  if (!cluster.hasNodes)
    console.log(
      `# There is no Linux node yet, so an autoscaler must add one for ${cluster.architectures.join(' or ')}; --arch changes that`,
    );
  console.log(commands.map(shellLine).join('\n'));
  if (flags['dry-run']) return;
  for (const [program = ''] of commands)
    if (!succeeds(['sh', '-c', 'command -v "$0"', program])) throw notInstalled(program);
  if (!flags.yes) await confirm(`${action} it in ${context}? [y/N] `);
  for (const command of commands) run(command, 'inherit');
  printFirstRequest(cluster);
}

function inspect({ context = run(['kubectl', 'config', 'current-context']), namespace, arch }: Flags) {
  // Every command names the context, in case the current one changes during the build.
  const kubectl = ['kubectl', '--context', context, '--namespace', namespace];
  const helm = ['helm', '--kube-context', context, '--namespace', namespace];
  const server = run([...kubectl, 'config', 'view', '--minify', '-o', 'jsonpath={.clusters[0].cluster.server}']);
  const nodes: V1Node[] = list(kubectl, 'nodes', '-l', 'kubernetes.io/os=linux');
  const version = (): string => JSON.parse(run([...kubectl, 'get', '--raw', '/version'])).gitVersion;
  const node = nodes[0] ?? futureNode(version(), server);
  const isOwn = URL.parse(server)?.hostname === process.env['EASEGRESS_NODE_ADDRESS'];
  const exists = run([...helm, 'list', '--deployed', '--failed', '--short', '--filter', `^${release}$`]) !== '';
  const values = (): { image: { registry: string; architectures?: string[] }; className: string } =>
    JSON.parse(run([...helm, 'get', 'values', release, '--all', '-o', 'json']));
  const installed = exists ? values() : null;
  return {
    context,
    server,
    kubectl,
    helm,
    values,
    installed,
    hasNodes: nodes.length > 0,
    platform: isOwn ? ownPlatform : platformOf(node, list(kubectl, 'services', '--all-namespaces')),
    architectures:
      arch === undefined ? architecturesOf(nodes, installed && (installed.image.architectures ?? [])) : readArch(arch),
  };
}

function readArch(list: string): string[] {
  const names = list.split(',').map((name) => name.trim().replace(/^linux\//, ''));
  if (names.every((name) => name === 'amd64' || name === 'arm64')) return [...new Set(names)].toSorted();
  throw new Error(`--arch: ${JSON.stringify(list)} is invalid; expected amd64, arm64 or amd64,arm64`);
}

function commandsFor({ helm, installed, platform, architectures }: Cluster, flags: Flags, folder: string): Command[] {
  const registry = (flags.registry ?? installed?.image.registry ?? '').replaceAll(/^https?:\/\/|\/+$/g, '');
  if (!/^([\w.-]+(:\d+)?(\/[a-z\d._-]+)*)?$/.test(registry))
    throw new Error(
      `--registry: ${JSON.stringify(registry)} is invalid; expected a form such as registry.example.com/team`,
    );
  // The project's test cluster has no network, so Docker could not fetch a base image. There, Docker is only used if
  // DOCKER_HOST names a prepared daemon.
  const hasDocker = (platform !== ownPlatform || 'DOCKER_HOST' in process.env) && succeeds(['docker', 'info']);
  const native = process.platform === 'linux' ? process.arch.replace('x64', 'amd64') : null;
  const plan = { platform, architectures, registry, hasDocker, native, folder };
  const tag = contentTag(root, plan);
  const upgrade = [
    ...helm,
    ...`upgrade --install ${release} charts/easegress --create-namespace --hide-notes --wait --timeout 10m`.split(' '),
    // An upgrade omits the platform's values, which would override what the user has changed since the installation.
    ...(installed === null ? platform.values : ['--reset-then-reuse-values']),
    ...flags.values.flatMap((file) => ['--values', resolve(process.env['INIT_CWD'] ?? '', file)]),
    ...flags.set.flatMap((pair) => ['--set', pair]),
    '--set',
    `image.registry=${registry},image.repository=easegress,image.tag=${tag},image.digest=`,
    '--set',
    `image.architectures={${architectures.join()}}`,
  ];
  return [...imageCommands(plan, tag), upgrade];
}

async function confirm(question: string): Promise<void> {
  if (!process.stdin.isTTY) throw new Error('there is no terminal to ask; add --yes');
  using terminal = createInterface(process.stdin, process.stdout);
  if (!/^y(es)?$/i.test((await terminal.question(question)).trim())) throw new Error('nothing was changed');
}

function printFirstRequest({ kubectl, platform, values }: Cluster): void {
  const name = `${release}-proxy`;
  const read = (): V1Service | undefined => list(kubectl, 'services', `--field-selector=metadata.name=${name}`)[0];
  const { type, ports = [] } = read()?.spec ?? {};
  const port = ports[0]?.port;
  if (port === undefined) return console.log('\nThe gateway runs.');
  // Helm 4 does not wait for the address.
  if (type === 'LoadBalancer')
    succeeds([...kubectl, 'wait', `service/${name}`, '--for=jsonpath={.status.loadBalancer.ingress}', '--timeout=3m']);
  const { ip, hostname = ip?.includes(':') === true ? `[${ip}]` : ip } =
    read()?.status?.loadBalancer?.ingress?.[0] ?? {};
  // The addresses of nodes in Docker are out of reach on macOS.
  const isForwarded = hostname === undefined || platform.name === 'k3d';
  const url = isForwarded ? 'http://127.0.0.1:8080/' : `http://${hostname}:${port}/`;
  console.log(`
The gateway runs at ${url}${isForwarded ? ' once you forward that port' : ''}. Add a route and send a first request:

${shellLine([...kubectl, 'apply', '-f', '-'])} <<'YAML'
apiVersion: easegress.megaease.com/v1alpha1
kind: Pipeline
metadata: { name: first }
spec: { filters: [{ name: mock, kind: Mock, rules: [{ match: {}, code: 200, body: "Hello\\n" }] }] }
---
apiVersion: easegress.megaease.com/v1alpha1
kind: HTTPServer
metadata: { name: first }
spec: { className: ${values().className}, port: ${port}, rules: [{ host: first.test, paths: [{ backend: first }] }] }
YAML`);
  if (isForwarded) console.log(`${shellLine([...kubectl, 'port-forward', `service/${name}`, `8080:${port}`])} &`);
  return console.log(`curl -sf --retry 8 --retry-all-errors -H 'Host: first.test' ${url}`);
}

/** Nodes and Services have no required fields, so the items fit either type. */
function list(kubectl: Command, ...what: string[]): object[] {
  return JSON.parse(run([...kubectl, 'get', ...what, '--request-timeout=30s', '-o', 'json'])).items;
}

/** Returns the output, unless it goes to the terminal. */
function run(command: Command, output: 'pipe' | 'inherit' = 'pipe'): string {
  const [program = '', ...args] = command;
  const { pid, status, stdout } = spawnSync(program, args, {
    cwd: root,
    stdio: ['inherit', output, 'inherit'],
    maxBuffer: 2 ** 28,
  });
  if (pid === 0) throw notInstalled(program);
  if (status !== 0) throw new Error(`this failed: ${shellLine(command)}`);
  return output === 'pipe' ? stdout.toString().trim() : '';
}

function succeeds([program = '', ...args]: Command): boolean {
  return spawnSync(program, args, { cwd: root, stdio: 'ignore' }).status === 0;
}

function notInstalled(program: string): Error {
  return new Error(`${program} is not in the PATH; install it`);
}

function shellLine(command: Command): string {
  return command.map((word) => (/^[\w@%+=:,./-]+$/.test(word) ? word : `'${word.replaceAll("'", `'\\''`)}'`)).join(' ');
}

try {
  await main(readFlags());
} catch (error) {
  console.error(`deploy: ${messageOf(error)}`);
  process.exitCode = 1;
}
