// Nacos's naming API over gRPC, which clients have used since version 2. A client makes unary calls and keeps one
// stream open on the same connection. Changes to the services that it subscribes to are pushed on that stream.

import { randomUUID } from 'node:crypto';
import { performServerHandshake, type ServerHttp2Stream, type IncomingHttpHeaders } from 'node:http2';
import type { Socket } from 'node:net';
import { z } from 'zod';
import { encodeFrame, FrameReader, type Payload } from '#proxy/common/primitives/nacos-payload.ts';
import { guarded } from '#proxy/protocols/http/socket-events.ts';
import { notKnownYet } from './answer.ts';
import { registryBounds } from './bounds.ts';
import type { Catalog } from './catalog.ts';
import { serviceInfo, servicePage, type ServiceQuery } from './nacos.ts';

const limits = {
  messageBytes: 1024 * 1024,
  streams: 256,
  unsentBytes: 8 * 1024 * 1024,
} as const;
const grpcStatus = { ok: '0', invalidArgument: '3', unimplemented: '12' } as const;
const grpcHead = { ':status': 200, 'content-type': 'application/grpc' } as const;

const name = z.string().max(1024).nullish();
const instance = z.object({ enabled: z.boolean().nullish() });
const requestBody = z.object({
  requestId: name,
  type: name,
  serviceName: name,
  groupName: name,
  clusters: name,
  cluster: name,
  instance: instance.nullish(),
  instances: z.array(instance).nullish(),
  subscribe: z.boolean().nullish(),
  pageNo: z.number().nullish(),
  pageSize: z.number().nullish(),
});
type RequestBody = z.infer<typeof requestBody>;

interface Reply {
  readonly type: string;
  readonly body?: object;
}

interface Subscription extends ServiceQuery {
  /** What was last pushed: 0 if the service is not listed, and null before the first push. */
  port: number | null;
}

/** Serves the socket until it closes. */
export function serveNacosGrpc(socket: Socket, catalog: Catalog, onRequest: () => void): void {
  const session = performServerHandshake(socket, { settings: { maxConcurrentStreams: limits.streams } });
  // The socket was accepted paused, and the session does not start reading by itself.
  socket.read(0);
  const client = new Client(catalog);
  const listening = catalog.onChange(() => client.push());
  // The client connects again, and repeats its subscriptions.
  session.on('error', () => {}).once('close', () => listening[Symbol.dispose]());
  session.on(
    'stream',
    guarded(socket, (stream: ServerHttp2Stream, { ':path': path }: IncomingHttpHeaders) => {
      stream.on('error', () => {});
      if (path === '/BiRequestStream/requestBiStream') client.takePushStream(stream);
      else if (path === '/Request/request') {
        onRequest();
        answerCall(stream, client);
      } else refuse(stream, grpcStatus.unimplemented, 'the sidecar only emulates the naming API of Nacos');
    }),
  );
}

function answerCall(stream: ServerHttp2Stream, client: Client): void {
  const reader = new FrameReader(limits.messageBytes);
  stream.on('data', (chunk: Buffer) => {
    if (stream.headersSent) return;
    try {
      const [payload] = reader.push(chunk);
      if (payload === undefined) return;
      const frame = encodeFrame(client.answer(payload));
      begin(stream);
      stream.end(frame);
    } catch {
      refuse(stream, grpcStatus.invalidArgument, 'the message is not a valid request of Nacos');
    }
  });
  stream.once('end', () => refuse(stream, grpcStatus.invalidArgument, 'the call has no complete message'));
}

function begin(stream: ServerHttp2Stream): void {
  stream.respond(grpcHead, { waitForTrailers: true });
  stream.once('wantTrailers', () => stream.sendTrailers({ 'grpc-status': grpcStatus.ok }));
}

function refuse(stream: ServerHttp2Stream, status: string, message: string): void {
  if (stream.headersSent || stream.destroyed || stream.closed) return;
  stream.respond({ ...grpcHead, 'grpc-status': status, 'grpc-message': message }, { endStream: true });
}

class Client {
  private readonly catalog: Catalog;
  private readonly subscriptions = new Map<string, Subscription>();
  private pushStream: ServerHttp2Stream | null = null;
  private pushes = 0;

  constructor(catalog: Catalog) {
    this.catalog = catalog;
  }

  /** The client only sends its setup and acknowledgements on this stream, which need no response. */
  takePushStream(stream: ServerHttp2Stream): void {
    if (stream.destroyed || stream.closed) return;
    this.pushStream = stream;
    begin(stream);
    stream.once('end', () => stream.end()).resume();
    this.push();
  }

  answer(payload: Payload): Payload {
    const request = requestBody.parse(payload.body);
    const { type, body } = this.reply(payload.type, request);
    return { type, body: { resultCode: 200, errorCode: 0, requestId: request.requestId, ...body } };
  }

  push(subscriptions: Iterable<Subscription> = this.subscriptions.values()): void {
    const { pushStream: stream, catalog } = this;
    if (stream?.writable !== true) return;
    if (stream.writableLength > limits.unsentBytes) return stream.session?.destroy();
    for (const subscription of subscriptions) {
      const info = serviceInfo(catalog, subscription);
      const port = catalog.find(info.name)?.port ?? 0;
      if (port === subscription.port) continue;
      subscription.port = port;
      const body = { requestId: String(++this.pushes), serviceInfo: info };
      stream.write(encodeFrame({ type: 'NotifySubscriberRequest', body }));
    }
  }

  private reply(type: string, request: RequestBody): Reply {
    switch (type) {
      case 'ServerCheckRequest':
        return { type: 'ServerCheckResponse', body: { connectionId: randomUUID(), supportAbilityNegotiation: false } };
      case 'HealthCheckRequest':
        return { type: 'HealthCheckResponse' };
      case 'InstanceRequest':
      case 'PersistentInstanceRequest':
        this.register(request);
        return { type: 'InstanceResponse', body: { type: request.type } };
      case 'BatchInstanceRequest':
        this.register(request);
        return { type: 'BatchInstanceResponse', body: { type: request.type } };
      case 'ServiceListRequest':
      case 'ServiceQueryRequest':
      case 'SubscribeServiceRequest':
        return this.catalog.isKnown ? this.lookUp(type, request) : failure(500, notKnownYet);
      default:
        return failure(501, `The sidecar only emulates the service discovery of Nacos, not ${type.slice(0, 100)}.`);
    }
  }

  /** A batch replaces all instances of the client. */
  private register(request: RequestBody): void {
    const { registration } = this.catalog;
    if (!registration.isOwn(request.serviceName?.split('@@').at(-1) ?? '')) return;
    const instances = request.instances ?? [request.instance];
    if (/^deregister/i.test(request.type ?? '') || instances.length === 0) registration.set('deregistered');
    else registration.set(instances.every((one) => one?.enabled === false) ? 'status' : null);
  }

  private lookUp(type: string, request: RequestBody): Reply {
    const { catalog, subscriptions } = this;
    if (type === 'ServiceListRequest') {
      const { count, names } = servicePage(catalog, request.pageNo ?? 1, request.pageSize ?? 0);
      return { type: 'ServiceListResponse', body: { count, serviceNames: names } };
    }
    const { serviceName, groupName, clusters, cluster } = request;
    const query = { serviceName: serviceName ?? '', groupName, clusters: clusters ?? cluster };
    const info = serviceInfo(catalog, query);
    if (type === 'ServiceQueryRequest') return { type: 'QueryServiceResponse', body: { serviceInfo: info } };

    const key = JSON.stringify([info.groupName, info.name, query.clusters ?? '']);
    subscriptions.delete(key);
    if (request.subscribe === true) {
      if (subscriptions.size >= registryBounds.subscriptions) {
        return failure(429, `A connection may have ${registryBounds.subscriptions} subscriptions.`);
      }
      const subscription = { ...query, port: null };
      subscriptions.set(key, subscription);
      // A client that repeats a subscription after a reconnect discards the response, and relies on this push.
      this.push([subscription]);
    }
    return { type: 'SubscribeServiceResponse', body: { serviceInfo: info } };
  }
}

function failure(errorCode: number, message: string): Reply {
  return { type: 'ErrorResponse', body: { resultCode: 500, errorCode, message } };
}
