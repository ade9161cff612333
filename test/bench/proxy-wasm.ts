// The row `proxy-wasm`: what a module of the Rust SDK that reads one header and sets two adds to a request, here and in Envoy.
// Both gateways answer by themselves, so that the difference is large beside the rest. They have core 1, and the load core 0.

import { execFile, execFileSync } from 'node:child_process';
import { copyFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { promisify } from 'node:util';
import { cli } from '#test/support/command.ts';
import { manifest, pipeline, route, server } from '#test/support/fixtures/manifests.ts';
import { reservePort } from '#test/support/ports.ts';
import { parseH2load } from './compare/load.ts';
import { type Figure, median, ratioOf, releaseCheck, type Settings, shown } from './figures.ts';
import { released, releasedCli } from './peers/easegress.ts';
import { envoyBinary } from './peers/envoy.ts';
import { cpuMicros, startPinned } from './processes.ts';

export async function measureProxyWasm({ dir, rounds, seconds }: Settings): Promise<Figure[]> {
  const built = execFileSync(path.join(import.meta.dirname, '../interop/tools/plugins/build.sh'), { encoding: 'utf8' });
  const code = path.join(dir, 'headers.wasm');
  copyFileSync(path.join(built.trim(), 'rust-headers.wasm'), code);
  const ports = async (): Promise<[number, number]> => [await reservePort(), await reservePort()];
  const [ours, former, theirs] = [await ports(), await ports(), await ports()];
  const mock = { name: 'mock', kind: 'Mock', rules: [{ match: {}, code: 200 }] };
  const startGateway = (bundle: string, [plain, wasm]: [number, number]) => {
    const objects = path.join(dir, `${wasm}.yaml`);
    writeFileSync(
      objects,
      manifest(
        server('plain', plain, [route('/', 'plain')]),
        server('wasm', wasm, [route('/', 'wasm')]),
        pipeline('plain', [mock]),
        pipeline('wasm', [{ name: 'wasm', kind: 'WasmHost', code: 'headers.wasm' }, mock]),
      ),
    );
    const flags = ['--threads=1', '--admin=127.0.0.1:0', '--debug-port=0', `--access-log=${dir}/${wasm}.log`];
    return startPinned([process.execPath, bundle, 'run', '-f', objects, ...flags], '1', wasm, `${dir}/stderr`);
  };
  await using own = await startGateway(cli, ours);
  await using release = await startGateway(releasedCli, former);
  const listeners = [listener(theirs[0], null), listener(theirs[1], code)];
  const configuration = JSON.stringify({ static_resources: { listeners } });
  const command = [envoyBinary(), '--config-yaml', configuration, '--concurrency', '1', '--disable-hot-restart'];
  await using envoy = await startPinned(command, '1', theirs[1], `${dir}/stderr`);

  const cost = async (pid: number, port: number): Promise<number> => {
    const before = cpuMicros(pid);
    const load = [
      'h2load',
      '--h1',
      '-c',
      '32',
      '-n',
      String(20_000 * seconds),
      '-H',
      'x-user: ada',
      `http://127.0.0.1:${port}/`,
    ];
    const result = parseH2load((await promisify(execFile)('taskset', ['-c', '0', ...load])).stdout);
    if (result.unexpected + result.socketErrors > 0) throw new Error('a request failed');
    return (cpuMicros(pid) - before) / result.requests;
  };
  const [our, their]: [number[], number[]] = [[], []];
  for (let round = -1; round < rounds; round++) {
    for (const [costs, { pid }, [plain, wasm]] of [
      [our, own, ours],
      [their, envoy, theirs],
    ] as const) {
      const added = (await cost(pid, wasm)) - (await cost(pid, plain));
      if (round >= 0) costs.push(added);
    }
  }
  const detail = `${shown(median(our), ' µs')} ÷ ${shown(median(their), ' µs')}`;
  // Both versions get the load at once, so that noise affects them alike. The first two rounds warm up.
  const paired: [now: number, before: number][] = [];
  for (let round = 0; round < rounds + 4; round++)
    paired.push(await Promise.all([cost(own.pid, ours[1]), cost(release.pid, former[1])]));
  const [now, before] = [paired.slice(2).map((pair) => pair[0]), paired.slice(2).map((pair) => pair[1])];
  return [
    { ...ratioOf('a module that reads a header and sets two: added CPU ÷ envoy', undefined, our, their), detail },
    releaseCheck(`a request with that module: CPU ÷ ${released.name}`, now, before),
  ];
}

function listener(port: number, filename: string | null): object {
  const types = 'type.googleapis.com/envoy.extensions.filters';
  const config = { vm_config: { runtime: 'envoy.wasm.runtime.v8', code: { local: { filename } } } };
  const wasm = { name: 'wasm', typed_config: { '@type': `${types}.http.wasm.v3.Wasm`, config } };
  const router = { name: 'router', typed_config: { '@type': `${types}.http.router.v3.Router` } };
  const routes = [{ match: { prefix: '/' }, direct_response: { status: 200 } }];
  const manager = {
    '@type': `${types}.network.http_connection_manager.v3.HttpConnectionManager`,
    stat_prefix: 'main',
    http_filters: filename === null ? [router] : [wasm, router],
    route_config: { virtual_hosts: [{ name: 'all', domains: ['*'], routes }] },
  };
  return {
    address: { socket_address: { address: '127.0.0.1', port_value: port } },
    filter_chains: [{ filters: [{ name: 'http', typed_config: manager }] }],
  };
}
