import { spawn } from 'node:child_process';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { cli } from '#test/support/command.ts';
import { get } from '#test/support/clients/answers.ts';
import { get as request, Http2Peer } from '#test/support/clients/http2-peer.ts';
import { manifest, mock, proxying, route, server } from '#test/support/fixtures/manifests.ts';
import { allowLoggedError } from '#test/support/logged-errors.ts';
import { reservePort } from '#test/support/ports.ts';
import { RawClient } from '#test/support/clients/raw-client.ts';
import { answer, startRawOrigin } from '#test/support/servers/raw-origin.ts';
import { until } from '#test/support/until.ts';

// Tests a process with few file descriptors. Clients are turned away before they use them all up, so that admitted
// clients can still reach their origins. If descriptors run out anyway, open connections keep working. A shortage is
// logged once.

const limit = 128;
/** Half of the descriptors that the process does not need for itself. */
const maxClients = 24;
const reported = 'out of file descriptors';
const over = 'file descriptors are available again';
const authority = [':authority', 'a.test'] as const;

describe('a proxy with few file descriptors', () => {
  it('serves as many clients as it can, still serves its own pages, and logs a shortage once', async () => {
    allowLoggedError(reported);
    const rest = new AsyncDisposableStack();
    onTestFinished(() => rest.disposeAsync());
    const origin = rest.use(
      await startRawOrigin((connection) => connection.onRequest(() => connection.send(answer('ok')))),
    );
    const silent = rest.use(await startRawOrigin(() => {}));
    const dir = await mkdtemp(path.join(tmpdir(), 'easegress-descriptors-'));
    rest.defer(() => rm(dir, { recursive: true }));
    const [port, admin] = [await reservePort(), await reservePort()];
    const web = manifest(
      server('web', port, [route('/good', 'good'), route('/silent', 'silent'), route('/', 'up')]),
      mock('good', 'good'),
      proxying('up', origin.port),
      proxying('silent', silent.port),
    );
    await writeFile(path.join(dir, 'web.yaml'), web);
    const flags = `--threads 0 --access-log off --admin 127.0.0.1:${admin}`;
    const run = `ulimit -n ${limit}; exec "${process.execPath}" "${cli}" run -f "${dir}" ${flags}`;
    const child = spawn('bash', ['-c', run], { stdio: ['ignore', 'ignore', 'pipe'] });
    rest.defer(() => void child.kill('SIGKILL'));
    let log = '';
    child.stderr.on('data', (data: Buffer) => (log += data.toString()));
    const lines = (text: string): number => log.split(text).length - 1;
    await until(
      'the proxy has reached the expected state',
      async () => (await status(`http://127.0.0.1:${admin}/readyz`)) === 200,
    );
    await until(
      'the proxy has reached the expected state',
      async () => (await status(`http://127.0.0.1:${port}/good`)) === 200,
    );
    expect(lines('file descriptor limit is low')).toBe(1);

    const early = rest.use(new RawClient(port));
    await early.send(get('/good', 'a.test')).untilReceived('200 OK');
    // Each has begun a request, because idle connections would be closed to make room.
    early.send('GET');
    const crowd = Array.from({ length: 2 * limit }, () => new RawClient(port).send('GET'));
    const kept = (): RawClient[] => crowd.filter(({ closed, ended }) => !closed && !ended);
    await until('the proxy has reached the expected state', () => kept().length < maxClients);
    expect(kept().length).toBeGreaterThan(maxClients / 2);
    // Each client has its own connection to the origin.
    await Promise.all([early, ...kept()].map((client) => ask(client, '/up', ' 200 ')));
    expect(await status(`http://127.0.0.1:${admin}/readyz`)).toBe(200);
    expect(await metrics(admin)).toMatch(/turned_away_total\{[^}]*reason="descriptors"\} [1-9]/);
    await until('the proxy has reached the expected state', () => lines(reported) === 1);
    for (const client of crowd) await client[Symbol.asyncDispose]();
    await until('the proxy has reached the expected state', () => lines(over) === 1);

    // A few clients whose requests need many connections to the origin.
    const late = rest.use(new RawClient(port).send('GET'));
    await ask(late, '/good', '200 OK');
    const peers = [Http2Peer.client(port).hello(), Http2Peer.client(port).hello()];
    for (const peer of peers) {
      for (let n = 0; n < 100; n++) peer.headers(1 + 2 * n, [...request.slice(0, 2), [':path', '/silent'], authority]);
    }
    // No descriptor is left for the origin. The shortage is the gateway's own, so the client gets an error at once.
    await Promise.race(
      peers.map((peer) => peer.until(() => [...peer.heads.keys()].some((id) => peer.status(id) === 503))),
    );
    for (let n = 0; n < 20; n++) await ask(late, '/good', '200 OK');
    // The proxy closes its idle connections to the other origin, so the admin port has a descriptor again.
    await until(
      'the proxy has reached the expected state',
      async () => (await status(`http://127.0.0.1:${admin}/readyz`)) === 200,
    );
    for (const peer of peers) await peer[Symbol.asyncDispose]();
    await until(
      'the proxy has reached the expected state',
      async () => (await status(`http://127.0.0.1:${port}/up`)) === 200,
    );
    const page = await metrics(admin);
    expect(page).toContain(`process_max_fds ${limit}\n`);
    // A slow proxy may notice the shortage, and refuse calls, before the kernel has refused a descriptor.
    expect(page).toMatch(/errors_total\{code="(PoolExhausted|Overloaded)"[^}]*\} [1-9]/);
  });
});

/** Completes the request that the client has begun, and begins the next one. */
async function ask(client: RawClient, target: string, expected: string): Promise<void> {
  client.received = '';
  await client.send(`${get(target, 'a.test').slice('GET'.length)}GET`).untilReceived(expected);
}

async function metrics(admin: number): Promise<string> {
  return (await fetch(`http://127.0.0.1:${admin}/metrics`)).text();
}

async function status(url: string): Promise<number> {
  const got = await fetch(url, { headers: { connection: 'close' } }).catch(() => null);
  await got?.body?.cancel();
  return got?.status ?? 0;
}
