import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { type AddressInfo, connect as connectTcp } from 'node:net';
import { buffer } from 'node:stream/consumers';
import { connect, createServer, type TLSSocket } from 'node:tls';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { get } from '#test/support/clients/answers.ts';
import { service } from '#test/support/fixtures/ingress-manifests.ts';
import { manifest } from '#test/support/fixtures/manifests.ts';
import { nginxIngress } from '#test/support/gateway/nginx-world.ts';
import { reservePort, listen } from '#test/support/ports.ts';
import { pair } from '#test/support/harness/tls-listener.ts';
import { askTls, testAuthority } from '#test/support/fixtures/tls.ts';
import { startWorld, type WorldOptions } from '#test/support/gateway/world.ts';

const authority = testAuthority('backend');
const echo = createServer({ ...pair(authority.server('argo')), allowHalfOpen: true }, (socket) => {
  socket.on('error', () => socket.destroy()).pipe(socket);
});
const argo = { 'ssl-passthrough': 'true', 'force-ssl-redirect': 'true', 'backend-protocol': 'HTTPS' };
const pollOptions = { timeout: 20_000 };

beforeAll(() => listen(echo));
afterAll(() => void echo.close());

async function start(options: Partial<WorldOptions> = {}) {
  const [http, port, closed] = [await reservePort(), await reservePort(), await reservePort()];
  const [, refusing] = service('app', closed);
  const labels = { 'kubernetes.io/service-name': 'app' };
  const others = manifest(
    ...service('app', (echo.address() as AddressInfo).port),
    { ...refusing, metadata: { name: 'app-2', labels } },
    ...service('down', closed),
    nginxIngress('down', argo, { paths: { '/': 'down' } }),
    nginxIngress('guarded', { ...argo, 'whitelist-source-range': '10.0.0.0/8' }),
  );
  const world = await startWorld({
    operatorFlags: { 'ingress-ports': `${http},${port}`, 'nginx-class': 'nginx' },
    manifests: { 'others.yaml': others, 'argo.yaml': manifest(nginxIngress('argo', argo)) },
    ...options,
  });
  return {
    world,
    http,
    port,
    log: () => readFileSync(world.accessLog(0), 'utf8'),
    /** Succeeds only with the certificate of the backend. */
    async open(prefix = ''): Promise<TLSSocket> {
      const raw = connectTcp(port, '127.0.0.1');
      await new Promise((resolve) => raw.write(prefix, resolve));
      const socket = connect({ socket: raw, servername: 'argo', ca: authority.ca });
      await once(socket, 'secureConnect');
      return socket;
    },
    [Symbol.asyncDispose]: () => world[Symbol.asyncDispose](),
  };
}

describe('ssl-passthrough', () => {
  it('copies bytes both ways, skips an endpoint that refuses connections, and logs each connection', async () => {
    await using gateway = await start();
    for (const size of [1, 10, 100, 1000, 100_000, 16_000_000]) {
      const sent = Buffer.alloc(size, 'abcdefg');
      expect((await buffer((await gateway.open()).end(sent))).equals(sent)).toBe(true);
    }
    await expect.poll(() => gateway.log().match(/TLS passthrough to 127/g), pollOptions).toHaveLength(6);
    expect((await gateway.world.ask(gateway.http, get('/', 'argo'))).status).toBe(308);
  });

  it('does not bypass restrictions, and logs a backend that is down', async () => {
    await using gateway = await start();
    const { port } = gateway;
    const send = get('/', 'guarded', 'Connection: close');
    expect((await askTls({ port, servername: 'guarded', send })).text).toContain(' 403 ');
    expect((await askTls({ port, servername: 'down' })).error).toBe('ECONNRESET');
    await expect.poll(gateway.log, pollOptions).toContain('ConnectFailed');
    expect((await gateway.world.ask(port, get('/'))).body).toContain('This port uses HTTPS');
  });

  it('works behind a PROXY header', async () => {
    await using gateway = await start({ flags: { 'proxy-protocol-from': '127.0.0.0/8' } });
    const socket = await gateway.open('PROXY TCP4 192.0.2.7 192.0.2.1 1000 443\r\n');
    expect(String(await buffer(socket.end('a')))).toBe('a');
    await expect.poll(gateway.log, pollOptions).toContain('192.0.2.7');
  });

  it('closes a connection whose ClientHello stays incomplete', async () => {
    await using gateway = await start({ limits: { headerTimeout: 200 } });
    const socket = connectTcp(gateway.port, '127.0.0.1');
    socket.write(Buffer.of(22, 3, 1));
    await once(socket.resume(), 'close');
    expect(gateway.world.logs.map(({ fields }) => fields['reason'])).toContain('timeout');
  });

  it('closes a connection whose client has stopped reading', async () => {
    await using gateway = await start({ limits: { writeTimeout: 200 } });
    const socket = await gateway.open();
    socket.on('error', () => socket.destroy()).write(Buffer.alloc(64_000_000));
    await expect.poll(gateway.log, pollOptions).toContain('ClientAbort');
    socket.destroy();
  });

  it('closes idle connections', async () => {
    await using gateway = await start({ limits: { tunnelTimeout: 1500 } });
    expect(await buffer(await gateway.open())).toHaveLength(0);
  });

  it('closes connections after their Ingress was removed', async () => {
    await using gateway = await start({ flags: { deadline: '100ms' } });
    const rest = buffer(await gateway.open());
    await gateway.world.remove('argo.yaml');
    expect(await rest).toHaveLength(0);
  });

  it('closes connections when the proxy stops', async () => {
    await using gateway = await start();
    const socket = await gateway.open();
    socket.on('error', () => socket.destroy()).resume();
    await gateway.world.stopProxy(0);
    await expect.poll(() => socket.closed, pollOptions).toBe(true);
  });
});
