// Cold start: operator and proxy start at the same moment, as after `helm install`. Every host is requested through the
// proxy until it has answered 200, over TLS if it has a certificate.

import { connect } from 'node:tls';
import { setTimeout as sleep } from 'node:timers/promises';
import { get, KeptConnection } from '#test/support/clients/answers.ts';
import { accepts } from '#test/bench/processes.ts';
import { until } from '#test/support/gateway/fleet.ts';
import { scaleBaseline } from '../release.ts';
import { Gateway, memoryOf, type Bench } from './gateway.ts';
import { atMost, shown, type Figure } from '../figures.ts';
import type { App } from './world.ts';

export async function coldStart(bench: Bench, size: number): Promise<Figure[]> {
  await bench.world.grow(size);
  const title = `cold start, ${shown(size)} Ingresses`;
  const released = { ...bench, command: scaleBaseline.command };
  const [now, before] = [await start(bench), await start(released)];
  const memory = (what: string, target: number, part: 'operator' | 'proxy', when: 'now' | 'peak'): Figure => ({
    ...atMost(`${title}: ${what}`, target, now[part][when], ' MiB'),
    detail: `${scaleBaseline.name} ${shown(before[part][when], ' MiB')}`,
  });
  return [
    {
      ...atMost(`${title}: time ÷ ${scaleBaseline.name}`, 0.6, now.seconds / before.seconds),
      detail: `${shown(now.seconds, ' s')} ÷ ${shown(before.seconds, ' s')}; ready after ${shown(now.ready, ' s')} and ${shown(before.ready, ' s')}`,
    },
    memory('operator at rest', 400, 'operator', 'now'),
    memory('peak of the operator', 350, 'operator', 'peak'),
    memory('proxy at rest', 300, 'proxy', 'now'),
    memory('peak of the proxy', 350, 'proxy', 'peak'),
  ];
}

async function start(bench: Bench) {
  await using gateway = await Gateway.create(bench);
  const { operator, proxy, ready, all } = await startServing(gateway, bench.world.apps());
  await sleep(restMs);
  return { ready, seconds: all, operator: memoryOf(operator), proxy: memoryOf(proxy) };
}

/** `ready` and `all`: seconds until the proxy is ready, and until every host has answered. */
async function startServing(gateway: Gateway, apps: readonly App[]) {
  const began = performance.now();
  const { operator, proxy } = await gateway.start();
  const ready = (performance.now() - began) / 1000;
  await until('the listeners are open', async () => (await accepts(gateway.port)) && accepts(gateway.tlsPort));
  const rounds = await sweep(apps, gateway);
  const all = (performance.now() - began) / 1000;
  return { operator, proxy, ready, all, rounds };
}

/** Memory is measured this long after the last response. The connections to all Pods are then idle but still open. */
const restMs = 10_000;

/** Concurrent requests. With fewer, they would wait for one another while a core is idle. */
const askers = 64;

/** Requests all apps until each has answered 200, and returns the number of rounds. */
async function sweep(apps: readonly App[], gateway: Gateway): Promise<number> {
  let left = apps;
  for (let round = 1; ; round++) {
    const failed: App[] = [];
    let next = 0;
    const ask = async (): Promise<void> => {
      await using connection = new KeptConnection(gateway.port);
      while (next < left.length) {
        const app = left[next++] as App;
        const status = app.tls
          ? await secure(gateway.tlsPort, app.host)
          : (await connection.ask(get('/', app.host))).status;
        if (status !== 200) failed.push(app);
      }
    };
    await Promise.all(Array.from({ length: askers }, ask));
    if (failed.length === 0) return round;
    if (round > 200) throw new Error(`${failed.length} hosts do not answer 200, such as ${failed[0]?.host}`);
    left = failed;
    await sleep(50);
  }
}

/** The certificate must be the host's own. */
function secure(port: number, host: string): Promise<number> {
  return new Promise((resolve) => {
    const socket = connect({ port, host: '127.0.0.1', servername: host, rejectUnauthorized: false });
    let text = '';
    socket.once('secureConnect', () => {
      const named = socket.getPeerX509Certificate()?.subjectAltName === `DNS:${host}`;
      if (named) socket.write(get('/', host, 'Connection: close'));
      else socket.destroy();
    });
    socket.on('data', (data: Buffer) => (text += data.toString('latin1')));
    socket.on('error', () => undefined);
    socket.on('close', () => resolve(Number(/^HTTP\/1\.1 (\d{3})/.exec(text)?.[1] ?? 0)));
  });
}
