// The row `streams`: a TCPRoute and a UDPRoute beside nginx's stream module. The gateways have core 1; load and servers core 0.

import { execFile } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import path from 'node:path';
import { promisify } from 'node:util';
import { cli } from '#test/support/command.ts';
import { manifest } from '#test/support/fixtures/manifests.ts';
import { gatewayWith, streamRoute, streamService } from '#test/support/fixtures/stream-manifests.ts';
import { reservePort } from '#test/support/ports.ts';
import { parseH2load } from './compare/load.ts';
import { startOrigin } from './compare/origin.ts';
import { type Figure, median, ratioOf, type Settings, shown } from './figures.ts';
import { cpuMicros, startPinned } from './processes.ts';

const mebibytesPerDownload = 10_000_000 / 2 ** 20;

export async function measureStreams({ dir, rounds, seconds }: Settings): Promise<Figure[]> {
  await using origin = await startOrigin(dir);
  const [echo, ours, theirs] = [await reservePort(), await reservePort(), await reservePort()];
  const gateway = gatewayWith(
    ['TCP', 'UDP'].map((protocol) => ({ name: protocol.toLowerCase(), port: ours, protocol })),
  );
  const routes = [
    streamRoute('TCPRoute', 'tcp', 'tcp', { to: { origin: 1 } }),
    streamRoute('UDPRoute', 'udp', 'udp', { to: { echo: 1 } }),
  ];
  const file = (name: string, text: string): string => (
    writeFileSync(path.join(dir, name), text),
    path.join(dir, name)
  );
  const objects = file(
    'streams.yaml',
    manifest(gateway, ...routes, ...streamService('origin', origin.port), ...streamService('echo', echo)),
  );
  const configuration = file(
    'streams.conf',
    `load_module /usr/lib/nginx/modules/ngx_stream_module.so;
    daemon off; user root; worker_processes 1; pid ${dir}/streams.pid; error_log ${dir}/streams.log warn;
    events { worker_connections 1024; }
    stream {
      server { listen 127.0.0.1:${theirs}; proxy_pass 127.0.0.1:${origin.port}; }
      server { listen 127.0.0.1:${theirs} udp; proxy_pass 127.0.0.1:${echo}; proxy_timeout 10s; }
    }`,
  );
  const flags = [
    'run',
    '-f',
    objects,
    '--admin=127.0.0.1:0',
    '--debug-port=0',
    `--access-log=${dir}/streams-access.log`,
  ];
  await using own = await startPinned([process.execPath, cli, ...flags], '1', ours, `${dir}/stderr`);
  await using nginx = await startPinned(['nginx', '-p', dir, '-c', configuration], '1', theirs, `${dir}/stderr`);

  const load = async (...command: string[]) => (await promisify(execFile)('taskset', ['-c', '0', ...command])).stdout;
  const downloads = async (port: number): Promise<number> => {
    const result = parseH2load(
      await load('h2load', '--h1', '-c', '8', '-n', String(80 * seconds), `http://127.0.0.1:${port}/10m`),
    );
    if (result.unexpected + result.socketErrors > 0) throw new Error('a download failed');
    return result.requests * mebibytesPerDownload;
  };
  const datagrams = async (port: number): Promise<number> =>
    Number(
      await load(
        process.execPath,
        path.join(import.meta.dirname, 'udp-load.ts'),
        ...[port, echo, 30_000 * seconds].map(String),
      ),
    );
  const compared = async (what: string, target: number, work: (port: number) => Promise<number>): Promise<Figure> => {
    const [our, their]: [number[], number[]] = [[], []];
    for (let round = -1; round < rounds; round++) {
      for (const [costs, { pid }, port] of [
        [our, own, ours],
        [their, nginx, theirs],
      ] as const) {
        const before = cpuMicros(pid);
        const amount = await work(port);
        if (round >= 0) costs.push((cpuMicros(pid) - before) / amount);
      }
    }
    return {
      ...ratioOf(what, target, our, their),
      detail: `${shown(median(our), ' µs')} ÷ ${shown(median(their), ' µs')}`,
    };
  };
  return [
    await compared('TCP, per MiB: CPU ÷ nginx', 1.2, downloads),
    await compared('UDP, per datagram: CPU ÷ nginx', 2.5, datagrams),
  ];
}
