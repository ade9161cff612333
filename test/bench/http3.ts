// The row `http3`: CPU of the gateway, nginx and Caddy for HTTP/3, each with one worker, an upstream server and
// an access log. It runs in a network namespace whose loopback has an MTU of 1,500, so it needs root.

import { execFile, execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, mkdtempDisposableSync, readFileSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import { quicProgram, type Tally } from '#test/support/clients/quic-client.ts';
import { makeCertificates } from './compare/certificates.ts';
import { caddy, caddyBinary } from './peers/caddy.ts';
import { easegress } from './peers/easegress.ts';
import { nginx } from './peers/nginx.ts';
import { plainTask } from './peers/peer.ts';
import { cpuMicros, startPinned } from './processes.ts';
import { median, ratioOf, report, shown } from './figures.ts';

const bin = execFileSync(path.join(import.meta.dirname, '../../hack/install/test-servers/http3.sh'), {
  encoding: 'utf8',
}).trim();
const client = quicProgram();
if (process.argv[2] !== 'inside') {
  const inside = 'ip link set lo mtu 1500 up && exec "$0" "$1" inside';
  execFileSync('unshare', ['--net', 'sh', '-c', inside, process.execPath, import.meta.filename], { stdio: 'inherit' });
  process.exit(0);
}

const rounds = 3;
const mib = 2 ** 20;
const rows = [
  { name: 'HTTP/3, 1 KiB, 4 × 16 streams', targets: [2, 0.5], path: '/small', connections: 4, streams: 16, per: 'ok' },
  { name: 'HTTP/3, per MiB', targets: [undefined, 3], path: '/large', connections: 1, streams: 1, per: 'bytes' },
] as const;

await using parts = new AsyncDisposableStack();
const dir = parts.use(mkdtempDisposableSync(path.join(tmpdir(), 'easegress-http3-'))).path;
const bodies = { small: Buffer.alloc(1024, 'x'), large: Buffer.alloc(16 * mib, 'x') };
const upstream = createServer(({ url }, response) => response.end(url === '/large' ? bodies.large : bodies.small));
await once(upstream.listen(9000, '127.0.0.1'), 'listening');
parts.defer(() => upstream.close().closeAllConnections());

const task = { ...plainTask, certificate: makeCertificates(dir).ecdsa, large: true };
/** The configuration for TCP, and what switches HTTP/3 on in it. */
const peers = [
  [easegress, 'manifests/route-0.yaml', 'https: true', 'https: true\n  http3: true'],
  [
    nginx,
    'nginx.conf',
    /listen (\S+) ssl http2(.*)\$http_host/,
    'listen $1 quic reuseport; quic_gso on; listen $1 ssl$2$$host',
  ],
  [caddy, 'Caddyfile', 'h1 h2 h2c', 'h1 h2 h3'],
] as const;
const running = [];
for (const [index, [peer, file, from, to]] of peers.entries()) {
  const [own, port] = [path.join(dir, peer.name), 8443 + index];
  mkdirSync(own);
  const args = { task, dir: own, port, upstreamPort: 9000, logFile: path.join(own, 'access.log'), adminPort: 9001 };
  const command = peer
    .prepare(args)
    .map((word) => (word === 'nginx' || word === caddyBinary() ? path.join(bin, peer.name) : word));
  writeFileSync(path.join(own, file), readFileSync(path.join(own, file), 'utf8').replace(from, to));
  running.push({ port, pid: parts.use(await startPinned(command, '0', port, path.join(own, 'errors'))).pid });
}
await sleep(1000);

for (const row of rows) {
  const costs: number[][] = running.map(() => []);
  // The first round warms up.
  for (let round = 0; round <= rounds; round++) {
    for (const [index, { port, pid }] of running.entries()) {
      const load = {
        ...row,
        name: 'bench.test',
        address: `127.0.0.1:${port}`,
        url: `https://bench.test${row.path}`,
        seconds: 2,
      };
      const before = cpuMicros(pid);
      const { stdout } = await promisify(execFile)('taskset', ['-c', '1', client, 'load', JSON.stringify(load)]);
      const tally = JSON.parse(stdout) as Tally;
      if (tally.ok === 0 || Object.keys(tally.failed).length > 0) throw new Error(`port ${port}: ${stdout}`);
      if (round > 0) costs[index]?.push((cpuMicros(pid) - before) / (row.per === 'ok' ? tally.ok : tally.bytes / mib));
    }
  }
  const [ours = [], ...others] = costs;
  for (const [index, name] of ['nginx 1.26', 'caddy'].entries()) {
    const theirs = others[index] ?? [];
    const detail = `${shown(median(ours), ' µs')} ÷ ${shown(median(theirs), ' µs')}`;
    report({ ...ratioOf(`${row.name}: CPU ÷ ${name}`, row.targets[index], ours, theirs), detail });
  }
}
