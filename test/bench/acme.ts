// The CPU that a gateway needs to get certificates from Pebble for the hosts of one HTTPServer, without its startup.

import { mkdirSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { manifest, mock, object, route } from '#test/support/fixtures/manifests.ts';
import { askTls } from '#test/support/fixtures/tls.ts';
import { reservePort } from '#test/support/ports.ts';
import { startPebble } from '#test/support/servers/pebble.ts';
import { until } from '#test/support/until.ts';
import { atMost, type Figure, type Settings, shown } from './figures.ts';
import { cpuMicros, startPinned } from './processes.ts';

export async function measureAcme({ dir }: Settings): Promise<Figure[]> {
  const few = await cpuSeconds(path.join(dir, 'few'), 30);
  const many = await cpuSeconds(path.join(dir, 'many'), 300);
  const detail = `${shown(many, ' s')} and ${shown(few, ' s')}`;
  return [{ ...atMost('CPU for 300 certificates ÷ for 30', { guard: 32 }, many / few), detail }];
}

async function cpuSeconds(dir: string, count: number): Promise<number> {
  const port = await reservePort();
  await using pebble = await startPebble({ config: { tlsPort: port } });
  const names = Array.from({ length: count }, (_, index) => `shop${index}.test`);
  const rules = [...Map.groupBy(names, (_, index) => index >> 1).values()].map((pair) => ({
    hosts: pair.map((value) => ({ value })),
    paths: [route('/', 'hello')],
  }));
  const folder = path.join(dir, 'manifests');
  mkdirSync(folder, { recursive: true });
  const server = object('HTTPServer', 'web', { address: '127.0.0.1', port, https: true, autoCert: true, rules });
  writeFileSync(path.join(folder, 'site.yaml'), manifest(server, mock('hello', 'hello')));
  const flags = ['-f', folder, '--state-dir', path.join(dir, 'state'), '--admin', '127.0.0.1:0', '--grace', '0s'];
  const command = [process.execPath, process.env['EASEGRESS_TEST_COMMAND'] ?? '', 'run', ...flags];
  await using gateway = await startPinned(command, '0,1', port, path.join(dir, 'log'));
  await sleep(2000);
  const before = cpuMicros(gateway.pid);
  const manager = { email: 'admin@example.com', directoryURL: pebble.directory, ca: pebble.ca };
  writeFileSync(path.join(folder, 'manager.yaml'), manifest(object('AutoCertManager', 'ca', manager)));
  for (const servername of names) {
    const isTrusted = async () =>
      (await askTls({ port, servername, ca: pebble.root })).error === '' || sleep(500, false);
    await until(`${servername} is trusted`, isTrusted, 300);
  }
  return (cpuMicros(gateway.pid) - before) / 1e6;
}
