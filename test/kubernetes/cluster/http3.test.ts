// `proxy.http3` of the chart, switched on and off by upgrades, and what its clients see of a rollout.

import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, beforeAll, describe, expect, inject, it } from 'vitest';
import { get, responseOf } from '#test/support/clients/http3-frames.ts';
import { RawQuic, startLoad } from '#test/support/clients/quic-client.ts';
import { command, kubectl, proxyAddress, TestSpace, untilReplaced } from '#test/support/kubernetes/cluster.ts';

const chart = join(import.meta.dirname, '../../../charts/easegress');
const host = 'http3.test';
const patience = { timeout: 90_000, interval: 500 };
let address = '';

function upgrade(http3: boolean): Promise<string> {
  const flags = [
    '--namespace',
    inject('cluster').namespace,
    '--reuse-values',
    '--wait',
    '--set',
    `proxy.http3=${http3}`,
  ];
  return command('helm', ['upgrade', 'easegress', chart, ...flags]);
}

const ports = () =>
  kubectl('get', 'service/easegress-proxy', '-o', 'jsonpath={range .spec.ports[*]}{.port}/{.protocol} {end}');

beforeAll(async () => {
  const space = await TestSpace.create();
  await space.echo('web');
  await space.ingress('web', host, 'web');
  address = `${await proxyAddress()}:443`;
});

afterAll(() => upgrade(false));

describe('HTTP/3 in a cluster', () => {
  it('gets its UDP port from an upgrade, and keeps it through the next', async () => {
    await upgrade(true);
    await expect.poll(ports, patience).toBe('80/TCP 443/TCP 443/UDP ');
    await upgrade(true);
    expect(await ports()).toBe('80/TCP 443/TCP 443/UDP ');
    using quic = new RawQuic();
    const status = async () =>
      responseOf(await quic.ask(await quic.dial({ address, name: host }), get('/', host)))[':status'];
    await expect.poll(status, patience).toBe('200');
  });

  it('loses only the requests on moved connections while the proxies are replaced', async () => {
    const { namespace } = inject('cluster');
    const [connections, streams] = [8, 2];
    const load = startLoad({
      address,
      name: host,
      url: `https://${host}/`,
      connections,
      streams,
      pauseMs: 20,
      timeoutMs: 5000,
    });
    const slow = startLoad({
      address,
      name: host,
      url: `https://${host}/?delay=20s`,
      connections,
      streams: 1,
      timeoutMs: 25_000,
    });
    await untilReplaced(namespace, 'app.kubernetes.io/component=proxy', async () => {
      await kubectl('rollout', 'restart', 'deployment/easegress-proxy');
      await kubectl('rollout', 'status', 'deployment/easegress-proxy', '--timeout=90s');
    });
    await sleep(2000);
    const [{ ok, failed }, long] = await Promise.all([load.stop(), slow.stop()]);
    console.log(`requests of 20 s: ${long.ok} succeeded; failed: ${JSON.stringify(long.failed)}`);
    console.log(`a rollout under HTTP/3: ${ok} requests succeeded; failed: ${JSON.stringify(failed)}`);
    expect(ok).toBeGreaterThan(100);
    expect(long.ok).toBeGreaterThan(0);
    // A client may lose its connection once for each of the two proxies.
    expect(Object.values(failed).reduce((sum, count) => sum + count, 0)).toBeLessThanOrEqual(2 * connections * streams);
  });

  it('loses its UDP port when it is switched off', async () => {
    await upgrade(false);
    await expect.poll(ports, patience).toBe('80/TCP 443/TCP ');
  });
});
