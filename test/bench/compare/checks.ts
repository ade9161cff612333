// The conditions for a row to count. An exact number of requests gives the same number of responses, log lines and (for
// our gateway) counts in the metrics. Bodies are the origin's, TLS is the same for all gateways, and header fields
// arrive as they were sent.

import { createReadStream, existsSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { connect, type TLSSocket } from 'node:tls';
import { answerOf } from './answer.ts';
import type { Contestant } from './contestant.ts';
import { forwardedHeaders } from './forwarded.ts';
import { cipherSuite, exactly, keyGroup } from './load.ts';
import { bodies } from './origin.ts';
import type { Row } from './rows.ts';

const exactCounts = {
  requests: 2000,
  steady: 2000,
  streams: 2000,
  calls: 2000,
  downloads: 40,
  handshakes: 200,
  resumptions: 200,
} as const;

/** Describes the conditions that did not hold. */
export async function brokenPromises(
  contestants: readonly Contestant[],
  row: Row,
  dir: string,
): Promise<readonly string[]> {
  const faults = await checkCounts(contestants, row, dir);
  for (const contestant of contestants) {
    const { name } = contestant.peer;
    try {
      faults.push(...(await checkAnswer(contestant, row)), ...(await checkTls(contestant, row)));
      if (row.cached === true && !(await isHit(contestant, row))) faults.push(`${name} did not answer from its cache`);
      if (row.name === 'base') {
        const differences = await forwardedHeaders(contestant.peer, dir);
        faults.push(...differences.map((difference) => `${name} forwarded ${difference}`));
      }
    } catch (error) {
      faults.push(`${name} failed a request: ${error instanceof Error ? error.message : String(error)}`);
    }
  }
  return faults.map((fault) => `${row.name}: ${fault}`);
}

async function checkCounts(contestants: readonly Contestant[], row: Row, dir: string): Promise<string[]> {
  const count = exactCounts[row.traffic];
  const faults: string[] = [];
  await Promise.all(contestants.map(({ logFile }) => settled(logFile)));
  const before = await Promise.all(contestants.map(countsOf));
  for (const { peer, port, cookie } of contestants) {
    const answered = await exactly(count, { row, port, dir, cookie });
    if (answered !== count) faults.push(`${peer.name} answered ${answered} of ${count} with 2xx`);
  }
  await Promise.all(contestants.map(({ logFile }) => settled(logFile)));
  for (const [i, contestant] of contestants.entries()) {
    const { name, metrics } = contestant.peer;
    const now = await countsOf(contestant);
    const logged = now.lines - (before[i]?.lines ?? 0);
    const counted = now.requests - (before[i]?.requests ?? 0);
    if (logged !== count) faults.push(`${name} logged ${logged} lines for ${count} requests`);
    if (metrics === true && counted !== count) faults.push(`${name} counted ${counted} of ${count} requests`);
  }
  return faults;
}

async function checkAnswer({ peer, port, cookie }: Contestant, row: Row): Promise<string[]> {
  const answer = await answerOf(row, port, cookie);
  const faults: string[] = [];
  if (!answer.body.equals(bodies[row.path])) faults.push(`${peer.name} changed the body`);
  if (row.traffic === 'calls' && answer.trailers['grpc-status'] !== '0')
    faults.push(`${peer.name} lost the trailers of a call`);
  return faults;
}

async function isHit({ port }: Contestant, row: Row): Promise<boolean> {
  const response = await fetch(`http://127.0.0.1:${port}${row.path}`);
  await response.arrayBuffer();
  return /\bhit\b/i.test(response.headers.get('cache-status') ?? '');
}

async function checkTls({ peer, port }: Contestant, row: Row): Promise<string[]> {
  if (row.tls === 'none') return [];
  const socket = connect({
    port,
    host: '127.0.0.1',
    servername: 'bench.test',
    rejectUnauthorized: false,
    ciphers: cipherSuite,
    ecdhCurve: keyGroup,
    ALPNProtocols: ['h2', 'http/1.1'],
  });
  const faults = await new Promise<string[]>((resolve, reject) => {
    socket.once('error', reject);
    socket.once('secureConnect', () => resolve(tlsFaults(socket, row)));
  });
  socket.destroy();
  return faults.map((fault) => `${peer.name} ${fault}`);
}

function tlsFaults(socket: TLSSocket, row: Row): string[] {
  const faults: string[] = [];
  const suite = socket.getCipher().standardName;
  if (suite !== cipherSuite) faults.push(`took ${suite} in place of ${cipherSuite}`);
  if (socket.alpnProtocol !== 'h2') faults.push('did not agree on HTTP/2');
  const key = socket.getPeerX509Certificate()?.publicKey.asymmetricKeyType;
  if (key !== (row.tls === 'rsa' ? 'rsa' : 'ec')) faults.push(`showed a certificate with a key of kind ${key}`);
  return faults;
}

export async function countsOf({ peer, logFile, adminPort }: Contestant): Promise<{ lines: number; requests: number }> {
  return { lines: await lineCount(logFile), requests: peer.metrics === true ? await requestsCounted(adminPort) : 0 };
}

/** The requests of all listeners, according to the metrics page. */
async function requestsCounted(adminPort: number): Promise<number> {
  const page = await (await fetch(`http://127.0.0.1:${adminPort}/metrics`)).text();
  const lines = [...page.matchAll(/^easegress_http_requests_total\{[^}]*\} (\d+)$/gm)];
  return lines.reduce((sum, [, value]) => sum + Number(value), 0);
}

/** Waits until the file has stopped growing: the gateways write their logs in batches. */
export async function settled(file: string): Promise<void> {
  let size = -1;
  for (let tries = 0; tries < 40; tries++) {
    const now = await lineCount(file);
    if (now === size) return;
    size = now;
    await sleep(1300);
  }
}

async function lineCount(file: string): Promise<number> {
  if (!existsSync(file)) return 0;
  let lines = 0;
  for await (const chunk of createReadStream(file) as AsyncIterable<Buffer>) {
    for (let at = chunk.indexOf(10); at !== -1; at = chunk.indexOf(10, at + 1)) lines++;
  }
  return lines;
}
