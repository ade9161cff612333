// Isolated: it counts the sockets of the process, and changes flags of V8.

import { mkdtempDisposable, readFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterEach, expect, it, vi } from 'vitest';
import { watchedLog } from '#test/support/logged-errors.ts';
import { nameCache } from '#proxy/common/process/dns/name-cache.ts';
import { ListenSockets } from '#proxy/listeners/listen-sockets.ts';
import { startProxy } from '#proxy/main.ts';
import { readProxySettings } from '#proxy/settings.ts';
import { listenerUnit } from '#test/support/fixtures/units.ts';
import { wire } from '#test/support/fixtures/wire-units.ts';
import type { WarmUpRequest, WarmUpResult } from './warm-up.ts';

const listener = 'listener/default/127.0.0.1:0';

afterEach(() => vi.restoreAllMocks());

/** A proxy whose flags would refuse the requests of a warm-up if they applied to it. */
async function start(run: AsyncDisposableStack, warmsUp = false) {
  const accessLog = path.join(run.use(await mkdtempDisposable(path.join(tmpdir(), 'warm-up-'))).path, 'access.log');
  const flags = '--threads 0 --admin 127.0.0.1:0 --grace 0s --restrict-upstreams --max-connections-per-address 1';
  const messages: string[] = [];
  const proxy = run.use(
    await startProxy(readProxySettings([...flags.split(' '), '--access-log', accessLog], {}), {
      warmsUp,
      source: () => ({ start: async () => {}, [Symbol.asyncDispose]: async () => {} }),
      log: watchedLog((_level, _fields, message) => void messages.push(message)),
    }),
  );
  const upserts = [wire(listenerUnit(listener, { address: '127.0.0.1', port: 0 }))];
  await proxy.runtime.apply({ version: '1', upserts, removes: [] });
  messages.length = 0;
  const warmUp = async (request: Partial<WarmUpRequest> = {}): Promise<WarmUpResult | undefined> => {
    const input = { usesTls: false, maxMs: 50_000, maxRequests: 1, ...request };
    return (await proxy.runtime.threads.ask<WarmUpResult>('warmUp', input, 55_000))[0];
  };
  return { proxy, runtime: proxy.runtime, accessLog, messages, warmUp };
}

function openSockets(): number {
  return process.getActiveResourcesInfo().filter((kind) => kind.startsWith('TCP')).length;
}

it.each([false, true])('leaves no sockets, log lines or counts (TLS: %s)', async (usesTls) => {
  await using run = new AsyncDisposableStack();
  const { proxy, accessLog, messages, warmUp } = await start(run);
  const counts = async (): Promise<string[]> => {
    const text = await (await fetch(`http://127.0.0.1:${proxy.admin.port}/metrics`)).text();
    return text.split('\n').filter((line) => /^easegress_\w*(request|connection|upstream|log|tls|stats)/.test(line));
  };
  const before = await counts();
  const sockets = openSockets();
  const result = await warmUp({ usesTls });
  expect(result).toMatchObject({ requests: 160, error: null });
  expect(result?.refused).toBeGreaterThan(0);
  await expect.poll(openSockets).toBeLessThanOrEqual(sockets);
  expect(before).not.toEqual([]);
  expect(await counts()).toEqual(before);
  expect(messages).toEqual([]);
  await proxy.drain();
  expect(await readFile(accessLog, 'utf8')).toBe('');
});

it('leaves the metric of the DNS cache working', async () => {
  await using run = new AsyncDisposableStack();
  const { proxy, warmUp } = await start(run);
  await warmUp({ maxMs: 50 });
  await nameCache.tryResolve('127.0.0.1');
  const metrics = await (await fetch(`http://127.0.0.1:${proxy.admin.port}/metrics`)).text();
  expect(Number(/table="dns"\} (.+)/.exec(metrics)?.[1])).toBeGreaterThan(0);
});

it('stops at its time limit, and closes the connections that are in use', async () => {
  await using run = new AsyncDisposableStack();
  const { warmUp } = await start(run);
  const sockets = openSockets();
  expect(await warmUp({ maxMs: 50, maxRequests: Infinity })).toMatchObject({ error: null });
  await expect.poll(openSockets).toBeLessThanOrEqual(sockets);
});

it('sends nothing while a client is connected', async () => {
  await using run = new AsyncDisposableStack();
  const { runtime, warmUp } = await start(run);
  await fetch(`http://127.0.0.1:${runtime.addressOf(listener)?.port}/`);
  expect(await warmUp()).toEqual({ requests: 0, refused: 0, error: null });
});

it('delays readiness once, and does not prevent it if loopback is unusable', async () => {
  await using run = new AsyncDisposableStack();
  const { runtime, warmUp } = await start(run, true);
  vi.spyOn(ListenSockets.prototype, 'listen').mockRejectedValue(new Error('EADDRNOTAVAIL'));
  expect(runtime.notReady()).toBe('warming up');
  await expect.poll(() => runtime.notReady()).toBeNull();
  expect(await warmUp()).toEqual({ requests: 0, refused: 0, error: 'EADDRNOTAVAIL' });
  await runtime.apply({ version: '2', upserts: [], removes: [] });
  expect(runtime.notReady()).toBeNull();
});
