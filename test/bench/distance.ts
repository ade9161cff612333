// The row `distance`: how long a distant client needs for an upload over HTTP/2, with each gateway's default windows. The
// link only delays data. It has no slow start and no limit of bandwidth, so the time shows what flow control costs.

import { once } from 'node:events';
import { createServer } from 'node:http';
import { connect } from 'node:http2';
import type { AddressInfo } from 'node:net';
import { text } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import { startTcpRelay } from '#test/support/servers/relay.ts';
import { makeCertificate } from './compare/certificates.ts';
import { startContestant } from './compare/contestant.ts';
import { atMost, type Figure, type Settings, shown } from './figures.ts';
import { caddy } from './peers/caddy.ts';
import { easegress } from './peers/easegress.ts';
import { envoy } from './peers/envoy.ts';
import { nginx } from './peers/nginx.ts';
import { plainTask } from './peers/peer.ts';
import { traefik } from './peers/traefik.ts';

const roundTripMs = 200;
const bodyBytes = 12 * 2 ** 20;
/** The uploads mostly wait, so they overlap. They start this far apart, so that the fast ones do not compete for CPU. */
const staggerMs = 3000;
const peers = [caddy, traefik, nginx, envoy, easegress];

export async function measureDistance({ dir }: Settings): Promise<Figure[]> {
  await using parts = new AsyncDisposableStack();
  const origin = createServer((request, response) => {
    let bytes = 0;
    request.on('data', (data: Buffer) => (bytes += data.length)).on('end', () => response.end(String(bytes)));
  });
  await once(origin.listen(0, '127.0.0.1'), 'listening');
  parts.defer(() => origin.close().closeAllConnections());
  const task = { ...plainTask, certificate: makeCertificate(dir), large: true };
  const options = { task, dir, cores: '0', upstreamPort: (origin.address() as AddressInfo).port };
  const contestants = [];
  for (const peer of peers) contestants.push(parts.use(await startContestant(peer, options)));

  const results = await Promise.all(
    contestants.map(async ({ peer, port }, index) => {
      await sleep(index * staggerMs);
      return [peer.name, await uploadSeconds(port)] as const;
    }),
  );
  const values = Object.fromEntries(results);
  const title = `an upload of 12 MiB over HTTP/2, ${roundTripMs} ms away`;
  const ratio = (values[easegress.name] ?? Number.NaN) / (values[caddy.name] ?? Number.NaN);
  const detail = results.map(([name, seconds]) => `${name} ${shown(seconds, ' s')}`).join(', ');
  return [{ ...atMost(`${title}: time ÷ caddy`, 1, ratio), detail, headline: { title, unit: ' s', values } }];
}

/** From the end of the TLS handshake to the end of the response. */
async function uploadSeconds(port: number): Promise<number> {
  await using link = await startTcpRelay(port);
  link.delayMs = roundTripMs / 2;
  const options = { servername: 'bench.test', rejectUnauthorized: false, maxSessionMemory: 100 };
  const session = connect(`https://127.0.0.1:${link.port}`, options);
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
