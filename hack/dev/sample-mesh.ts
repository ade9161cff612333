// `npm run sample:mesh`: an operator over config/mesh-sample, and its applications with their sidecars, in one process.

import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import type { RequestListener } from 'node:http';
import { join } from 'node:path';
import { sidecarPorts } from '#proxy/common/contract/sidecar.ts';
import { onShutdown } from '#proxy/common/process/shutdown.ts';
import { accepts } from '#test/bench/processes.ts';
import { startMesh, type Mesh, type MeshInstance } from '#test/support/gateway/mesh.ts';

const folder = join(import.meta.dirname, '../../config/mesh-sample');

if (import.meta.main) process.exitCode = await main();

async function main(): Promise<number> {
  const { outgoing, admin } = sidecarPorts;
  for (const port of [outgoing, admin]) {
    if (!(await accepts(port))) continue;
    console.error(
      `Port ${port} is in use, and the sidecar of orders would listen on it. Stop the process that uses it.`,
    );
    return 1;
  }
  using shutdown = onShutdown(() => process.exit(1));
  await using mesh = await startSampleOperator();
  await startSampleInstances(mesh, [`--outgoing=127.0.0.1:${outgoing}`, `--admin=127.0.0.1:${admin}`]);
  const requests = readFileSync(join(folder, 'mesh.yaml'), 'utf8').match(/(?<=^# ) +curl .*/gm) ?? [];
  console.log(`The mesh is running. Call other services as orders would:\n\n${requests.join('\n')}\n`);
  console.log('Edits of config/mesh-sample/mesh.yaml take effect at once. Ctrl-C ends everything.');
  mesh.onLine = console.log;
  if (!shutdown.signal.aborted) await once(shutdown.signal, 'abort');
  mesh.onLine = () => {};
  return 0;
}

export function startSampleOperator(): Promise<Mesh> {
  return startMesh('', ['--files', folder]);
}

/** Returns the instance of `orders`, whose sidecar gets `flags`. */
export async function startSampleInstances(mesh: Mesh, flags: readonly string[] = []): Promise<MeshInstance> {
  const start = (service: string, name: string, labels = ''): Promise<MeshInstance> =>
    mesh.instance(service, { name, labels, handler: application(name) });
  await Promise.all([
    start('stock', 'stock-a', 'version=v1'),
    start('stock', 'stock-b', 'version=v1'),
    start('stock', 'stock-v2', 'version=v2'),
    start('rates', 'rates'),
  ]);
  return mesh.instance('orders', { handler: application('orders'), flags });
}

function application(name: string): RequestListener {
  let flaky = 0;
  return ({ method, url, headers }, response) => {
    if (url === '/flaky' && flaky++ % 2 === 0) response.statusCode = 503;
    const colour = headers['x-mesh-service-canary'];
    response.end(`${name} got ${method} ${url}${colour === undefined ? '' : `, coloured ${String(colour)}`}\n`);
  };
}
