// The row `http3`: the gateway beside Caddy, each with one worker, an upstream server and an access log. It measures CPU,
// and the time of single transfers over a distant and over a lossy path. It runs in a network namespace whose loopback has
// an MTU of 1,500, so it needs root.

import { execFile, execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, mkdtempDisposableSync, readFileSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import { sha256 } from '#proxy/common/primitives/crypto/digest.ts';
import { quicProgram, type Tally } from '#test/support/clients/quic-client.ts';
import { startUdpPath } from '#test/support/servers/udp-path.ts';
import { makeCertificate } from './compare/certificates.ts';
import { median, ratioOf, report, shown } from './figures.ts';
import { caddy } from './peers/caddy.ts';
import { easegress } from './peers/easegress.ts';
import { type Peer, plainTask } from './peers/peer.ts';
import { cpuMicros, startPinned } from './processes.ts';

interface Gateway {
  readonly port: number;
  readonly pid: number;
}

const client = quicProgram();
if (process.argv[2] !== 'inside') {
  const inside = 'ip link set lo mtu 1500 up && exec taskset -c 1 "$0" "$1" inside';
  execFileSync('unshare', ['--net', 'sh', '-c', inside, process.execPath, import.meta.filename], { stdio: 'inherit' });
  process.exit(0);
}

const mib = 2 ** 20;
await using parts = new AsyncDisposableStack();
const dir = parts.use(mkdtempDisposableSync(path.join(tmpdir(), 'easegress-http3-'))).path;
const task = { ...plainTask, certificate: makeCertificate(dir), large: true };
const content = Buffer.alloc(16 * mib, 'x');
// The path of a request is the size of its response.
const upstream = createServer((request, response) => {
  request.resume().on('end', () => response.end(content.subarray(0, Number(request.url?.slice(1)))));
});
await once(upstream.listen(9000, '127.0.0.1'), 'listening');
parts.defer(() => upstream.close().closeAllConnections());

const gateways = [await start(easegress, 8443), await start(caddy, 8444)];
await sleep(1000);

// The first rounds warm up. V8 needs about six seconds of small requests to compile their path.
const small = await inTurn(8, (gateway) => cpuPerRequest(gateway, 1024, { connections: 4, streams: 16 }));
compare('1 KiB, 4 × 16 streams: CPU', 0.5, ' µs', small.slice(3));
const large = await inTurn(
  4,
  async (gateway) => (await cpuPerRequest(gateway, 16 * mib, { connections: 1, streams: 1 })) / 16,
);
compare('per MiB: CPU', 3, ' µs', large.slice(1));
compare('upload of 12 MiB, 200 ms round trip: time', 1, ' s', await inTurn(3, distantUpload));
// These downloads need little CPU, so all rounds run at once.
const lossy = [1, 2, 3, 4, 5].map((seed) => Promise.all(gateways.map((gateway) => lossyDownload(gateway, seed))));
compare('download of 2 MiB, 2 % loss, 50 ms round trip: time', 1.1, ' s', await Promise.all(lossy));

/** Starts a gateway with its configuration for TCP, and HTTP/3 switched on in it. */
async function start(peer: Peer, port: number): Promise<Gateway> {
  const own = path.join(dir, String(port));
  mkdirSync(own);
  const args = {
    task,
    dir: own,
    port,
    upstreamPort: 9000,
    logFile: path.join(own, 'access.log'),
    adminPort: port + 1000,
  };
  const command = peer.prepare(args);
  const [file, from, to] =
    peer === caddy
      ? ['Caddyfile', 'h1 h2 h2c', 'h1 h2 h3']
      : ['manifests/route.yaml', 'https: true', 'https: true\n  http3: true'];
  writeFileSync(path.join(own, file), readFileSync(path.join(own, file), 'utf8').replace(from, to));
  return { port, pid: parts.use(await startPinned(command, '0', port, path.join(own, 'errors'))).pid };
}

/** Returns the results by round and gateway. */
async function inTurn(rounds: number, measure: (gateway: Gateway) => Promise<number>): Promise<number[][]> {
  const results = Array.from({ length: rounds }, (): number[] => []);
  for (const round of results) for (const gateway of gateways) round.push(await measure(gateway));
  return results;
}

function compare(what: string, target: number, unit: string, rounds: readonly (readonly number[])[]): void {
  const resultsOf = (gateway: number): number[] => rounds.flatMap((round) => round[gateway] ?? []);
  const [ours, theirs] = gateways.map((_, index) => shown(median(resultsOf(index)), unit));
  const detail = `${ours} ÷ ${theirs}`;
  report({ ...ratioOf(`HTTP/3, ${what} ÷ caddy`, target, resultsOf(0), resultsOf(1)), detail });
}

async function cpuPerRequest({ port, pid }: Gateway, bytes: number, load: object): Promise<number> {
  const before = cpuMicros(pid);
  const output = await runClient('load', bytes, { ...load, address: `127.0.0.1:${port}`, seconds: 2 });
  const { ok, failed } = JSON.parse(output) as Tally;
  if (ok === 0 || Object.keys(failed).length > 0) throw new Error(`port ${port}: ${output}`);
  return (cpuMicros(pid) - before) / ok;
}

async function distantUpload({ port }: Gateway): Promise<number> {
  using network = await startUdpPath(port, { roundTripMs: 200 });
  return Number(await runClient('time', 1, { address: network.address, uploadBytes: 12 * mib }));
}

/** With the same seed, each gateway loses the datagrams with the same numbers, in both directions. */
async function lossyDownload({ port }: Gateway, seed: number): Promise<number> {
  const counts = { toClient: 0, toServer: 0 };
  using network = await startUdpPath(port, {
    roundTripMs: 50,
    loses: (_bytes, direction) => sha256(`${seed} ${direction} ${counts[direction]++}`).readUInt32LE() % 50 === 0,
  });
  return Number(await runClient('time', 2 * mib, { address: network.address }));
}

async function runClient(mode: 'load' | 'time', responseBytes: number, options: object): Promise<string> {
  const all = { ...options, name: 'bench.test', url: `https://bench.test/${responseBytes}`, timeoutMs: 60_000 };
  return (await promisify(execFile)(client, [mode, JSON.stringify(all)])).stdout;
}
