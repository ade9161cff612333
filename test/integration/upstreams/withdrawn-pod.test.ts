import { describe, expect, it } from 'vitest';
import { get } from '#test/support/clients/answers.ts';
import { hostRule, ingress } from '#test/support/fixtures/ingress-manifests.ts';
import { manifest } from '#test/support/fixtures/manifests.ts';
import { reservePort } from '#test/support/ports.ts';
import { RawClient } from '#test/support/clients/raw-client.ts';
import { answer, startRawOrigin } from '#test/support/servers/raw-origin.ts';
import { startWorld, type World } from '#test/support/gateway/world.ts';

// A node dies: its Pods stop responding, and some time later their addresses are marked as not ready.

type Fields = Readonly<Record<string, unknown>>;

function web(pods: readonly (readonly [port: number, ready: boolean])[]): string {
  const slices = pods.map(([port, ready], index): Fields => ({
    apiVersion: 'discovery.k8s.io/v1',
    kind: 'EndpointSlice',
    metadata: { name: `web-${index}`, labels: { 'kubernetes.io/service-name': 'web' } },
    addressType: 'IPv4',
    endpoints: [{ addresses: ['127.0.0.1'], conditions: { ready, serving: ready, terminating: false } }],
    ports: [{ name: 'http', port }],
  }));
  const service = { apiVersion: 'v1', kind: 'Service', metadata: { name: 'web' }, spec: { ports: [named] } };
  return manifest(ingress('web', { rules: [hostRule('a.test', { '/': 'web' })] }), service, ...slices);
}

const named = { name: 'http', port: 80 };

async function start(pod: number): Promise<{ readonly world: World; readonly port: number }> {
  const port = await reservePort();
  const world = await startWorld({
    manifests: { 'web.yaml': web([[pod, true]]) },
    operatorFlags: { 'ingress-ports': `${port},${await reservePort()}` },
    flags: { 'withdrawn-idle': '300ms' },
  });
  return { world, port };
}

describe('a Pod that stops responding', () => {
  it('is abandoned --withdrawn-idle after it becomes not ready: a GET is served by another Pod, and a POST gets 504', async () => {
    await using silent = await startRawOrigin((connection) => connection.onRequest(() => {}));
    await using other = await startRawOrigin((connection) => connection.onRequest(() => connection.send(answer('b'))));
    const { world, port } = await start(silent.port);
    await using _ = world;
    await using reads = new RawClient(port).send(get('/', 'a.test'));
    await using writes = new RawClient(port).send('POST / HTTP/1.1\r\nHost: a.test\r\nContent-Length: 1\r\n\r\nx');
    await silent.waitForRequests(2);
    await world.write(
      'web.yaml',
      web([
        [silent.port, false],
        [other.port, true],
      ]),
    );
    await reads.untilReceived('\r\n\r\nb');
    await writes.untilReceived('\r\n\r\n');
    expect([reads.received.slice(0, 12), writes.received.slice(0, 12)]).toEqual(['HTTP/1.1 200', 'HTTP/1.1 504']);
  });
});
