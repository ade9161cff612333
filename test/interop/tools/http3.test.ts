// HTTP/3 of the bundled product, with Chromium, curl, quic-go and ngtcp2.

import { execFile, execFileSync } from 'node:child_process';
import { randomBytes, X509Certificate } from 'node:crypto';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import path from 'node:path';
import { buffer } from 'node:stream/consumers';
import { promisify } from 'node:util';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { sha256 } from '#proxy/common/primitives/crypto/digest.ts';
import { launchChromium } from '#test/support/clients/console-browser.ts';
import { quicProgram } from '#test/support/clients/quic-client.ts';
import { cli } from '#test/support/command.ts';
import { manifest, mock, object, proxying, route } from '#test/support/fixtures/manifests.ts';
import { testAuthority } from '#test/support/fixtures/tls.ts';
import { inline } from '#test/support/fixtures/tls-manifests.ts';
import { GatewayProcess } from '#test/support/gateway/gateway-process.ts';
import { reservePort, listen } from '#test/support/ports.ts';
import { startUdpPath } from '#test/support/servers/udp-path.ts';
import { until } from '#test/support/until.ts';

const script = path.join(import.meta.dirname, '../../../hack/install/test-servers/http3.sh');
const bin = execFileSync(script, { encoding: 'utf8' }).trim();
const certificate = testAuthority('http3').server('localhost');
const large = randomBytes(10 * 1024 * 1024);
const cancelled = Promise.withResolvers<void>();
const parts = new AsyncDisposableStack();
let gateway: GatewayProcess;
let port = 0;
let origin = '';

const upstream = createServer((request, response) => {
  if (request.url === '/large') response.end(large);
  else if (request.url === '/empty') response.writeHead(204).end();
  else if (request.url === '/upload') void buffer(request).then(({ length }) => response.end(String(length)));
  else if (request.url === '/events') {
    response.writeHead(200, { 'content-type': 'text/event-stream' }).write('data: 1\n\n');
    response.on('close', cancelled.resolve);
  } else response.setHeader('content-type', 'text/html').end(request.headers.via);
});

async function run(program: string, ...flags: string[]): Promise<string> {
  const { stdout, stderr } = await promisify(execFile)(path.join(bin, program), flags, { maxBuffer: 2 ** 28 });
  return stdout + stderr;
}

beforeAll(async () => {
  await listen(upstream);
  parts.defer(() => upstream.close().closeAllConnections());
  port = await reservePort();
  origin = `https://localhost:${port}`;
  const spec = {
    address: '127.0.0.1',
    port,
    clientMaxBodySize: -1,
    rules: [{ paths: [route('/', 'all')] }],
    ...inline(certificate, { http3: true }),
  };
  const all = proxying('all', (upstream.address() as AddressInfo).port, {}, { serverMaxBodySize: -1 });
  gateway = parts.use(
    await GatewayProcess.start({ 'web.yaml': manifest(object('HTTPServer', 'web', spec), all) }, ['--threads', '2']),
  );
  await until('it announces HTTP/3', async () =>
    (await run('curl', '-ski', origin).catch(() => '')).includes('alt-svc'),
  );
});

afterAll(() => parts.disposeAsync());

it('Chromium loads a page, uploads, downloads, sends 500 requests at once, and cancels a stream', async () => {
  const key = new X509Certificate(certificate.certificate).publicKey.export({ type: 'spki', format: 'der' });
  await using browser = await launchChromium(
    `--origin-to-force-quic-on=localhost:${port}`,
    `--ignore-certificate-errors-spki-list=${sha256(key).toString('base64')}`,
    '--host-resolver-rules=MAP localhost 127.0.0.1',
  );
  const page = await browser.newPage();
  await page.goto(origin);
  const seen = await page.evaluate(`(async () => {
    const text = async (...request) => (await fetch(...request)).text();
    const digest = await crypto.subtle.digest('SHA-256', await (await fetch('/large')).arrayBuffer());
    const events = (await fetch('/events')).body.getReader();
    const event = new TextDecoder().decode((await events.read()).value);
    await events.cancel();
    return {
      protocol: performance.getEntriesByType('navigation')[0].nextHopProtocol,
      uploaded: await text('/upload', { method: 'POST', body: new Uint8Array(20e6) }),
      digest: new Uint8Array(digest).toHex(),
      many: [...new Set(await Promise.all(Array.from({ length: 500 }, (_, n) => text('/' + n))))],
      empty: (await fetch('/empty')).status,
      event,
    };
  })()`);
  const digest = sha256(large).toString('hex');
  expect(seen).toEqual({
    protocol: 'h3',
    uploaded: '20000000',
    digest,
    many: ['3.0 easegress'],
    empty: 204,
    event: 'data: 1\n\n',
  });
  await cancelled.promise;
});

it('quic-go completes a distant upload that loses every other packet of a grown window', async () => {
  let sent = 0;
  let lossEndsAt = 0;
  using network = await startUdpPath(port, {
    roundTripMs: 400,
    loses(_bytes, direction) {
      if (direction === 'toClient') return false;
      // The loss lasts one round trip, as when slow start overruns a router.
      if (++sent === 6000) lossEndsAt = performance.now() + 400;
      return performance.now() < lossEndsAt && sent % 2 === 0;
    },
  });
  const upload = {
    address: network.address,
    name: 'localhost',
    url: `${origin}/upload`,
    uploadBytes: 16e6,
    timeoutMs: 100_000,
  };
  await expect(promisify(execFile)(quicProgram(), ['time', JSON.stringify(upload)])).resolves.toMatchObject({
    stderr: '',
  });
}, 120_000);

describe('curl', () => {
  it('moves from TCP to HTTP/3 by Alt-Svc', async () => {
    const ask = () => run('curl', '-sk', '--alt-svc', path.join(gateway.dir, '.alt-svc'), origin);
    expect([await ask(), await ask()]).toEqual(['2.0 easegress', '3.0 easegress']);
  });

  // 127.0.0.9 is local, but no address of an interface, so only TCP answers there.
  it('reaches each local address over a link with an MTU of 1,280, and else falls back to TCP', async () => {
    const file = path.join(gateway.dir, '.all-addresses.yaml');
    const spec = { port: 8443, rules: [{ paths: [route('/', 'all')] }], ...inline(certificate, { http3: true }) };
    writeFileSync(file, manifest(object('HTTPServer', 'web', spec), mock('all', 'x'.repeat(50_000))));
    const script = `ip link set lo mtu 1280 up && ip address add 10.1.0.2/32 dev lo
      "$0" "$1" run -f "$2" --access-log off >/dev/null 2>&1 &
      for try in $(seq 300); do "$3" -ski https://127.0.0.1:8443 | grep -q alt-svc && break; sleep 0.1; done
      ask() { "$curl" -sk -o /dev/null -w '%{http_version} %{size_download},' "$@"; }; curl=$3
      for address in 127.0.0.1 '[::1]'; do ask --http3-only "https://$address:8443"; done
      ask --http3-only --interface 127.0.0.1 https://10.1.0.2:8443
      ask --http3 https://127.0.0.9:8443`;
    const inside = ['sh', '-c', script, process.execPath, cli, file, path.join(bin, 'curl')];
    const { stdout } = await promisify(execFile)('unshare', [
      '--net',
      '--pid',
      '--fork',
      '--kill-child',
      '--mount-proc',
      ...inside,
    ]);
    expect(stdout).toBe('3 50000,3 50000,3 50000,2 50000,');
  });
});

describe('ngtcp2', () => {
  const client = (...flags: string[]) =>
    run(
      'gtlsclient',
      '--exit-on-all-streams-close',
      ...flags.slice(0, -1),
      '127.0.0.1',
      String(port),
      origin + flags.at(-1),
    );

  it.each([
    ['5 % loss', '-t 0.05 -r 0.05'],
    ['a key update', '--key-update=1500ms --delay-stream=1500ms'],
    ['AES-128 alone', '--ciphers=NORMAL:-VERS-ALL:+VERS-TLS1.3:-CIPHER-ALL:+AES-128-GCM'],
    ['migration', '--change-local-addr=100ms --delay-stream=90ms'],
    ['NAT rebinding', '--change-local-addr=100ms --nat-rebinding --delay-stream=150ms'],
    ['version negotiation', '-v 0x1a2a3a4a --preferred-versions=v1'],
  ])('gets equal bytes with %s', async (name, flags) => {
    const folder = path.join(gateway.dir, `.${name.replaceAll(/\W/g, '')}`);
    mkdirSync(folder);
    await client('-q', `--download=${folder}`, ...flags.split(' '), '/large');
    expect(readFileSync(path.join(folder, 'large')).equals(large)).toBe(true);
  });

  it('has its early data rejected when it resumes', async () => {
    const files = ['session-file', 'tp-file'].map((name) => `--${name}=${path.join(gateway.dir, `.${name}`)}`);
    const flags = [...files, '--groups=-GROUP-ALL:+GROUP-X25519', '/'];
    await client(...flags);
    const output = await client(...flags);
    expect(output).toContain(':status: 200');
    expect(output).toContain('Early data was rejected by server');
  });
});
