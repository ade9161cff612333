// Cold start: operator and proxy start at the same moment, as after `helm install`. Every host is requested through the
// proxy until it has answered 200, over TLS if it has a certificate.

import { connect } from 'node:tls';
import { setTimeout as sleep } from 'node:timers/promises';
import { get, KeptConnection } from '#test/support/clients/answers.ts';
import { accepts } from '#test/bench/processes.ts';
import { until } from '#test/support/until.ts';
import { Gateway, memoryOf, type Bench } from './gateway.ts';
import { atMost, type Figure, noted, shown } from '../figures.ts';
import type { App } from './world.ts';

export async function coldStart(bench: Bench, size: number): Promise<Figure[]> {
  await bench.world.grow(size);
  const title = `cold start, ${shown(size)} Ingresses`;
  const { seconds, ready, operator, proxy } = await start(bench);
  return [
    { ...noted(`${title}: time`, seconds, ' s'), detail: `ready after ${shown(ready, ' s')}` },
    atMost(`${title}: operator at rest`, 400, operator.now, ' MiB'),
    atMost(`${title}: peak of the operator`, { guard: 440 }, operator.peak, ' MiB'),
    atMost(`${title}: proxy at rest`, { guard: 370 }, proxy.now, ' MiB'),
    atMost(`${title}: peak of the proxy`, { guard: 565 }, proxy.peak, ' MiB'),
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

/**
 * Memory is measured this long after the last response. A proxy only shrinks after ten seconds without a request. The
 * connections to all Pods are idle by then, but still open.
 */
const restMs = 20_000;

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
