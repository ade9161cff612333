import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { createServer, Server } from 'node:net';
import { createInterface } from 'node:readline';
import { afterEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import type { Rejection } from '#proxy/common/contract/messages.ts';
import type { Unit } from '#proxy/common/contract/units/units.ts';
import { reservePort } from '#test/support/ports.ts';
import { takeLock } from './address-lock.ts';
import { mayHeal } from '#proxy/runtime/threads/bind-rejection.ts';
import { Addresses } from './addresses.ts';
import type { BindAddress } from '#proxy/runtime/threads/thread-messages.ts';

const open: AsyncDisposable[] = [];
afterEach(async () => {
  for (const each of open.splice(0)) await each[Symbol.asyncDispose]();
});

function createAddresses(portOffset = 0): Addresses {
  const addresses = new Addresses(portOffset);
  open.push(addresses);
  return addresses;
}

function listenerUnit(port: number, address = '127.0.0.1'): Unit<'listener'> {
  return {
    kind: 'listener',
    name: `listener/default/${address}:${port}`,
    hash: '',
    origins: [{ kind: 'HTTPServer', namespace: 'default', name: 'web' }],
    content: {
      audience: 'default',
      address,
      port,
      placement: 'all',
      protocol: 'http',
      keepAlive: true,
      keepAliveTimeout: 60_000,
      maxConnections: 10,
    },
  };
}

function codeOf(answer: BindAddress | Rejection): string {
  return 'diagnostics' in answer ? (answer.diagnostics[0]?.code ?? '') : 'none';
}

function portOf(answer: BindAddress | Rejection): number {
  return 'diagnostics' in answer ? 0 : answer.port;
}

/** Another process listens on each host; it shares the ports with every process of its user. */
async function occupy(hosts: readonly string[]): Promise<Map<string, number>> {
  const script = `const listen = (host) => new Promise((resolve) => {
      const server = require('node:net').createServer();
      server.listen({ host, port: 0, reusePort: true }, () => resolve(server.address().port));
    });
    Promise.all(${JSON.stringify(hosts)}.map(listen)).then((ports) => console.log(JSON.stringify(ports)));`;
  const other = spawn(process.execPath, ['-e', script], { stdio: ['ignore', 'pipe', 'inherit'] });
  const ended = once(other, 'exit');
  open.push({
    async [Symbol.asyncDispose]() {
      other.kill();
      await ended;
    },
  });
  const [line] = (await once(createInterface({ input: other.stdout }), 'line')) as [string];
  const ports = JSON.parse(line) as number[];
  return new Map(hosts.map((host, index) => [host, ports[index] as number]));
}

describe('the addresses of a proxy', () => {
  it('learn which port was assigned for port 0, and keep it', async () => {
    const addresses = createAddresses();
    const first = await addresses.claim(listenerUnit(0));
    expect(portOf(first)).toBeGreaterThan(0);
    expect(await addresses.claim(listenerUnit(0))).toEqual(first);
  });

  it('add the offset', async () => {
    const port = await reservePort();
    expect(portOf(await createAddresses(1000).claim(listenerUnit(port - 1000)))).toBe(port);
    expect(codeOf(await createAddresses(65_000).claim(listenerUnit(8080)))).toBe('PortNotPermitted');
  });

  it('never open a port to check that it is free, because a client that waits for it would be reset', async () => {
    const port = await reservePort();
    const listen = vi.spyOn(Server.prototype, 'listen');
    onTestFinished(() => listen.mockRestore());
    expect(portOf(await createAddresses().claim(listenerUnit(port)))).toBe(port);
    const opened = listen.mock.calls.map(([options]) => options).filter((options) => 'port' in Object(options));
    expect(opened).toEqual([]);
  });

  // Elsewhere the system refuses the port when a data thread binds it.
  describe.runIf(process.platform === 'linux')('where the system lets processes of one user share a port', () => {
    it('reject a port that another process holds on any overlapping address', async () => {
      const others = await occupy(['127.0.0.1', '127.0.0.2', '0.0.0.0', '::']);
      const claim = (host: string, address: string) =>
        createAddresses().claim(listenerUnit(others.get(host) as number, address));
      const rejected = await claim('127.0.0.1', '127.0.0.1');
      expect(codeOf(rejected)).toBe('PortInUse');
      expect('diagnostics' in rejected && mayHeal(rejected)).toBe(true);
      expect(codeOf(await claim('127.0.0.1', ''))).toBe('PortInUse');
      expect(codeOf(await claim('127.0.0.1', '0.0.0.0'))).toBe('PortInUse');
      expect(codeOf(await claim('127.0.0.1', 'localhost'))).toBe('PortInUse');
      expect(codeOf(await claim('0.0.0.0', '127.0.0.1'))).toBe('PortInUse');
      expect(codeOf(await claim('::', '127.0.0.1'))).toBe('PortInUse');
      expect(codeOf(await claim('::', '::1'))).toBe('PortInUse');
      expect(codeOf(await claim('127.0.0.2', '127.0.0.1'))).toBe('none');
      expect(codeOf(await claim('127.0.0.1', '::1'))).toBe('none');
    });

    it('do not mistake the sockets of this process for those of another', async () => {
      const port = await reservePort();
      const server = createServer();
      await new Promise<void>((resolve) => server.listen({ host: '127.0.0.1', port, reusePort: true }, resolve));
      expect(codeOf(await createAddresses().claim(listenerUnit(port)))).toBe('none');
      await new Promise((resolve) => server.close(resolve));
    });
  });

  it('reject a port that another proxy has locked, until that proxy releases it', async () => {
    const other = createAddresses();
    const port = portOf(await other.claim(listenerUnit(0)));
    const addresses = createAddresses();
    expect(codeOf(await addresses.claim(listenerUnit(port)))).toBe('PortInUse');
    await other.release('listener/default/127.0.0.1:0');
    expect(codeOf(await addresses.claim(listenerUnit(port)))).toBe('none');
  });

  it("reject an address that is not this machine's", async () => {
    expect(codeOf(await createAddresses().claim(listenerUnit(0, '192.0.2.1')))).toBe('PortNotPermitted');
  });
});

describe('an address lock', () => {
  it('has one holder at a time', async () => {
    const name = `test-${process.pid}`;
    const first = await takeLock(name);
    expect(first).not.toBeNull();
    expect(await takeLock(name)).toBeNull();
    await first?.release();
    const second = await takeLock(name);
    expect(second).not.toBeNull();
    await second?.release();
  });
});

it('never picks the same number twice for port 0', async () => {
  const ports = new Set<number>();
  for (let i = 0; i < 400; i++) ports.add(((await createAddresses().claim(listenerUnit(0))) as BindAddress).port);
  expect(ports.size).toBe(400);
});
