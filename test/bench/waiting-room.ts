// The row `waiting-room`: the CPU of a waiting customer's request, beside that of a request which goes to a server. The
// gateway has core 1, and the load, nginx and Valkey have core 0.

import { writeFileSync } from 'node:fs';
import path from 'node:path';
import { ask, get } from '#test/support/clients/answers.ts';
import { cli } from '#test/support/command.ts';
import { manifest, pipeline, proxying, route, server } from '#test/support/fixtures/manifests.ts';
import { reservePort } from '#test/support/ports.ts';
import { startValkey } from '#test/support/servers/valkey-server.ts';
import { type Figure, median, ratioOf, type Settings, shown } from './figures.ts';
import { cpuPerRequest, startPinned } from './processes.ts';

export async function measureWaitingRoom({ dir, rounds, seconds }: Settings): Promise<Figure[]> {
  await using valkey = await startValkey();
  const [port, originPort] = [await reservePort(), await reservePort()];
  const [objects, configuration] = [path.join(dir, 'room.yaml'), path.join(dir, 'room-origin.conf')];
  const site = `access_log off; keepalive_requests 100000000; server { listen 127.0.0.1:${originPort}; return 200 ok; }`;
  writeFileSync(configuration, `daemon off; pid ${dir}/room.pid; events {} http { ${site} }`);
  const room = { admitPerMinute: 1, customer: { header: 'X-Customer' }, store: { redis: { address: valkey.address } } };
  writeFileSync(
    objects,
    manifest(
      server('shop', port, [route('/room', 'room'), route('/plain', 'plain')]),
      pipeline('room', [
        { name: 'room', kind: 'WaitingRoom', ...room },
        { name: 'shop', kind: 'Mock', rules: [{ match: {}, code: 200 }] },
      ]),
      proxying('plain', originPort),
    ),
  );
  await using _origin = await startPinned(
    ['nginx', '-e', 'stderr', '-c', configuration],
    '0',
    originPort,
    `${dir}/stderr`,
  );
  const flags = ['--threads=1', '--admin=127.0.0.1:0', '--debug-port=0', `--access-log=${dir}/room.log`];
  await using gateway = await startPinned(
    [process.execPath, cli, 'run', '-f', objects, ...flags],
    '1',
    port,
    `${dir}/stderr`,
  );
  for (let ahead = 0; ahead < 1000; ahead++) await ask(port, get('/room', 'a.test', `X-Customer: ${ahead}`));

  const load = { requests: 20_000 * seconds, header: 'x-customer: ada' };
  const cost = (target: string, statuses: string): Promise<number> =>
    cpuPerRequest(gateway.pid, `http://127.0.0.1:${port}${target}`, { ...load, statuses });
  const [waiting, proxied]: [number[], number[]] = [[], []];
  for (let round = -1; round < rounds; round++) {
    const costs = [await cost('/room', '4xx'), await cost('/plain', '2xx')] as const;
    if (round < 0) continue;
    waiting.push(costs[0]);
    proxied.push(costs[1]);
  }
  const detail = `${shown(median(waiting), ' µs')} ÷ ${shown(median(proxied), ' µs')}`;
  return [{ ...ratioOf("a waiting customer's request: CPU ÷ a proxied request", 1, waiting, proxied), detail }];
}
