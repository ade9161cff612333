// Throughput of the Kafka filter: POSTs of 200 bytes through one data thread to a real broker. With `sync`, every 200
// response is a message that the broker has acknowledged. Load, gateway and broker share the machine.

import { execFile } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import { GatewayProcess } from '#test/support/gateway/gateway-process.ts';
import { installKafka, startKafka } from '#test/support/servers/kafka-server.ts';
import { manifest, pipeline, route, server } from '#test/support/fixtures/manifests.ts';
import { reservePort } from '#test/support/ports.ts';
import { accepts } from './processes.ts';
import { atMost, type Figure, median, type Settings } from './figures.ts';

const count = 30_000;

export async function measureKafka({ dir, rounds }: Settings): Promise<Figure[]> {
  const installed = installKafka();
  if ('reason' in installed) throw new Error(installed.reason);
  await using broker = await startKafka(installed.jars);
  const port = await reservePort();
  const filter = { name: 'kafka', kind: 'Kafka', backend: [broker.address], topic: { default: 'bench' }, sync: true };
  await using _gateway = await GatewayProcess.start({
    'web.yaml': manifest(server('web', port, [route('/', 'kafka')]), pipeline('kafka', [filter])),
  });
  for (let tries = 0; tries < 200 && !(await accepts(port)); tries++) await sleep(50);
  const body = path.join(dir, 'message');
  writeFileSync(body, 'm'.repeat(200));
  const args = ['--h1', '-n', String(count), '-c', '512', '-d', body, `http://127.0.0.1:${port}/`];
  const rates: number[] = [];
  for (let round = 0; round <= rounds; round++) {
    const { stdout } = await promisify(execFile)('h2load', args, { timeout: 120_000 });
    rates.push(stdout.includes(`status codes: ${count} 2xx`) ? Number(/([\d.]+) req\/s/.exec(stdout)?.[1]) : 0);
  }
  // The first round creates the topic and warms up.
  return [atMost('10,000 acknowledged messages of 200 bytes', 1, 10_000 / median(rates.slice(1)), ' s')];
}
