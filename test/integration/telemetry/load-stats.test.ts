import { expect, it } from 'vitest';
import { statusCommand } from '#operator/commands/status/status.ts';
import { manifest, mock, proxying, route, server } from '#test/support/fixtures/manifests.ts';
import { portStep, reservePort } from '#test/support/ports.ts';
import { runCommand } from '#test/support/gateway/run-command.ts';
import { startWorld } from '#test/support/gateway/world.ts';

it('shows with `easegress status` how many requests each proxy had in the last minute', async () => {
  const port = await reservePort(2);
  const web = manifest(server('web', port, [route('/', 'hello')]), mock('hello', 'hello'));
  await using world = await startWorld({ manifests: { 'web.yaml': web }, proxies: 2 });
  for (const each of [port, port, port + portStep]) expect(await world.get(each, '/')).toMatchObject({ status: 200 });
  const status = async (...flags: string[]): Promise<string> => {
    let text = '';
    await statusCommand(['--debug', `127.0.0.1:${world.debugPorts[0]}`, ...flags], {
      env: {},
      stdin: () => Promise.resolve(Buffer.alloc(0)),
      out: (part) => void (text += part),
      err: (part) => void (text += part),
      now: Date.now,
    });
    return text;
  };
  expect(await status()).toMatch(/REQUESTS\/MIN +STATE\nproxy-0 .* 2 +current\nproxy-1 .* 1 +current\n/);
  const listener = `default/127.0.0.1:${port}`;
  expect(JSON.parse(await status('-o', 'json'))).toMatchObject({
    proxies: [{ requests: { [listener]: 2 } }, { requests: { [listener]: 1 } }],
  });
});

it('names a pool as the console does, and keeps its title in JSON', async () => {
  const [port, closedPort] = [await reservePort(), await reservePort()];
  const app = proxying('app', closedPort, { healthCheck: { interval: '100ms', uri: '/' } });
  await using world = await startWorld({
    graceMs: 0,
    manifests: { 'web.yaml': manifest(server('web', port, [route('/', 'app')]), app) },
  });
  const status = async (...flags: string[]): Promise<string> =>
    (await runCommand(statusCommand, ['--debug', `127.0.0.1:${world.debugPorts[0]}`, ...flags])).out;
  await expect.poll(() => status(), { timeout: 20_000 }).toContain('Pipeline default/app (proxy): ');
  expect(await status('-o', 'json')).toContain('"proxy#main"');
}, 30_000);
