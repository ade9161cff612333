// `net` and `tls` of a function, against servers of the test. test/interop/tools has real databases and their clients.

import { createServer, type AddressInfo, type Server, type Socket } from 'node:net';
import { createServer as createTlsServer, TLSSocket } from 'node:tls';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { maxConnections } from '#proxy/common/contract/units/function-unit.ts';
import { testAuthority } from '#test/support/fixtures/tls.ts';
import { startTestRunner, type TestRunner } from '#test/support/gateway/runner.ts';
import { pair } from '#test/support/harness/tls-listener.ts';
import { reservePort, listen } from '#test/support/ports.ts';
import { allowLoggedError } from '#test/support/logged-errors.ts';

allowLoggedError('the function called process.exit(1)', 'the function may not connect');

/** Runs the statements in the request's body. */
const code = `import net from 'node:net'; import * as tls from 'tls'; import { once } from 'events'; import { buffer, text } from 'stream/consumers';
export default async (request) => {
  const run = new (async () => {}).constructor('{ net, tls, once, buffer, text }', await request.text());
  return Response.json(await run({ net, tls, once, buffer, text }).catch((error) => error.code + ': ' + error.message) ?? null);
};`;

const authority = testAuthority('databases');
const identity = pair(authority.server('localhost'));
const open = new Set<Socket>();
let accepted = 0;
const servers = {
  echo: createServer({ allowHalfOpen: true }, (socket) => socket.pipe(socket)),
  flood: createServer((socket) => socket.end(Buffer.alloc(64 * 2 ** 20))),
  reset: createServer((socket) => socket.once('data', () => socket.resetAndDestroy())),
  secure: createTlsServer({ ...identity, ca: authority.ca, requestCert: true, rejectUnauthorized: false }, (socket) => {
    socket.on('error', () => {}).once('data', (data: Buffer) => socket.end(`${data.toString()} ${socket.authorized}`));
  }),
  startTls: createServer((socket) => {
    socket.once('data', () => {
      socket.write('S');
      const secure = new TLSSocket(socket, { isServer: true, ...identity }).on('error', () => {});
      secure.pipe(secure);
    });
  }),
};
const ports = { echo: 0, flood: 0, reset: 0, secure: 0, startTls: 0, closed: 0 };
let destinations: string[] = [];
let runner: TestRunner;

beforeAll(async () => {
  for (const [name, server] of Object.entries<Server>(servers)) {
    server.on('connection', (socket) => {
      accepted++;
      open.add(socket.on('error', () => {}).on('close', () => open.delete(socket)));
    });
    await listen(server);
    Reflect.set(ports, name, (server.address() as AddressInfo).port);
  }
  ports.closed = await reservePort();
  destinations = Object.values(ports).flatMap((port) => [`127.0.0.1:${port}`, `localhost:${port}`]);
  runner = await startTestRunner();
  await runner.put('probe', code, { destinations });
});

afterAll(async () => {
  await runner[Symbol.asyncDispose]();
  for (const server of Object.values(servers)) server.close();
});

async function run(body: string, name = 'probe', at = runner): Promise<unknown> {
  return JSON.parse(await at.text(name, '/', { method: 'POST', body }));
}

const to = (name: keyof typeof ports): string => `net.connect(${ports[name]}, '127.0.0.1')`;
const ca = `ca: ${JSON.stringify(authority.ca)}`;

describe('a socket', () => {
  it('has the events of Node in their order, and reads after it has ended its own side', async () => {
    const seen = await run(`const s = ${to('echo')}, seen = [s.readyState];
      for (const name of ['connect', 'data', 'end', 'close']) s.on(name, (value) => seen.push(name + ' ' + value));
      s.write('a'); s.end();
      await once(s, 'close');
      return [...seen, s.remotePort, s.bytesRead]`);
    expect(seen).toEqual(['opening', 'connect undefined', 'data a', 'end undefined', 'close false', ports.echo, 1]);
  });

  it('carries megabytes unchanged in both directions', async () => {
    const same = await run(`const data = require('crypto').randomBytes(5e6), s = ${to('echo')};
      s.write(data.subarray(0, 10)); s.write(data.subarray(10, 20)); s.end(data.subarray(20));
      return data.equals(await buffer(s))`);
    expect(same).toBe(true);
  });

  it('reads little ahead of a function that does not read', async () => {
    const [ahead, all] = (await run(`const s = ${to('flood')};
      await once(s, 'readable'); await new Promise((resolve) => setTimeout(resolve, 300));
      const ahead = s.bytesRead; await once(s.resume(), 'end');
      return [ahead, s.bytesRead]`)) as [number, number];
    expect(ahead).toBeLessThan(400_000);
    expect(all).toBe(64 * 2 ** 20);
  });

  it('reports errors and timeouts as Node does', async () => {
    expect(await run(`await once(${to('closed')}, 'connect')`)).toMatch(/^ECONNREFUSED/);
    expect(await run(`const s = ${to('reset')}; s.write('a'); await text(s)`)).toMatch(/^ECONNRESET/);
    expect(
      await run(`const s = ${to('echo')}; await once(s.setTimeout(20), 'timeout'); return s.destroy().timeout`),
    ).toBe(20);
    expect(await run("await once(net.connect('/no/such.sock'), 'connect')")).toContain(
      'Unix sockets are not available',
    );
  });
});

describe('TLS', () => {
  const ask = (options: string): Promise<unknown> =>
    run(`const s = tls.connect({ port: ${ports.secure}, host: 'localhost', ${options} }); s.write('hi');
      return [await text(s), s.authorized, s.getPeerCertificate().subjectaltname].join()`);

  it('verifies the certificate and its name, unless that is turned off', async () => {
    expect(await ask(ca)).toBe('hi false,true,DNS:localhost');
    expect(await ask('')).toMatch(/^SELF_SIGNED_CERT_IN_CHAIN/);
    expect(await ask(`${ca}, host: '127.0.0.1'`)).toMatch(/^ERR_TLS_CERT_ALTNAME_INVALID/);
    expect(await ask('rejectUnauthorized: false')).toBe('hi false,false,DNS:localhost');
    expect(await ask(`${ca}, minVersion: 'none'`)).toMatch(/^ERR_TLS_INVALID_PROTOCOL_VERSION/);
  });

  it("calls the function's checkServerIdentity, and still verifies the chain", async () => {
    expect(await ask(`${ca}, host: '127.0.0.1', checkServerIdentity() {}`)).toBe('hi false,true,DNS:localhost');
    expect(await ask(`${ca}, checkServerIdentity: (host) => new Error('not ' + host)`)).toContain('not localhost');
    expect(await ask('checkServerIdentity() {}')).toMatch(/^SELF_SIGNED_CERT_IN_CHAIN/);
  });

  it('presents a client certificate', async () => {
    const { cert, key } = pair(authority.client('shop'));
    const context = `{ ${ca}, cert: Buffer.from(${JSON.stringify(cert)}), key: ${JSON.stringify(key)} }`;
    expect(await ask(`secureContext: tls.createSecureContext(${context})`)).toBe('hi true,true,DNS:localhost');
  });

  it('starts on an open socket, and both sockets close together', async () => {
    const answer = await run(`const socket = ${to('startTls')}; socket.write('?'); await once(socket, 'data');
      const closed = once(socket, 'close'), s = tls.connect({ socket, servername: 'localhost', ${ca} }); s.end('secret');
      return [await text(s), await closed]`);
    expect(answer).toEqual(['secret', [false]]);
  });
});

describe('a connection', () => {
  it('needs an entry in `destinations`, and passes the connect policy', async () => {
    const before = accepted;
    await runner.put('unlisted', code);
    expect(await run(`await once(${to('echo')}, 'connect')`, 'unlisted')).toBe(
      `EACCES: the function may not connect to 127.0.0.1:${ports.echo}; add it to \`spec.destinations\``,
    );
    expect(await runner.metric('connects_total', 'unlisted')).toBe(1);
    await using strict = await startTestRunner('--restrict-upstreams');
    await using tenants = await startTestRunner('--cluster-networks=127.0.0.1,::1');
    await strict.put('probe', code, { destinations });
    await tenants.put('probe', code, { destinations, confined: true });
    for (const at of [strict, tenants]) {
      for (const call of ['net', 'tls'].flatMap((module) =>
        ['127.0.0.1', 'localhost'].map((host) => `${module}.connect(${ports.echo}, '${host}')`),
      )) {
        expect(await run(`await once(${call}, 'connect')`, 'probe', at)).toContain('is a forbidden address');
      }
    }
    expect(accepted).toBe(before);
  });

  it('is one of a bounded number, which all end with their worker', async () => {
    await expect.poll(() => open.size).toBe(0);
    await runner.put('many', code, { destinations });
    expect(await run(`for (;;) await once(${to('echo')}, 'connect')`, 'many')).toMatch(/^EMFILE: 64 connections/);
    expect(await runner.metric('connections', 'many')).toBe(maxConnections);
    await expect.poll(() => open.size).toBe(maxConnections);
    await runner.call('many', '/', { method: 'POST', body: 'process.exit(1)' });
    await expect.poll(() => open.size).toBe(0);
  });

  it('ends when its entry is removed, and its worker stays', async () => {
    await runner.put('revoked', code, { destinations });
    await run(`await once(${to('echo')}.on('error', (error) => globalThis.fault = error.code), 'connect')`, 'revoked');
    await runner.put('revoked', code, { destinations: ['other:1'] });
    await expect.poll(() => run('return globalThis.fault', 'revoked')).toBe('EACCES');
    await expect.poll(() => open.size).toBe(0);
  });

  it('at the top level of a module is tried again as soon as its entry is added', async () => {
    const eager = `${code}\nawait once(${to('echo')}, 'connect');`;
    expect(await runner.put('eager', eager)).toContain('add it to `spec.destinations`');
    expect(await runner.put('eager', eager, { destinations })).toBe('');
  });
});
