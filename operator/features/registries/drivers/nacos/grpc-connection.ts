// One gRPC connection to Nacos. The client sends requests as unary calls. The server sends its requests over one
// stream, which also registers the connection, and repeats each until it gets a response.

import { type ClientHttp2Session, type ClientHttp2Stream, connect, constants } from 'node:http2';
import { mappingOf } from '#proxy/common/primitives/mapping.ts';
import { encodeFrame, FrameReader, type Payload } from '#proxy/common/primitives/nacos-payload.ts';
import { RegistryError } from '#operator/features/registries/discovery/registry-error.ts';
import { type Transport, maxResponseBytes } from '#operator/features/registries/discovery/transport.ts';
import { type Fields, scalarText } from '#operator/features/registries/discovery/metadata.ts';
import { TaskQueue } from '#proxy/common/primitives/task-queue.ts';
import { httpApi, illegalName } from './http-api.ts';

const portOffset = 1000;
const maxCalls = 32;
const codes = { illegal: 400, denied: 403, unregistered: 301 } as const;

/** Nacos has refused one request. The connection still works. */
export class RefusedError extends RegistryError {}

export class GrpcConnection {
  /** Resolves when the server asks its clients to reconnect, and rejects when the connection fails. */
  readonly ended: Promise<void>;
  onPush: (serviceInfo: Fields) => void = () => {};
  private readonly transport: Transport;
  private readonly session: ClientHttp2Session;
  private readonly end = Promise.withResolvers<void>();
  private readonly calls = new TaskQueue(maxCalls, Infinity);
  private requestId = 0;

  static async open(transport: Transport): Promise<GrpcConnection> {
    const port = transport.spec.nacos.grpcPort ?? transport.endpoint.port + portOffset;
    const socket = await transport.connect({ port, alpn: 'h2' });
    const origin = `${transport.endpoint.secure ? 'https' : 'http'}://${transport.authority.replace(/\d+$/, String(port))}`;
    const connection = new GrpcConnection(transport, connect(origin, { createConnection: () => socket }));
    try {
      await connection.register();
      return connection;
    } catch (error) {
      connection.close();
      throw error;
    }
  }

  private constructor(transport: Transport, session: ClientHttp2Session) {
    this.transport = transport;
    this.session = session;
    this.ended = this.end.promise;
    // While the connection is being opened, its failure also fails the call that is in flight.
    this.ended.catch(() => {});
    session.on('error', (error) => this.end.reject(transport.failure(error)));
  }

  /** Returns the body of a successful response. */
  call(type: string, body: Fields = {}): Promise<Fields> {
    return this.calls.run(async () => {
      const answer = await httpApi(this.transport).authorized(
        (accessToken) => this.unary({ type, body, headers: accessToken === undefined ? {} : { accessToken } }),
        ({ errorCode }) => errorCode === codes.denied,
      );
      return successful(answer);
    });
  }

  close(): void {
    this.session.destroy();
  }

  private async register(): Promise<void> {
    successful(await this.unary({ type: 'ServerCheckRequest', body: {} }));
    const stream = this.stream('/BiRequestStream/requestBiStream', this.end.reject, (payload) => {
      this.answer(stream, payload);
    });
    stream.on('end', () => this.end.reject(this.closed()));
    const labels = { source: 'sdk', module: 'naming', AppName: 'easegress' };
    // Nacos pushes over gRPC only to clients whose version it recognizes.
    const body = { clientVersion: 'Nacos-Java-Client:v2.0.0', tenant: this.transport.spec.nacos.namespace, labels };
    stream.write(encodeFrame({ type: 'ConnectionSetupRequest', body }));

    // Servers before 2.3 do not confirm the setup, but all refuse calls until it is done.
    const deadline = this.transport.clock.now() + this.transport.timeoutMs;
    for (let ms = 10; ; ms *= 2) {
      const answer = await this.unary({ type: 'HealthCheckRequest', body: {} });
      if (answer['errorCode'] !== codes.unregistered || this.transport.clock.now() + ms > deadline) {
        successful(answer);
        return;
      }
      await this.transport.pause(ms);
    }
  }

  private answer(stream: ClientHttp2Stream, { type, body }: Payload): void {
    const { requestId, serviceInfo } = mappingOf(body);
    if (type === 'NotifySubscriberRequest') this.onPush(mappingOf(serviceInfo));
    if (!/^(?:NotifySubscriber|ClientDetection|ConnectReset)Request$/.test(type)) return;
    if (stream.writableLength > maxResponseBytes) throw new Error('the server does not read the answers');
    stream.write(encodeFrame({ type: type.replace('Request', 'Response'), body: { requestId, resultCode: 200 } }));
    // The request may name another server. Only those in `endpoints` are used.
    if (type === 'ConnectResetRequest') this.end.resolve();
  }

  private unary(payload: Payload & { readonly body: Fields }): Promise<Fields> {
    const { clock, timeoutMs, authority } = this.transport;
    return new Promise((resolve, reject) => {
      const stream = this.stream('/Request/request', reject, ({ body }) => resolve(mappingOf(body)));
      const cancel = clock.timer(timeoutMs, () => {
        reject(new RegistryError('Unreachable', `${authority} has not answered within ${timeoutMs} ms`));
        stream.close(constants.NGHTTP2_CANCEL);
      });
      stream.on('close', cancel);
      stream.end(encodeFrame({ ...payload, body: { ...payload.body, requestId: String(++this.requestId) } }));
    });
  }

  private stream(path: string, fail: (error: unknown) => void, take: (payload: Payload) => void): ClientHttp2Stream {
    if (this.session.closed || this.session.destroyed) throw this.closed();
    const headers = { ':method': 'POST', ':path': path, 'content-type': 'application/grpc', te: 'trailers' };
    const stream = this.session.request(headers);
    const reader = new FrameReader(maxResponseBytes);
    stream.on('data', (chunk: Buffer) => {
      try {
        for (const payload of reader.push(chunk)) take(payload);
      } catch (error) {
        fail(new RegistryError('BadResponse', 'the gRPC port of Nacos sent an invalid message', { cause: error }));
        stream.close(constants.NGHTTP2_CANCEL);
      }
    });
    stream.on('error', (error) => fail(this.transport.failure(error)));
    return stream.on('close', () => fail(this.closed()));
  }

  private closed(): RegistryError {
    return new RegistryError('Unreachable', `the gRPC connection to ${this.transport.authority} was closed`);
  }
}

function successful(answer: Fields): Fields {
  if (answer['resultCode'] === 200) return answer;
  const code = Number(scalarText(answer['errorCode']));
  if (code === codes.unregistered) throw new RegistryError('Unreachable', 'Nacos has dropped the connection');
  if (code === codes.illegal) throw new RefusedError('BadResponse', illegalName);
  if (code !== codes.denied) throw new RefusedError('BadResponse', `Nacos answered with error ${code}`);
  throw new RefusedError('Unauthorized', 'Nacos answered 403; check `auth` and its permissions');
}
