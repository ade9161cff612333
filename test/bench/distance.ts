// The row `distance`: how long a distant client needs for an upload over a new HTTP/2 connection, with each gateway's
// default windows. The link delays packets, so TCP's slow start applies. bench.ts runs this program in a network namespace.

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempDisposableSync } from 'node:fs';
import { createServer } from 'node:http';
import { connect } from 'node:http2';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { text } from 'node:stream/consumers';
import { askTls } from '#test/support/fixtures/tls.ts';
import { listen } from '#test/support/ports.ts';
import { until } from '#test/support/until.ts';
import { makeCertificate } from './compare/certificates.ts';
import { startContestant } from './compare/contestant.ts';
import { headlinePeers } from './compare/rows.ts';
import { atMost, type Figure, median, report, shown } from './figures.ts';
import { easegress } from './peers/easegress.ts';
import { envoy } from './peers/envoy.ts';
import { plainTask } from './peers/peer.ts';

const roundTripMs = 200;
const bodyBytes = 12 * 2 ** 20;
const distantAddress = '192.0.2.1';
const rounds = process.argv.includes('--short') ? 1 : 3;

report(await measureDistance());

async function measureDistance(): Promise<Figure> {
  if (process.env['EASEGRESS_POD_ADDRESSES'] === undefined)
    throw new Error('run this through hack/cluster/pod-network.sh');
  await using parts = new AsyncDisposableStack();
  const dir = parts.use(mkdtempDisposableSync(path.join(tmpdir(), 'distance-'))).path;
  const linkArgs = [path.join(import.meta.dirname, 'distant-link.py'), distantAddress, String(roundTripMs / 2)];
  const link = parts.use(spawn('python3', linkArgs, { stdio: ['ignore', 'pipe', 'inherit'] }));
  await once(link.stdout, 'data');
  const origin = createServer((request, response) => {
    let bytes = 0;
    request.on('data', (data: Buffer) => (bytes += data.length)).on('end', () => response.end(String(bytes)));
  });
  parts.defer(() => origin.close().closeAllConnections());
  const task = { ...plainTask, certificate: makeCertificate(dir), large: true };
  const options = { task, dir, cores: '1', upstreamPort: await listen(origin) };

  const values: Record<string, number> = {};
  for (const peer of [easegress, ...headlinePeers]) {
    await using gateway = await startContestant(peer, options);
    // Traefik listens before it has loaded its routes and its certificate.
    await until(`${peer.name} serves`, async () =>
      (await askTls({ port: gateway.port })).text.startsWith('HTTP/1.1 200'),
    );
    const seconds = [];
    while (seconds.length < rounds) seconds.push(await uploadSeconds(gateway.port));
    values[peer.name] = median(seconds);
  }
  const title = `an upload of 12 MiB over HTTP/2, ${roundTripMs} ms away`;
  const ratio = (values[easegress.name] ?? Number.NaN) / (values[envoy.name] ?? Number.NaN);
  const detail = Object.entries(values)
    .map(([name, seconds]) => `${name} ${shown(seconds, ' s')}`)
    .join('; ');
  return { ...atMost(`${title}: time ÷ envoy`, 1.1, ratio), detail, headline: { title, unit: ' s', values } };
}

/** From the end of the TLS handshake to the end of the response. */
async function uploadSeconds(port: number): Promise<number> {
  const options = { servername: 'bench.test', rejectUnauthorized: false, maxSessionMemory: 100 };
  const session = connect(`https://${distantAddress}:${port}`, options);
  // Errors also reach the request.
  session.on('error', () => {});
  const signal = AbortSignal.timeout(120_000);
  try {
    await once(session, 'connect', { signal });
    const startedAt = performance.now();
    const request = session.request({ ':method': 'POST', 'content-length': bodyBytes }, { signal });
    const received = await text(request.end(Buffer.alloc(bodyBytes)));
    if (received !== String(bodyBytes)) throw new Error(`port ${port} did not pass the upload on: ${received}`);
    return (performance.now() - startedAt) / 1000;
  } finally {
    session.destroy();
  }
}
