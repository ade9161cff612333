import { describe, expect, it } from 'vitest';
import { isLinux } from '#test/support/platform.ts';
import type { Exchange } from '#proxy/protocols/exchange/exchange.ts';
import { connectionLimits } from '#proxy/protocols/http/limits.ts';
import { answer, startHttp1, type Http1Harness } from '#test/support/harness/http1-harness.ts';
import { listenerContent } from '#test/support/fixtures/listener-content.ts';
import { settleSockets } from '#test/support/until.ts';
import { openListener } from './listener.ts';

const get = 'GET / HTTP/1.1\r\nHost: a.test\r\n\r\n';

/** Waits until the port refuses connections. */
async function untilRefused(harness: Http1Harness): Promise<void> {
  for (;;) {
    const client = harness.client();
    await client.until(() => client.closed || client.socket.readyState === 'open');
    if (client.error === 'ECONNREFUSED') return;
    client.reset();
    await settleSockets();
  }
}

describe('a listener', () => {
  it('rejects with the system error when its port is in use', async () => {
    await using harness = await startHttp1();
    const second = openListener({
      content: listenerContent({ port: harness.listener.port }),
      handler: () => {},
      limits: connectionLimits,
      reusePort: false,
      connections: new Int32Array(new SharedArrayBuffer(4)),
    });
    await expect(second).rejects.toMatchObject({ code: 'EADDRINUSE', port: harness.listener.port });
  });

  it.runIf(isLinux)('shares a port with another listener when both allow it', async () => {
    const connections = new Int32Array(new SharedArrayBuffer(4));
    const options = { handler: () => {}, limits: connectionLimits, reusePort: true, connections };
    const first = await openListener({ ...options, content: listenerContent() });
    const second = await openListener({ ...options, content: listenerContent({ port: first.port }) });
    expect(second.port).toBe(first.port);
    await first.close();
    await second.close();
  });

  it('accepts connections up to its limit, and makes the others wait until one closes', async () => {
    await using harness = await startHttp1({ content: { maxConnections: 2 } });
    const clients = [harness.client(), harness.client(), harness.client()];
    for (const client of clients) client.send(get);
    await harness.until(() => harness.outcomes.length === 2);
    await settleSockets();
    expect(harness.requests).toHaveLength(2);
    expect(harness.listener.counters).toMatchObject({ open: 3, waiting: 1, turnedAway: 0 });
    expect(harness.connections[0]).toBe(2);
    clients.find((client) => client.received !== '')?.reset();
    await harness.until(() => harness.outcomes.length === 3);
    expect(harness.listener.counters).toMatchObject({ open: 2, waiting: 0 });
    expect(harness.connections[0]).toBe(2);
  });

  it('closes connections that have no room to wait', async () => {
    await using harness = await startHttp1({ content: { maxConnections: 1 }, limits: { maxWaiting: 1 } });
    const first = harness.client().send(get);
    await first.untilReceived('200 OK');
    harness.client().send(get);
    while (harness.listener.counters.waiting === 0) await settleSockets();
    const third = harness.client();
    await third.untilEnd();
    expect(third.received).toBe('');
    expect(harness.listener.counters).toMatchObject({ accepted: 3, open: 2, waiting: 1, turnedAway: 1 });
  });

  it('shares its limit with other threads, and uses the slots that they free', async () => {
    await using harness = await startHttp1({ content: { maxConnections: 1 } });
    harness.connections[0] = 1;
    const client = harness.client().send(get);
    await settleSockets();
    expect(harness.requests).toEqual([]);
    harness.connections[0] = 0;
    await client.untilReceived('200 OK');
  });

  it('changes its settings while connections stay open', async () => {
    await using harness = await startHttp1({ content: { maxConnections: 1 } });
    const first = harness.client().send(get);
    await first.untilReceived('200 OK');
    const second = harness.client().send(get);
    await settleSockets();
    harness.listener.update(listenerContent({ maxConnections: 2, keepAlive: false }));
    expect(await second.untilEnd()).toContain('Connection: close');
    first.send(get);
    expect((await first.untilEnd()).match(/Connection: close/g)).toHaveLength(1);
  });

  it('retire: answers 404 and closes, lets requests in flight finish, then accepts nothing', async () => {
    await using harness = await startHttp1({ handler: () => {} });
    const busy = harness.client().send(get);
    await harness.until(() => harness.exchanges.length === 1);
    const retired = harness.listener.retire(1000);
    const late = harness.client().send(get);
    expect(await late.untilEnd()).toMatch(/^HTTP\/1\.1 404 Not Found\r\n[^]*Connection: close\r\n\r\n$/);
    await retired;
    await untilRefused(harness);
    answer(harness.exchanges[0] as Exchange, 'done');
    expect(await busy.untilEnd()).toMatch(/Connection: close\r\n\r\ndone$/);
  });

  it('drain: accepts during the grace period, then closes connections after their responses', async () => {
    await using harness = await startHttp1({ handler: () => {} });
    const busy = harness.client().send(get);
    await harness.until(() => harness.exchanges.length === 1);
    const drained = harness.listener.drain(1000, 20_000);
    const late = harness.client().send(get);
    await harness.until(() => harness.exchanges.length === 2);
    for (const exchange of harness.exchanges) answer(exchange, 'done');
    await late.untilReceived('done');
    await busy.untilReceived('done');
    expect(late.received).not.toContain('Connection: close');
    await untilRefused(harness);
    busy.send(get);
    await harness.until(() => harness.exchanges.length === 3);
    answer(harness.exchanges[2] as Exchange, 'last');
    await busy.untilReceived('last');
    expect(busy.received).toMatch(/Connection: close\r\n\r\nlast$/);
    busy.end();
    // The other connection is idle, and is closed although it sends nothing.
    await late.until(() => late.ended);
    late.end();
    expect(await drained).toEqual({ connections: 0, requests: 0, tunnels: 0 });
    expect(harness.listener.counters.open).toBe(0);
    expect(harness.connections[0]).toBe(0);
  });

  it('drain: resets the remaining connections at the deadline', async () => {
    await using harness = await startHttp1({ handler: () => {} });
    const stuck = harness.client().send(get);
    await harness.until(() => harness.exchanges.length === 1);
    const cut = await harness.listener.drain(0, 100);
    expect(cut).toEqual({ connections: 1, requests: 1, tunnels: 0 });
    await stuck.untilEnd();
    expect(stuck.error).toBe('ECONNRESET');
    expect(harness.outcomes).toMatchObject([{ error: { code: 'ShuttingDown' } }]);
  });

  it('releases the slot however a connection ends', async () => {
    await using harness = await startHttp1();
    const ends = [
      harness.client().send(get),
      harness.client().send('GET / HT').end(),
      harness.client().send('\x16\x03\x01'),
      harness.client().send('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\nno frame, but as long as one'),
      harness.client().send('INVALID CONNECTION PREFACE\r\n\r\n'),
      harness.client().send('garbage\r\n\r\n'),
    ];
    for (const client of ends.slice(1)) {
      await client.untilEnd();
      client.end();
    }
    await ends[0]?.untilReceived('200 OK');
    ends[0]?.reset();
    while (harness.listener.counters.open > 0) await settleSockets();
    expect(harness.connections[0]).toBe(0);
  });
});
