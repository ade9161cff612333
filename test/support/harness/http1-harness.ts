// A listener whose handler records what it gets, and responds as the test specifies.

import type { ProxyError } from '#proxy/protocols/exchange/error.ts';
import { BufferBody, readWhole } from '#proxy/protocols/exchange/body.ts';
import type { Exchange, ExchangeHandler, Outcome } from '#proxy/protocols/exchange/exchange.ts';
import { HeaderList } from '#proxy/protocols/exchange/headers.ts';
import type { ListenerContent } from '#proxy/common/contract/units/units.ts';
import { connectionLimits, type ConnectionLimits } from '#proxy/protocols/http/limits.ts';
import { http2Limits, type Http2Limits } from '#proxy/protocols/http2/limits.ts';
import { statIndex, turnedAway, type TurnedAway } from '#proxy/listeners/stats.ts';
import { openListener, type Listener } from '#proxy/listeners/listener.ts';
import type { ListenerOptions } from '#proxy/listeners/listener-options.ts';
import { Http2Peer } from '../clients/http2-peer.ts';
import { listenerContent } from '../fixtures/listener-content.ts';
import { RawClient } from '../clients/raw-client.ts';

export interface Http1Harness extends AsyncDisposable {
  readonly listener: Listener;
  /** What reached the handler: `GET /a @a.test X-A=1`. */
  readonly requests: string[];
  /** Whole bodies, as `echo` read them. */
  readonly bodies: string[];
  readonly exchanges: Exchange[];
  readonly outcomes: Outcome[];
  readonly refused: ProxyError[];
  readonly connections: Int32Array;
  /** As the main thread sees them (bench-results.ts). */
  readonly stats: Int32Array;
  /** Why connections were rejected. Each reason is listed once. */
  turnedAway(): TurnedAway[];
  /** Connects from 127.0.0.1 by default. */
  client(localAddress?: string): RawClient;
  /** An HTTP/2 client that has not sent anything yet. */
  http2(localAddress?: string): Http2Peer;
  until(condition: () => boolean): Promise<void>;
}

export interface Http1Options {
  readonly handler?: ExchangeHandler;
  readonly limits?: Partial<ConnectionLimits>;
  readonly http2?: Partial<Http2Limits>;
  readonly content?: Partial<ListenerContent>;
  readonly listener?: Partial<
    Pick<
      ListenerOptions,
      | 'relays'
      | 'trustedPeers'
      | 'addressSlots'
      | 'onHeadDropped'
      | 'onReaderDropped'
      | 'onGreedyEnded'
      | 'onTunnelEnded'
    >
  >;
}

/** The default handler reads the body and sends it back. */
export async function startHttp1(options: Http1Options = {}): Promise<Http1Harness> {
  const requests: string[] = [];
  const bodies: string[] = [];
  const exchanges: Exchange[] = [];
  const outcomes: Outcome[] = [];
  const refused: ProxyError[] = [];
  const clients: RawClient[] = [];
  const peers: Http2Peer[] = [];
  const connections = new Int32Array(new SharedArrayBuffer(4));
  const stats = new Int32Array(statIndex.perThread);
  const handler = options.handler ?? ((exchange) => echo(exchange, bodies));
  let watchers: (() => void)[] = [];
  const changed = (): void => {
    for (const watcher of watchers.splice(0)) watcher();
  };
  const listener = await openListener({
    ...options.listener,
    content: listenerContent(options.content),
    limits: { ...connectionLimits, ...options.limits },
    http2: { ...http2Limits, ...options.http2 },
    reusePort: false,
    connections,
    stats,
    handler(exchange) {
      requests.push(describeRequest(exchange));
      exchanges.push(exchange);
      exchange.onDone = (outcome) => {
        outcomes.push(outcome);
        changed();
      };
      handler(exchange);
      changed();
    },
    onRefused(cause) {
      refused.push(cause);
      changed();
    },
  });
  return {
    listener,
    requests,
    bodies,
    exchanges,
    outcomes,
    refused,
    connections,
    stats,
    turnedAway: () => turnedAway.filter((_, index) => (stats[statIndex.turnedAway + index] ?? 0) > 0),
    client(localAddress) {
      const client = new RawClient(listener.port, localAddress);
      clients.push(client);
      return client;
    },
    http2(localAddress) {
      const client = Http2Peer.client(listener.port, localAddress);
      peers.push(client);
      return client;
    },
    async until(condition) {
      while (!condition()) await new Promise<void>((resolve) => watchers.push(resolve));
    },
    async [Symbol.asyncDispose]() {
      for (const client of clients) await client[Symbol.asyncDispose]();
      for (const peer of peers) await peer[Symbol.asyncDispose]();
      await listener.close();
      watchers = [];
    },
  };
}

export function echo(exchange: Exchange, bodies: string[] = []): void {
  if (exchange.body === null) {
    answer(exchange, '');
    return;
  }
  readWhole(exchange.body, 1024 * 1024, (error, data) => {
    if (error !== null) {
      bodies.push(`error ${error.code}`);
      return;
    }
    bodies.push(data.toString('latin1'));
    answer(exchange, data.toString('latin1'));
  });
}

export function answer(exchange: Exchange, text: string, ...fields: [string, string][]): void {
  const head = { status: 200, reason: '', headers: HeaderList.of(...fields) };
  exchange.respond(head, new BufferBody(Buffer.from(text, 'latin1')));
}

function describeRequest(exchange: Exchange): string {
  const { method, target, authority, headers } = exchange.head;
  const fields = headers.names.map((name, i) => `${name}=${headers.values[i]}`);
  return [`${method} ${target} @${authority}`, ...fields].join(' ');
}
