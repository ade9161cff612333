import { describe, expect, it } from 'vitest';
import type { ProxyError } from '#proxy/protocols/exchange/error.ts';
import type { Body, BodySink, Exchange } from '#proxy/protocols/exchange/exchange.ts';
import { HeaderList } from '#proxy/protocols/exchange/headers.ts';
import { startHttp1, type Http1Harness, type Http1Options } from '#test/support/harness/http1-harness.ts';
import type { RawClient } from '#test/support/clients/raw-client.ts';
import type { TunnelEnd } from '#proxy/protocols/http/server-context.ts';
import { closeFrame } from './tunnel.ts';

// What the client of a tunnel receives when the gateway ends the tunnel. The origin's side is a body that the test
// pushes.

const ask = (protocol: string): string =>
  `GET / HTTP/1.1\r\nHost: a.test\r\nConnection: Upgrade\r\nUpgrade: ${protocol}\r\n\r\n`;
const close = closeFrame.toString('latin1');
/** A text frame. */
const text = (payload: string): string => `\x81${String.fromCharCode(payload.length)}${payload}`;

class Pushed implements Body {
  readonly length = -1;
  sink: BodySink | null = null;
  cancelled: ProxyError | null | undefined;
  recycled = 0;
  start(sink: BodySink): void {
    this.sink = sink;
  }
  pause(): void {}
  resume(): void {}
  cancel(cause: ProxyError | null): void {
    this.cancelled = cause;
  }
  recycle(data: Buffer): void {
    this.recycled += data.length;
  }
  push(bytes: string): void {
    this.sink?.chunk(Buffer.from(bytes, 'latin1'));
  }
}

interface Tunnel extends AsyncDisposable {
  readonly harness: Http1Harness;
  readonly client: RawClient;
  readonly down: Pushed;
  readonly exchange: Exchange;
  /** What the client sent through the tunnel. */
  readonly up: { text: string; ended: boolean; error: ProxyError | null };
  readonly reasons: TunnelEnd[];
  /** The bytes that the client received through the tunnel. */
  readonly got: () => string;
}

async function openTunnel(
  protocol: string,
  fields: readonly (readonly [string, string])[] = [],
  options: Pick<Http1Options, 'limits'> = {},
): Promise<Tunnel> {
  const down = new Pushed();
  const up: Tunnel['up'] = { text: '', ended: false, error: null };
  const reasons: TunnelEnd[] = [];
  const harness = await startHttp1({
    ...options,
    listener: { onTunnelEnded: (reason) => reasons.push(reason) },
    handler(exchange) {
      exchange.respond(
        {
          status: 101,
          reason: '',
          headers: HeaderList.of(...fields),
        },
        down,
      );
      exchange.tunnel?.start({
        chunk: (data) => (up.text += data.toString('latin1')),
        end: () => (up.ended = true),
        error: (cause) => (up.error = cause),
      });
    },
  });
  const client = harness.client().send(ask(protocol));
  await client.untilReceived('\r\n\r\n');
  const exchange = harness.exchanges[0];
  if (exchange === undefined) throw new Error('no exchange');
  const got = (): string => client.received.slice(client.received.indexOf('\r\n\r\n') + 4);
  return {
    harness,
    client,
    down,
    exchange,
    up,
    reasons,
    got,
    [Symbol.asyncDispose]: () => harness[Symbol.asyncDispose](),
  };
}

describe('a WebSocket that has to end', () => {
  it.each(['', 'permessage-deflate', 'permessage-deflate; server_max_window_bits=10, permessage-deflate'])(
    'gets a Close frame with the extension "%s", and the client\'s reply is forwarded',
    async (extension) => {
      const fields = extension === '' ? [] : ([['Sec-WebSocket-Extensions', extension]] as const);
      await using tunnel = await openTunnel('WebSocket', fields);
      const { client, down, exchange, up, reasons, got, harness } = tunnel;
      down.push(text('hello'));
      await client.untilReceived('hello');
      exchange.endTunnel?.();
      await client.untilReceived(close);
      // The origin does not know about the close yet.
      down.push(text('late'));
      client.send('answer');
      while (up.text !== 'answer') await new Promise((resolve) => setImmediate(resolve));
      down.sink?.end(null);
      await client.untilEnd();
      expect(got()).toBe(text('hello') + close);
      expect(down.recycled).toBe((text('hello') + text('late')).length);
      client.end();
      await harness.until(() => harness.outcomes.length === 1);
      expect(harness.outcomes[0]).toMatchObject({ status: 101, error: null });
      expect(reasons).toEqual(['route']);
    },
  );

  it('gets the Close frame after the current frame', async () => {
    await using tunnel = await openTunnel('websocket');
    const { client, down, exchange, got } = tunnel;
    const whole = text('0123456789');
    down.push(whole.slice(0, 7));
    exchange.endTunnel?.();
    expect(client.received).not.toContain(close);
    down.push(`${whole.slice(7)}${text('not for the client')}`);
    await client.untilReceived(close);
    expect(got()).toBe(whole + close);
  });

  it("gets no second Close frame after the origin's", async () => {
    await using tunnel = await openTunnel('websocket');
    const { client, down, exchange, got } = tunnel;
    const bye = '\x88\x02\x03\xe8';
    down.push(bye.slice(0, 1));
    exchange.endTunnel?.();
    await client.until(() => client.closed);
    expect(got()).not.toContain(close);
    expect(client.error).toBe('ECONNRESET');
  });

  it('is ended without a Close frame if an extension is unknown', async () => {
    await using tunnel = await openTunnel('websocket', [['Sec-WebSocket-Extensions', 'permessage-deflate, x-mux']]);
    const { client, exchange, got, up } = tunnel;
    exchange.endTunnel?.();
    await client.untilEnd();
    expect([got(), client.error]).toEqual(['', '']);
    client.send('still').end();
    while (!up.ended) await new Promise((resolve) => setImmediate(resolve));
    expect(up.text).toBe('still');
  });

  it('is cut off if it does not close in time', async () => {
    await using tunnel = await openTunnel('websocket', [], { limits: { tunnelCloseTimeout: 50 } });
    const { client, exchange, up, harness, reasons } = tunnel;
    exchange.endTunnel?.();
    await client.until(() => client.closed);
    await harness.until(() => harness.outcomes.length === 1);
    expect(up.error?.code).toBe('ShuttingDown');
    expect(reasons).toEqual(['route']);
  });
});

describe('another protocol that has to end', () => {
  it('is reset, because a clean end could make partial data look complete', async () => {
    await using tunnel = await openTunnel('other');
    const { client, down, exchange } = tunnel;
    down.push('half of');
    await client.untilReceived('half of');
    exchange.endTunnel?.();
    await client.until(() => client.closed);
    expect(client.error).toBe('ECONNRESET');
    expect(down.cancelled?.code).toBe('ShuttingDown');
  });
});

describe('an idle tunnel', () => {
  it.each(['websocket', 'other'])('is ended after its timeout: %s', async (protocol) => {
    await using tunnel = await openTunnel(protocol, [], { limits: { tunnelTimeout: 400, tunnelCloseTimeout: 100 } });
    const { client, reasons, got } = tunnel;
    await client.until(() => client.closed);
    expect(got()).toBe(protocol === 'websocket' ? close : '');
    expect(reasons).toEqual(['idle']);
  });

  it('stays open while the other direction has traffic', async () => {
    await using tunnel = await openTunnel('other', [], { limits: { tunnelTimeout: 400 } });
    const { client, up, reasons, harness } = tunnel;
    const pings = setInterval(() => client.send('.'), 50);
    while (up.text.length < 60) await new Promise((resolve) => setImmediate(resolve));
    clearInterval(pings);
    expect([client.closed, reasons]).toEqual([false, []]);
    await harness.until(() => harness.outcomes.length === 1);
    expect(reasons).toEqual(['idle']);
  });
});
