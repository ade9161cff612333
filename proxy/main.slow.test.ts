import { execFileSync, spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { mkdtemp, readFile, rename, rm, writeFile } from 'node:fs/promises';
import { connect } from 'node:net';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { createInterface } from 'node:readline';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { watchedLog } from '#test/support/logged-errors.ts';
import type { Proxy } from '#proxy/runtime/start-proxy.ts';
import type { UnitSink, UnitSource } from '#proxy/runtime/sources/source.ts';
import { accepts } from '#test/bench/processes.ts';
import { cli } from '#test/support/command.ts';
import { reservePort } from '#test/support/ports.ts';
import { listenerUnit, ownerUnit, ruleUnit } from '#test/support/fixtures/units.ts';
import { mockPipeline, wire } from '#test/support/fixtures/wire-units.ts';
import { startProxy } from './main.ts';
import { readProxySettings } from './settings.ts';

const makePipe = 'mkfifo';
let dir = '';
const open: AsyncDisposable[] = [];

beforeEach(async () => {
  dir = await mkdtemp(path.join(tmpdir(), 'proxy-'));
});
afterEach(async () => {
  for (const each of open.splice(0).toReversed()) await each[Symbol.asyncDispose]();
  await rm(dir, { recursive: true, force: true });
});

const listener = 'listener/default/127.0.0.1:0';

function units(port = 0): ReturnType<typeof wire>[] {
  return [
    wire(listenerUnit(listener, { address: '127.0.0.1', port })),
    wire(ownerUnit('owner/a', listener, { rules: ['rule/a'] })),
    wire(ruleUnit('rule/a', ['pipeline/a'])),
    mockPipeline('pipeline/a', 'hello'),
  ];
}

/** A fake operator that the test controls. */
class TestSource implements UnitSource {
  sink: UnitSink | null = null;

  start(sink: UnitSink): Promise<void> {
    this.sink = sink;
    return Promise.resolve();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return Promise.resolve();
  }
}

async function start(source: UnitSource, flags: string[] = []): Promise<Proxy> {
  const fixed = ['--threads', '0', '--admin', '127.0.0.1:0', '--debug-port', '0', '--grace', '0s'];
  const settings = readProxySettings([...fixed, '--access-log', path.join(dir, 'access.log'), ...flags], {});
  const proxy = await startProxy(settings, { source: () => source, log: watchedLog() });
  open.push(proxy);
  return proxy;
}

async function page(port: number, name: string): Promise<{ status: number; text: string }> {
  const answer = await fetch(`http://127.0.0.1:${port}${name}`);
  return { status: answer.status, text: await answer.text() };
}

describe('a proxy', () => {
  it('is ready once an operator has sent it units, and shows what it has', async () => {
    const source = new TestSource();
    const { admin, runtime } = await start(source);
    expect(await page(admin.port, '/readyz')).toEqual({ status: 503, text: 'waiting for an operator\n' });
    await source.sink?.apply({ version: '1', upserts: units(), removes: [] });
    expect((await page(admin.port, '/readyz')).status).toBe(200);
    const port = runtime.addressOf(listener)?.port ?? 0;
    expect(await page(port, '/0')).toEqual({ status: 200, text: 'hello' });
    expect(JSON.parse((await page(admin.debugPort, '/debug/units?kind=pipeline')).text)).toMatchObject({
      version: '1',
      count: 4,
      units: [{ name: 'pipeline/a' }],
      rejected: [],
    });
    expect(JSON.parse((await page(admin.debugPort, '/debug/threads')).text)).toMatchObject({ serving: 1 });
  });

  it('is alive while it loads its state folder, which may take long on a busy machine', async () => {
    const journal = path.join(dir, 'units.journal');
    // Reading a named pipe blocks until there is a writer.
    execFileSync(makePipe, [journal]);
    const port = await reservePort();
    const started = start(new TestSource(), ['--state-dir', dir, '--admin', `127.0.0.1:${port}`]);
    const alive = async (): Promise<number> => (await page(port, '/healthz').catch(() => ({ status: 0 }))).status;
    try {
      await expect.poll(alive, { timeout: 5_000 }).toBe(200);
      expect(await page(port, '/readyz')).toEqual({ status: 503, text: 'loading units from the state folder\n' });
    } finally {
      await writeFile(journal, 'nothing');
    }
    await started;
    expect((await page(port, '/readyz')).text).toBe('waiting for an operator\n');
  });

  it('shows metrics that agree with its access log', async () => {
    const source = new TestSource();
    const proxy = await start(source, ['--access-log-format', 'json']);
    await source.sink?.apply({ version: '1', upserts: units(), removes: [] });
    const port = proxy.runtime.addressOf(listener)?.port ?? 0;
    for (let i = 0; i < 5; i++) await page(port, i < 4 ? '/0' : '/nowhere');
    const { text } = await page(proxy.admin.port, '/metrics');
    expect(text).toContain('easegress_http_requests_total{listener="default/127.0.0.1:0",code_class="2xx"} 4\n');
    expect(text).toContain('easegress_http_requests_total{listener="default/127.0.0.1:0",code_class="4xx"} 1\n');
    expect(text).toContain('easegress_pipeline_requests_total{pipeline="a",code_class="2xx"} 4\n');
    expect(text).toContain('easegress_http_errors_total{code="NoRoute",layer="router"} 1\n');
    expect(text).toContain('easegress_http_errors_total{code="Internal",layer="internal"} 0\n');
    expect(text).toContain('easegress_proxy_stale 0\n');
    expect(text).toContain('easegress_proxy_units 4\n');
    await proxy.drain();
    const lines = (await readFile(path.join(dir, 'access.log'), 'utf8')).trimEnd().split('\n');
    expect(lines.map((line) => (JSON.parse(line) as Record<string, unknown>)['http.response.status_code'])).toEqual([
      200, 200, 200, 200, 404,
    ]);
  });

  it('has help and type for every metric, and a unit in the name where one applies', async () => {
    const { admin } = await start(new TestSource());
    const { text } = await page(admin.port, '/metrics');
    const own = text.split('\n').filter((line) => line.startsWith('# TYPE easegress_'));
    expect(own.length).toBeGreaterThan(20);
    for (const line of own) {
      const [, , name = '', type = ''] = line.split(' ');
      expect(text).toMatch(new RegExp(`# HELP ${name} [A-Z0-9].*\\.\n`));
      expect(name.endsWith('_total'), name).toBe(type === 'counter');
      if (type === 'histogram') expect(name).toMatch(/_seconds$/);
    }
    expect(new Set(own).size).toBe(own.length);
  });

  it('names the missing flags', async () => {
    const settings = readProxySettings(['--admin', '127.0.0.1:0', '--threads', '0'], {});
    await expect(startProxy(settings, { log: watchedLog() })).rejects.toThrow(
      'one of --operator and --units is needed',
    );
  });
});

describe('a proxy that is asked to shut down', () => {
  /** Starts a process with a file of units and waits until it serves. */
  async function spawnProxy(flags: string[]): Promise<{ child: ChildProcess; port: number; log: string[] }> {
    const port = await reservePort();
    const file = path.join(dir, 'units.json');
    await writeFile(file, JSON.stringify({ version: '1', units: units(port) }));
    const fixed = ['proxy', '--units', file, '--threads', '1', '--admin', '127.0.0.1:0', '--access-log', 'off'];
    const child = spawn(process.execPath, [cli, ...fixed, ...flags], { stdio: ['ignore', 'ignore', 'pipe'] });
    open.push({
      async [Symbol.asyncDispose]() {
        if (child.exitCode !== null || child.signalCode !== null) return;
        child.kill('SIGKILL');
        await once(child, 'exit');
      },
    });
    const log: string[] = [];
    const started = Promise.withResolvers<void>();
    createInterface({ input: child.stderr as NodeJS.ReadableStream }).on('line', (line) => {
      log.push(line);
      if (line.includes('proxy has started')) started.resolve();
    });
    child.once('exit', () => started.reject(new Error(log.join('\n'))));
    await started.promise;
    return { child, port, log };
  }

  it('exits with 0 after requests in flight have been answered', async () => {
    const { child, port } = await spawnProxy(['--grace', '0s', '--deadline', '10s']);
    const socket = connect({ host: '127.0.0.1', port });
    let text = '';
    socket.setEncoding('latin1').on('data', (chunk: string) => (text += chunk));
    // The first response proves that the proxy has read the start of the second request.
    const head = 'GET /0 HTTP/1.1\r\nHost: a\r\n';
    socket.write(`${head}\r\n${head}`);
    await once(socket, 'data');
    const exit = once(child, 'exit');
    child.kill('SIGTERM');
    // The request must end after the shutdown has reached the thread, which then closes its port.
    await expect.poll(() => accepts(port)).toBe(false);
    socket.write('\r\n');
    await once(socket, 'close');
    expect(text.match(/HTTP\/1.1 \d+/g)).toEqual(['HTTP/1.1 200', 'HTTP/1.1 200']);
    expect(await exit).toEqual([0, null]);
  });

  it('still accepts during the grace period, and exits at once on a second signal', async () => {
    const { child, port, log } = await spawnProxy(['--grace', '1h', '--deadline', '2h']);
    child.kill('SIGTERM');
    while (!log.some((line) => line.includes('proxy is shutting down')))
      await once(child.stderr as NodeJS.ReadableStream, 'data');
    expect(await page(port, '/0')).toEqual({ status: 200, text: 'hello' });
    child.kill('SIGINT');
    expect(await once(child, 'exit')).toEqual([1, null]);
  });

  it('reopens its access log on SIGUSR1 and SIGHUP, in every thread', async () => {
    const access = path.join(dir, 'access.log');
    const { child, port } = await spawnProxy(['--access-log', access, '--threads', '2']);
    let round = 0;
    const linesInRenamed = async (renamed: string): Promise<number> => {
      const target = `/after-${round++}/`;
      const count = async (file: string) => (await readFile(file, 'utf8').catch(() => '')).split(target).length - 1;
      // With this many connections, both threads get some.
      await Promise.all(Array.from({ length: 20 }, () => page(port, target)));
      await expect.poll(async () => (await count(access)) + (await count(renamed))).toBe(20);
      return count(renamed);
    };
    for (const signal of ['SIGUSR1', 'SIGHUP'] as const) {
      await page(port, `/before-${signal}`);
      for (let lines = ''; !lines.includes(`/before-${signal}`);) lines = await readFile(access, 'utf8');
      await rename(access, `${access}.${signal}`);
      child.kill(signal);
      // A thread writes to the renamed file until it has opened the new one.
      await expect.poll(() => linesInRenamed(`${access}.${signal}`)).toBe(0);
    }
    expect(child.exitCode).toBe(null);
  });
});
