// MQTT over WebSocket. A route leads to the broker as it would to a pipeline, so that the request path knows nothing of MQTT,
// and the route's TLS, IP filter and GlobalFilter apply as usual. This pipeline has one node, which answers the handshake.

import { hash } from 'node:crypto';
import type { Duplex } from 'node:stream';
import { HeaderList } from '#proxy/protocols/exchange/headers.ts';
import type { Peer } from '../broker-types.ts';
import { answerWith } from '#proxy/pipeline/answers.ts';
import { processNow } from '#proxy/pipeline/clock.ts';
import { defaultNamespace } from '#proxy/pipeline/context.ts';
import type { RequestContext } from '#proxy/pipeline/filter.ts';
import { PipelineInstance } from '#proxy/pipeline/instance.ts';
import { WebSocketStream } from './stream.ts';

type Accept = (stream: Duplex, peer: Peer) => void;

/** RFC 6455 1.3. */
const handshakeGuid = '258EAFA5-E914-47DA-95CA-C5AB0DC85B11';
/** The second subprotocol is for MQTT 3.1. */
const subprotocols = new Set(['mqtt', 'mqttv3.1']);

export function webSocketEndpoint(name: string, title: string, accept: Accept): PipelineInstance {
  const filter = { handle: (ctx: RequestContext) => shakeHands(ctx, accept) };
  const nodes = [{ name: 'mqtt', namespace: defaultNamespace, filter, jumps: null }];
  return new PipelineInstance({ name, title, nodes, filters: [], data: {}, now: processNow });
}

function shakeHands(ctx: RequestContext, accept: Accept): '' {
  const { request } = ctx;
  const tunnel = request?.tunnel ?? null;
  const headers = new HeaderList();
  headers.set('Upgrade', 'websocket');
  const sent = (name: string): string => request?.headers.getAll(name).join(',') ?? '';
  if (request?.method !== 'GET' || tunnel === null || sent('upgrade').toLowerCase() !== 'websocket') {
    return refuse(ctx, 426, 'This path serves MQTT over WebSocket, with HTTP/1.1.', headers);
  }
  if (sent('sec-websocket-version') !== '13') {
    headers.set('Sec-WebSocket-Version', '13');
    return refuse(ctx, 426, 'Use version 13 of WebSocket.', headers);
  }
  const key = sent('sec-websocket-key');
  if (!/^[\d+/a-z]{22}==$/i.test(key)) return refuse(ctx, 400, 'Sec-WebSocket-Key is missing or invalid.');
  const offered = sent('sec-websocket-protocol').split(',');
  const subprotocol = offered.map((each) => each.trim()).find((each) => subprotocols.has(each));
  if (subprotocol === undefined) return refuse(ctx, 400, 'Offer the WebSocket subprotocol `mqtt`.');
  headers.set('Connection', 'Upgrade');
  headers.set('Sec-WebSocket-Accept', hash('sha1', key + handshakeGuid, 'base64'));
  headers.set('Sec-WebSocket-Protocol', subprotocol);
  // A client certificate of the HTTP port is not passed on, because the CA of the MQTTProxy has not issued it.
  const peer: Peer = { address: ctx.realIp, port: ctx.peer.port, transport: request.scheme === 'https' ? 'wss' : 'ws' };
  const stream: WebSocketStream = new WebSocketStream(tunnel, () => accept(stream, peer));
  ctx.response = { status: 101, reason: '', headers, body: stream.response };
  return '';
}

function refuse(ctx: RequestContext, status: number, text: string, headers = new HeaderList()): '' {
  headers.set('Content-Type', 'text/plain');
  answerWith(ctx, status, `${text}\n`, headers);
  return '';
}
