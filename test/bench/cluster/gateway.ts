// An operator and a proxy of the bundle on the bench's API server, as users run them, and what /proc reports about
// them.

import { peakMb, residentMb } from '#test/bench/processes.ts';
import { clientFor, installCrds, type OwnApiServer, startApiServer } from '#test/support/kubernetes/api-server.ts';
import { KeptConnection, get } from '#test/support/clients/answers.ts';
import { ClusterFleet } from '#test/support/kubernetes/cluster-fleet.ts';
import type { Member } from '#test/support/gateway/fleet.ts';
import { setup } from '#test/support/command.ts';
import { until } from '#test/support/until.ts';
import { Pod } from './pods.ts';
import { World } from './world.ts';

export interface Bench {
  readonly world: World;
  readonly server: OwnApiServer;
  readonly kubeconfig: string;
  /** The bundle. */
  readonly command: string;
  readonly short: boolean;
}

/** Starts an API server with our CRDs, and one server that responds for all Pod addresses. Disposing `run` stops both. */
export async function startBench(run: AsyncDisposableStack, short: boolean): Promise<Bench> {
  // As in the image.
  process.env['MALLOC_ARENA_MAX'] = '2';
  run.defer(setup() ?? (() => {}));
  const server = run.use(await startApiServer());
  const { kubeconfig } = server.access;
  await installCrds(kubeconfig);
  const world = new World(run.use(await clientFor(kubeconfig)));
  run.use(await Pod.start('0.0.0.0'));
  const command = process.env['EASEGRESS_TEST_COMMAND'] ?? '';
  return { world, server, kubeconfig, command, short };
}

export class Gateway implements AsyncDisposable {
  readonly cluster: ClusterFleet;

  private constructor(cluster: ClusterFleet) {
    this.cluster = cluster;
  }

  /** Starts no process yet. */
  static async create({ command, kubeconfig }: Bench, replicas = 1, flags: readonly string[] = []): Promise<Gateway> {
    const processes = { command, debug: false };
    return new Gateway(await ClusterFleet.create(kubeconfig, replicas, flags, { pods: true, processes }));
  }

  get port(): number {
    return this.cluster.port;
  }

  get tlsPort(): number {
    return this.cluster.tlsPort;
  }

  /** Starts one operator and one proxy at the same moment. */
  async start(): Promise<{ readonly operator: Member; readonly proxy: Member }> {
    const [operator, proxy] = await Promise.all([this.cluster.startOperator(1), this.cluster.startProxy(1)]);
    return { operator, proxy };
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.cluster[Symbol.asyncDispose]();
  }
}

/** Milliseconds until the proxy responds with `wanted`, polled on a keep-alive connection. */
export async function untilBody(connection: KeptConnection, host: string, wanted: string): Promise<number> {
  const began = performance.now();
  let last = '';
  await until(
    `${host} answers ${wanted}`,
    async () => {
      for (let tries = 0; tries < 50; tries++) {
        const { status, body } = await connection.ask(get('/', host));
        last = `${status} ${body}`;
        if (last.startsWith(wanted)) return true;
        await new Promise((resolve) => setTimeout(resolve, 1));
      }
      return false;
    },
    120,
  ).catch((error: unknown) => {
    throw new Error(`last answer: ${last}`, { cause: error });
  });
  return performance.now() - began;
}

export function memoryOf({ pid }: Member): { readonly now: number; readonly peak: number } {
  return { now: residentMb(pid), peak: peakMb(pid) };
}
