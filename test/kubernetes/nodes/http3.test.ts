// What clients of HTTP/3 see of a rollout, in which kube-proxy moves their UDP flows to proxies on other nodes.

import { afterAll, beforeAll, expect, inject, it } from 'vitest';
import { placeOf } from '#hack/cluster/workers.ts';
import { get, responseOf } from '#test/support/clients/http3-frames.ts';
import { RawQuic, startLoad } from '#test/support/clients/quic-client.ts';
import { kubectl, TestSpace, untilReplaced, upgradeTo } from '#test/support/kubernetes/cluster.ts';
import { until } from '#test/support/until.ts';

const name = 'a.test';
/**
 * With a post-quantum key, the ClientHello takes two datagrams. These nodes queue the packets of new flows for their
 * NetworkPolicies, so each of the two can reach another proxy.
 */
const curves = [4588, 29];
let address = '';

beforeAll(async () => {
  const space = await TestSpace.create();
  await space.echo('web');
  await space.ingress('web', name, 'web');
  await upgradeTo({ proxy: { service: { type: 'NodePort' }, http3: true }, networkPolicy: { enabled: true } });
  const port = await kubectl('get', 'service/easegress-proxy', '-o', 'jsonpath={.spec.ports[1].nodePort}');
  address = `${placeOf(2).address}:${port}`;
  using quic = new RawQuic();
  await until('HTTP/3 is served', async () => (await visit(quic)).status === '200', 90);
}, 600_000);

afterAll(() => upgradeTo());

const served = { status: '200', curve: 4588 };

async function visit(quic: RawQuic) {
  const connection = await quic.dial({ address, name, curves });
  return { status: responseOf(await quic.ask(connection, get()))[':status'], curve: connection.curve };
}

it('finishes every handshake whose ClientHello takes two datagrams', async () => {
  using quic = new RawQuic();
  for (let handshake = 0; handshake < 100; handshake++) expect(await visit(quic)).toEqual(served);
});

it('answers every request or fails it at once while the proxies are replaced', { timeout: 600_000 }, async () => {
  // The keep-alive period is the default of quic-go's HTTP/3 client.
  const common = {
    address,
    name,
    url: `https://${name}/`,
    connections: 8,
    streams: 1,
    curves,
    keepAliveMs: 10_000,
    timeoutMs: 10_000,
  };
  const loads = {
    short: startLoad({ ...common, pauseMs: 200 }),
    // These clients are silent for long, so they miss the GOAWAY if their flow has moved.
    idle: startLoad({ ...common, pauseMs: 17_000, keepAliveMs: 0 }),
    long: startLoad({ ...common, url: `https://${name}/?delay=20s`, timeoutMs: 45_000 }),
  };
  await untilReplaced(inject('cluster').namespace, 'app.kubernetes.io/component=proxy', async () => {
    await kubectl('rollout', 'restart', 'deployment/easegress-proxy');
    await kubectl('rollout', 'status', 'deployment/easegress-proxy', '--timeout=240s');
  });
  const [short, idle, long] = await Promise.all([loads.short.stop(), loads.idle.stop(), loads.long.stop()]);
  console.log(`a rollout under HTTP/3: ${JSON.stringify({ short, idle, long })}`);
  expect([short.ok > 100, idle.ok > 0, long.ok > 0]).toEqual([true, true, true]);
  const errors = [short, idle, long].flatMap(({ failed }) => Object.keys(failed));
  expect(errors.filter((error) => /timeout|deadline/i.test(error))).toEqual([]);
  expect(long.failed).toEqual({});
});
