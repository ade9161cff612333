import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { createInterface } from 'node:readline';
import { describe, expect, it } from 'vitest';
import { cli } from '#test/support/command.ts';
import { ask, get } from '#test/support/clients/answers.ts';
import { manifest, mock, route, server } from '#test/support/fixtures/manifests.ts';
import { reservePort } from '#test/support/ports.ts';
import { startWorld } from '#test/support/gateway/world.ts';

const startFile = '/proc/sys/net/ipv4/ip_unprivileged_port_start';
const restricted = process.platform !== 'linux' || Number(readFileSync(startFile, 'utf8')) > 81;

describe('a port', () => {
  it('is reported on the object while another process uses it, affects no other server, and opens once it is free', async () => {
    const [port, taken] = [await reservePort(), await reservePort()];
    const script = `require('node:net').createServer().listen(${taken}, '127.0.0.1', () => console.log('up'))`;
    const other = spawn(process.execPath, ['-e', script], { stdio: ['ignore', 'pipe', 'inherit'] });
    try {
      await once(createInterface({ input: other.stdout }), 'line');
      const web = manifest(
        server('good', port, [route('/', 'good')]),
        server('late', taken, [route('/', 'good')]),
        mock('good', 'good'),
      );
      await using world = await startWorld({ manifests: { 'web.yaml': web }, retryMs: 50 });
      await world.until('it is told', () => world.condition('HTTPServer late', 'Programmed').status === 'False');
      expect(world.condition('HTTPServer late', 'Programmed')).toMatchObject({
        reason: 'PortInUse',
        message: expect.stringContaining(`spec.port: another process listens on 127.0.0.1:${taken}`),
      });
      expect(world.condition('HTTPServer late', 'Accepted').status).toBe('True');
      expect((await world.get(port, '/')).body).toBe('good');
      expect(world.proxy().runtime.notReady()).toBe(null);

      other.kill();
      await once(other, 'exit');
      await world.until('it heals', () => world.condition('HTTPServer late', 'Programmed').status === 'True');
      expect((await world.get(taken, '/')).body).toBe('good');
    } finally {
      other.kill();
    }
  });

  it('stays with the first proxy, with all connections, if a second proxy on this machine claims it', async () => {
    const port = await reservePort();
    const manifests = (body: string) => ({
      'web.yaml': manifest(server('web', port, [route('/', 'a')]), mock('a', body)),
    });
    await using first = await startWorld({ manifests: manifests('first'), threads: 1 });
    await using second = await startWorld({ manifests: manifests('second'), threads: 1 });
    await second.until('it is told', () => second.condition('HTTPServer web', 'Programmed').status === 'False');
    expect(second.condition('HTTPServer web', 'Programmed')).toMatchObject({
      reason: 'PortInUse',
      message: expect.stringContaining('another proxy'),
    });
    const bodies = await Promise.all(Array.from({ length: 20 }, async () => (await first.get(port, '/')).body));
    expect(new Set(bodies)).toEqual(new Set(['first']));
  });

  it('is reported on the object if its address is not local, and affects no other server', async () => {
    const [port, elsewhere] = [await reservePort(), await reservePort()];
    const web = manifest(
      server('good', port, [route('/', 'good')]),
      server('elsewhere', elsewhere, [route('/', 'good')], { address: '192.0.2.1' }),
      mock('good', 'good'),
    );
    await using world = await startWorld({ manifests: { 'web.yaml': web } });
    await world.until('it is told', () => world.condition('HTTPServer elsewhere', 'Programmed').status === 'False');
    expect(world.condition('HTTPServer elsewhere', 'Programmed')).toMatchObject({
      reason: 'PortNotPermitted',
      message: expect.stringContaining('192.0.2.1 is not an address of this machine'),
    });
    expect((await world.get(port, '/')).body).toBe('good');
  });

  // Skipped if the system has no privileged ports, as in some containers.
  it.skipIf(!restricted)(
    'is reported if it is below 1024 and the privilege is missing, and affects no other server',
    async () => {
      // This needs a separate process, because the privilege belongs to the user.
      const port = await reservePort();
      const dir = mkdtempSync(path.join(tmpdir(), 'easegress-port-'));
      const web = manifest(
        server('good', port, [route('/', 'good')]),
        server('low', 81, [route('/', 'good')]),
        mock('good', 'good'),
      );
      writeFileSync(path.join(dir, 'web.yaml'), web);
      const flags = ['--threads', '0', '--admin', '127.0.0.1:0', '--access-log', 'off'];
      const node = [process.execPath, cli, 'run', '-f', dir, ...flags];
      // Root has the privilege through a capability, which can be dropped for its children.
      const unable = process.getuid?.() === 0 ? ['setpriv', '--bounding-set=-net_bind_service', ...node] : node;
      const [command = '', ...rest] = unable;
      const child = spawn(command, rest, { stdio: ['ignore', 'ignore', 'pipe'] });
      try {
        for await (const line of createInterface({ input: child.stderr })) {
          if (!line.includes('HTTPServer default/low')) continue;
          expect(line).toContain('not programmed (PortNotPermitted)');
          expect(line).toContain('spec.port: this process is not permitted to listen on 127.0.0.1:81');
          break;
        }
        expect((await ask(port, get('/'))).body).toBe('good');
      } finally {
        child.kill('SIGKILL');
        rmSync(dir, { recursive: true });
      }
    },
  );
});
