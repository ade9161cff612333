import { once } from 'node:events';
import { request } from 'node:http';
import { connect, Server, type Socket } from 'node:net';
import { afterEach, describe, expect, it, vi } from 'vitest';
import { logTo } from './log.ts';
import { startAdmin, type Admin } from './admin.ts';
import { createLogger } from './logger.ts';
import { createMetrics, type Collector } from './metrics/metrics.ts';

let admin: Admin | null = null;
let reason: string | null = null;

/** `level page` of each line that the pages have logged. */
let reported: string[] = [];

async function start(debugPort: number | null = 0, traffic: Collector = () => []): Promise<Admin> {
  const log = logTo((level, { page }) => void reported.push(`${level} ${String(page)}`));
  const metrics = createMetrics(log);
  metrics.gauge({ name: 'easegress_x', help: 'X.' }, () => 1);
  metrics.collect(traffic);
  const address = { host: '127.0.0.1', port: 0 };
  admin = await startAdmin({ address, debugPort, metrics, log, notReady: () => reason });
  return admin;
}

function get(
  port: number,
  path: string,
  headers: Record<string, string> = {},
  method = 'GET',
): Promise<{ status: number; body: string }> {
  return new Promise((resolve, reject) => {
    const sent = request({ host: '127.0.0.1', port, path, headers, method }, (answer) => {
      let body = '';
      answer.setEncoding('utf8');
      answer.on('data', (chunk: string) => (body += chunk));
      answer.on('end', () => resolve({ status: answer.statusCode ?? 0, body }));
    });
    sent.on('error', reject);
    sent.end();
  });
}

afterEach(async () => {
  await admin?.[Symbol.asyncDispose]();
  admin = null;
  reason = null;
  reported = [];
});

describe('the admin pages', () => {
  it('are always healthy, and ready when the readiness check passes', async () => {
    const { port } = await start();
    expect((await get(port, '/healthz')).status).toBe(200);
    expect((await get(port, '/readyz')).status).toBe(200);
    reason = 'no units yet';
    expect(await get(port, '/readyz')).toEqual({ status: 503, body: 'no units yet\n' });
    expect((await get(port, '/healthz')).status).toBe(200);
  });

  it('show metrics as text', async () => {
    const { port } = await start();
    expect((await get(port, '/metrics')).body).toContain('easegress_x 1\n');
  });

  it.each([
    ['*/*', 'text/plain'],
    ['application/openmetrics-text;version=1.0.0,text/plain;version=0.0.4;q=0.5,*/*;q=0.1', 'application/openmetrics'],
    ['application/vnd.google.protobuf;q=0.6, Application/OpenMetrics-Text; q=0.5', 'application/openmetrics'],
    ['text/plain;version=0.0.4;q=0.5,application/openmetrics-text;version=1.0.0;q=0.4', 'text/plain'],
    ['application/openmetrics-text;q=0', 'text/plain'],
    ['application/openmetrics-text;version=2.0.0,text/plain;q=0.1', 'text/plain'],
  ])('answer a scrape that accepts %s with %s', async (accept, type) => {
    const { port } = await start(null);
    const response = await fetch(`http://127.0.0.1:${port}/metrics`, { headers: { accept } });
    expect(response.headers.get('content-type')).toContain(type);
    expect(response.headers.get('content-encoding')).toBe('gzip');
    expect((await response.text()).endsWith('# EOF\n')).toBe(type !== 'text/plain');
  });

  it('abort a scrape whose traffic metrics fail after a part was sent', async () => {
    const { port } = await start(null, function* () {
      yield '#\n'.repeat(100_000);
      throw new Error('no more');
    });
    await expect(fetch(`http://127.0.0.1:${port}/metrics`).then((response) => response.text())).rejects.toThrow(
      /terminated|fetch failed/,
    );
    await expect.poll(() => reported).toEqual(['error /metrics']);
  });

  it.each(['gzip', 'identity'])('stop rendering for a scraper that has left (%s)', async (encoding) => {
    const stopped = Promise.withResolvers<void>();
    const { port } = await start(null, function* () {
      try {
        for (;;) yield `# ${Math.random()}\n`;
      } finally {
        stopped.resolve();
      }
    });
    const socket = connect(port, '127.0.0.1');
    socket.write(`GET /metrics HTTP/1.1\r\nHost: a\r\nAccept-Encoding: ${encoding}\r\n\r\n`);
    await once(socket, 'data');
    socket.resetAndDestroy();
    await stopped.promise;
    expect((await get(port, '/healthz')).status).toBe(200);
    expect(reported).toEqual([]);
  });

  it('survive when the machine has no descriptor or memory left for a connection', async () => {
    const listen = vi.spyOn(Server.prototype, 'listen');
    const { port } = await start();
    const servers = listen.mock.contexts as Server[];
    listen.mockRestore();
    expect(servers).toHaveLength(2);
    for (const server of [...servers, ...servers]) server.emit('error', new Error('accept ENFILE'));
    expect((await get(port, '/healthz')).status).toBe(200);
  });

  it('accept a limited number of connections, so that traffic always has descriptors left', async () => {
    const { port, debugPort } = await start();
    for (const to of [port, debugPort]) {
      const idle: Socket[] = [];
      for (let i = 0; i < 256; i++) {
        const socket = connect(to, '127.0.0.1');
        idle.push(socket);
        await once(socket, 'connect');
      }
      // The oldest connection is evicted, so that a probe is answered however many connections are held open.
      const turnedOut = once((idle.shift() as Socket).resume(), 'close');
      expect((await get(to, '/nothing')).status).toBe(404);
      await turnedOut;
      for (const socket of idle) socket.destroy();
    }
  });

  it('show registered debug pages on the second listener only', async () => {
    const { port, debugPort } = await start();
    admin?.debug('units', (query) => ({ asked: query['name'] }));
    expect(JSON.parse((await get(debugPort, '/debug/units?name=a')).body)).toEqual({ asked: 'a' });
    expect((await get(debugPort, '/debug/other')).status).toBe(404);
    expect((await get(debugPort, '/debug')).body).toContain('/debug/units');
    expect((await get(port, '/debug/units')).status).toBe(404);
  });

  it('refuse debug pages to a foreign host name', async () => {
    const { debugPort } = await start();
    admin?.debug('units', () => 'x');
    expect((await get(debugPort, '/debug/units', { host: 'evil.example' })).status).toBe(403);
  });

  it('perform an action only on POST, and never for a page in a browser', async () => {
    const { debugPort } = await start();
    let done = 0;
    admin?.action('do', () => Promise.resolve(++done));
    expect((await get(debugPort, '/debug/do')).status).toBe(404);
    expect((await get(debugPort, '/debug/do', { origin: 'http://evil.example' }, 'POST')).status).toBe(403);
    expect(done).toBe(0);
    expect(await get(debugPort, '/debug/do', {}, 'POST')).toEqual({ status: 200, body: '1\n' });
  });

  it.each([
    ['cross-site', 403],
    ['same-site', 403],
    ['same-origin', 200],
    ['none', 200],
  ])('answer a browser request that is marked %s with %d', async (site, status) => {
    const { debugPort } = await start();
    expect((await get(debugPort, '/debug', { 'sec-fetch-site': site })).status).toBe(status);
  });

  it('answer 500 for a page that cannot be rendered, and log once until it recovers', async () => {
    let broken = true;
    const make = (): void => {
      if (broken) throw new Error('broken');
    };
    const { port, debugPort } = await start(0, () => make() ?? []);
    admin?.debug('x', () => make() ?? 'x');
    const failed = { status: 500, body: 'cannot render this page: broken\n' };
    for (let twice = 0; twice < 2; twice++) {
      expect(await get(port, '/metrics')).toEqual(failed);
      expect(await get(debugPort, '/debug/x')).toEqual(failed);
    }
    expect((await get(port, '/healthz')).status).toBe(200);
    expect(reported).toEqual(['error /metrics', 'error /debug/x']);
    broken = false;
    expect((await get(port, '/metrics')).body).toContain('easegress_x 1\n');
    expect((await get(debugPort, '/debug/x')).status).toBe(200);
    broken = true;
    expect((await get(port, '/metrics')).status).toBe(500);
    expect(reported).toHaveLength(3);
  });

  it('have no debug listener when it is off', async () => {
    expect((await start(null)).debugPort).toBe(0);
  });
});

describe('the log', () => {
  const lines: string[] = [];
  const destination = { write: (line: string) => void lines.push(line) };

  for (const format of ['json', 'text'] as const) {
    it(`removes credentials from ${format} lines`, () => {
      lines.length = 0;
      const log = createLogger({ level: 'info', format, destination });
      log.info({ token: 'canary-1', headers: { authorization: 'canary-2' }, listener: 'a b' }, 'hello');
      log.debug({}, 'not shown');
      expect(lines.length).toBe(1);
      expect(lines[0]).not.toContain('canary');
      expect(lines[0]).toContain('hello');
      expect(lines[0]).toContain('a b');
    });
  }
});
