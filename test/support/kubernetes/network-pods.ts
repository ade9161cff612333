// Pods without Kubernetes: network namespaces on the bridge of hack/cluster/namespaces.sh, with real rules and sidecars.

import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { chmod, mkdtemp } from 'node:fs/promises';
import type { Server, Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { sidecarUser } from '#proxy/common/contract/sidecar.ts';
import { cli } from '../command.ts';
import type { TestPod } from '../fixtures/mesh-manifests.ts';
import { type Mesh, startMesh } from '../gateway/mesh.ts';
import { Program } from '../program.ts';
import { until } from '../until.ts';

const execute = promisify(execFile);
export const nodeAddress = '10.10.0.1';

export function testPod(name: string, app: string, number: number): TestPod {
  return { name, app, addresses: [`10.10.0.${number}`, `fd00:10::${number}`] };
}

let operatorPort = 0;

/** Test files that run side by side need different ports. */
export function startPodOperator(manifests: string, flags: readonly string[] = [], port = 9443): Promise<Mesh> {
  if (process.env['EASEGRESS_NODE_ADDRESS']?.includes(':') !== true) {
    throw new Error('this changes the network, so run it as `EASEGRESS_IPV6=1 hack/cluster/namespaces.sh COMMAND`');
  }
  operatorPort = port;
  return startMesh(manifests, ['--listen', `:${port}`, ...flags]);
}

export class NetworkPod implements AsyncDisposable {
  readonly pod: TestPod;
  private readonly netns: string;
  private readonly programs = new AsyncDisposableStack();
  private dir = '';

  constructor(pod: TestPod) {
    this.pod = pod;
    this.netns = `pod${pod.addresses[0]?.split('.')[3]}`;
  }

  async connect(): Promise<this> {
    const { netns } = this;
    const [ipv4, ipv6] = this.pod.addresses;
    const inside = [
      'link set lo up',
      'link set eth0 up',
      `address add ${ipv4}/24 dev eth0`,
      `address add ${ipv6}/64 dev eth0 nodad`,
      `route add default via ${nodeAddress}`,
      'route add default via fd00:10::1',
    ];
    const commands = [
      // Otherwise the bridge changes its address as links are added.
      'link set node0 address 02:00:00:00:00:01',
      `netns add ${netns}`,
      `link add ${netns} master node0 up type veth peer name eth0 netns ${netns}`,
      ...inside.map((command) => `-n ${netns} ${command}`),
    ];
    for (const command of commands) await execute('ip', command.split(' '));
    this.dir = await mkdtemp(join(tmpdir(), 'pod-'));
    await chmod(this.dir, 0o777);
    return this;
  }

  /** Sets the Pod's network link `up` or `down`. While the link is down, packets are lost, as when the Pod's node fails. */
  async setLink(state: string): Promise<void> {
    await execute('ip', ['link', 'set', this.netns, state]);
  }

  async run(...command: string[]): Promise<string> {
    return (await execute('nsenter', [`--net=/run/netns/${this.netns}`, ...command])).stdout;
  }

  start(name: string, ...command: string[]): Program {
    return this.programs.use(new Program(name, 'nsenter', [`--net=/run/netns/${this.netns}`, ...command], this.dir));
  }

  /** Opens a connection from inside the Pod, for use in this process. */
  async dial(host: string, port: number): Promise<Socket> {
    const socket = await this.handleOf<Socket>(`net.connect(${port}, '${host}', send)`);
    socket.allowHalfOpen = true;
    return socket;
  }

  /** Lets a server of this process listen inside the Pod. */
  async serve(port: number, server: Server): Promise<void> {
    server.listen(await this.handleOf<Server>(`net.createServer().listen(${port}, send)`));
    this.programs.defer(() => void server.close());
  }

  /** A child process creates a socket and passes it on. The socket stays in the network namespace of the Pod. */
  private async handleOf<T>(expression: string): Promise<T> {
    const script = `const send = () => process.send('', handle, () => process.exit()), handle = ${expression};`;
    const command = [`--net=/run/netns/${this.netns}`, process.execPath, '-e', script];
    const child = spawn('nsenter', command, { stdio: ['ignore', 'ignore', 'inherit', 'ipc'] });
    const [[, handle]] = await Promise.all([once(child, 'message'), once(child, 'exit')]);
    return handle;
  }

  /** Does what the init container does. `wrapper` is a command that runs it. */
  redirect(flags: readonly string[] = [], wrapper: readonly string[] = []): Promise<string> {
    const command = [process.execPath, cli, 'sidecar', '--service=any', '--intercept=setup', ...flags];
    return this.run(...wrapper, 'env', 'KUBERNETES_SERVICE_HOST=10.96.0.1', ...command);
  }

  /** Resolves when it is ready. */
  async startSidecar({ stateDir }: Mesh, flags: readonly string[] = []): Promise<Program> {
    const { app, addresses, explicit } = this.pod;
    const [namespace, name] = this.pod.name.split('/');
    const access = [
      `--operator=${nodeAddress}:${operatorPort}`,
      `--token-file=${stateDir}/token`,
      `--ca-file=${stateDir}/ca.pem`,
    ];
    const own = [
      `--namespace=${namespace}`,
      `--name=${name}`,
      `--service=${app}`,
      `--state-dir=${this.dir}/state`,
      '--grace=0s',
    ];
    const mode = explicit === undefined ? '--intercept=on' : `--port=${explicit.port}`;
    // The capability lets it read the bundle and the token, which are root's.
    const asUser = [
      'setpriv',
      `--reuid=${sidecarUser}`,
      '--inh-caps=+dac_read_search',
      '--ambient-caps=+dac_read_search',
    ];
    const command = [
      'env',
      'KUBERNETES_SERVICE_HOST=10.96.0.1',
      process.execPath,
      cli,
      'sidecar',
      mode,
      ...own,
      ...access,
      ...flags,
    ];
    const sidecar = this.start('sidecar', ...asUser, ...command);
    await until(
      `the sidecar of ${name} is ready`,
      async () => {
        await sidecar.check();
        return (await fetch(`http://${addresses[0]}:13000/readyz`).catch(() => null))?.ok === true;
      },
      90,
    );
    return sidecar;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.programs.disposeAsync();
  }
}
