// Clients that hold one connection or stream open, and tell whether it still works, or else how it has ended. The servers
// must echo what they get.

import { once } from 'node:events';
import { request, type RequestOptions } from 'node:http';
import { connect as connectHttp2 } from 'node:http2';
import type { Socket } from 'node:net';
import { connectAsync, type IClientOptions } from 'mqtt';
import { WebSocket } from 'ws';

export class LastingClient implements Disposable {
  /** How the connection has ended, in the terms of its protocol. Null while it is open. */
  ending: string | null = null;
  private readonly roundTrip: () => Promise<unknown>;
  private readonly close: () => void;
  private readonly ended = Promise.withResolvers<void>();

  constructor(roundTrip: () => Promise<unknown>, close: () => void) {
    this.roundTrip = roundTrip;
    this.close = close;
  }

  /** Resolves to `open` after a round trip, or to the ending. */
  async state(): Promise<string> {
    if (this.ending === null)
      await Promise.race([this.roundTrip().catch(() => this.ended.promise), this.ended.promise]);
    return this.ending ?? 'open';
  }

  readonly onEnd = (ending: string): void => {
    this.ending ??= ending;
    this.ended.resolve();
  };

  [Symbol.dispose](): void {
    this.close();
  }
}

export async function lastingMqtt(url: string, options: IClientOptions): Promise<LastingClient> {
  const mqtt = await connectAsync(url, { protocolVersion: 5, reconnectPeriod: 0, ...options });
  const client = new LastingClient(
    () => mqtt.unsubscribeAsync('round-trip'),
    () => mqtt.end(true),
  );
  mqtt.on('disconnect', ({ reasonCode }) => client.onEnd(`DISCONNECT 0x${reasonCode?.toString(16)}`));
  mqtt.on('error', () => {}).on('close', () => client.onEnd('closed'));
  return client;
}

export function lastingSocket(socket: Socket): LastingClient {
  const client = new LastingClient(
    () => (socket.write('ping'), once(socket, 'data')),
    () => socket.destroy(),
  );
  socket.on('error', () => client.onEnd('reset')).on('end', () => client.onEnd('closed'));
  socket.resume();
  return client;
}

export async function lastingWebSocket(socket: Socket, path: string): Promise<LastingClient> {
  const peer = new WebSocket(`ws://service${path}`, { createConnection: () => socket });
  await once(peer, 'open');
  const client = new LastingClient(
    () => (peer.send('ping'), once(peer, 'message')),
    () => peer.terminate(),
  );
  peer.on('error', () => {}).on('close', (code) => client.onEnd(`Close ${code}`));
  return client;
}

/** The server must keep sending events. */
export async function lastingEvents(socket: Socket, path: string): Promise<LastingClient> {
  const options: RequestOptions = { path, host: 'service', createConnection: () => socket };
  const [response] = await once(
    request(options)
      .on('error', () => {})
      .end(),
    'response',
  );
  const client = new LastingClient(
    () => once(response, 'data'),
    () => socket.destroy(),
  );
  response.on('error', () => client.onEnd('aborted')).on('end', () => client.onEnd(`complete ${response.statusCode}`));
  response.resume();
  return client;
}

/** A call that streams in both directions. With `awaitsEcho` false, the server need not have begun its response. */
export function lastingGrpc(socket: Socket, path: string, awaitsEcho = true): LastingClient {
  const session = connectHttp2('http://service', { createConnection: () => socket }).on('error', () => {});
  const headers = { ':method': 'POST', ':path': path, 'content-type': 'application/grpc', te: 'trailers' };
  const stream = session.request(headers);
  const client = new LastingClient(
    () => (awaitsEcho ? (stream.write(Buffer.alloc(5)), once(stream, 'data')) : Promise.resolve()),
    () => session.destroy(),
  );
  const onFields = ({ 'grpc-status': status }: Record<string, unknown>): void => {
    if (typeof status === 'string') client.onEnd(`grpc-status ${status}`);
  };
  stream.on('response', onFields).on('trailers', onFields);
  stream.on('error', () => {}).on('close', () => client.onEnd('reset'));
  stream.resume();
  return client;
}
