// A gRPC server and client with all four call types, built on a third-party library. Messages are raw bytes without a
// schema.

import {
  type ChannelCredentials,
  Client,
  type ClientDuplexStream,
  type ClientReadableStream,
  type ClientUnaryCall,
  type ClientWritableStream,
  credentials,
  type handleBidiStreamingCall,
  type handleClientStreamingCall,
  type handleServerStreamingCall,
  type handleUnaryCall,
  Metadata,
  Server,
  ServerCredentials,
  type ServiceDefinition,
  type ServiceError,
  status,
  type UntypedServiceImplementation,
} from '@grpc/grpc-js';
import type { KeyedCertificate } from '#proxy/common/primitives/crypto/certificate.ts';

const bytes = (message: Buffer): Buffer => message;

function method(name: string, requestStream: boolean, responseStream: boolean): ServiceDefinition[string] {
  return {
    path: `/test.Echo/${name}`,
    requestStream,
    responseStream,
    requestSerialize: bytes,
    requestDeserialize: bytes,
    responseSerialize: bytes,
    responseDeserialize: bytes,
  };
}

const service: ServiceDefinition = {
  unary: method('Unary', false, false),
  collect: method('Collect', true, false),
  count: method('Count', false, true),
  chat: method('Chat', true, true),
};

const anySize = {
  'grpc.max_receive_message_length': -1,
  'grpc.max_send_message_length': -1,
  'grpc.enable_retries': 0,
} as const;

/** Fails as the metadata says, else echoes the message, the metadata that begin with `x-`, and its own name. */
const unary: (name: string) => handleUnaryCall<Buffer, Buffer> = (name) => (call, respond) => {
  const { metadata } = call;
  const [wanted] = metadata.get('x-status');
  if (wanted !== undefined) {
    const details = String(metadata.get('x-details-bin')[0] ?? '');
    respond({ code: Number(wanted), details, metadata: new Metadata() });
    return;
  }
  const trailer = new Metadata();
  for (const key of Object.keys(metadata.getMap())) {
    if (key.startsWith('x-')) for (const value of metadata.get(key)) trailer.add(key, value);
  }
  trailer.set('server', name);
  trailer.set('left', String(Number(call.getDeadline()) - Date.now()));
  respond(null, call.request, trailer);
};

interface EchoService extends UntypedServiceImplementation {
  unary: handleUnaryCall<Buffer, Buffer>;
  collect: handleClientStreamingCall<Buffer, Buffer>;
  count: handleServerStreamingCall<Buffer, Buffer>;
  chat: handleBidiStreamingCall<Buffer, Buffer>;
}

export class EchoServer implements AsyncDisposable {
  readonly name: string;
  /** The number of `chat` calls that the peer cancelled. */
  cancelled = 0;
  /** The number of calls of any type that have arrived. */
  calls = 0;
  private readonly server = new Server(anySize);
  private port_ = 0;
  private watchers: (() => void)[] = [];

  private constructor(name: string) {
    this.name = name;
    const echo: EchoService = {
      unary: (call, respond) => {
        this.calls++;
        unary(name)(call, respond);
      },
      collect: (call, respond) => {
        this.calls++;
        const parts: Buffer[] = [];
        call.on('data', (part: Buffer) => parts.push(part));
        call.on('end', () => respond(null, Buffer.concat(parts)));
      },
      count: (call) => {
        this.calls++;
        const max = Number(call.request);
        for (let i = 1; i <= max; i++) call.write(Buffer.from(String(i)));
        call.end();
      },
      chat: (call) => {
        this.calls++;
        call.on('data', (part: Buffer) => call.write(part));
        call.on('end', () => call.end());
        call.on('error', () => {});
        call.on('cancelled', () => {
          this.cancelled++;
          for (const wake of this.watchers.splice(0)) wake();
        });
      },
    };
    this.server.addService(service, echo);
  }

  static async start(
    name: string,
    keyed: KeyedCertificate | null = null,
    port = 0,
    address = '127.0.0.1',
  ): Promise<EchoServer> {
    const echo = new EchoServer(name);
    const pair = keyed && { cert_chain: Buffer.from(keyed.certificate), private_key: Buffer.from(keyed.key) };
    const secure = pair === null ? ServerCredentials.createInsecure() : ServerCredentials.createSsl(null, [pair]);
    echo.port_ = await new Promise<number>((resolve, reject) => {
      echo.server.bindAsync(`${address}:${port}`, secure, (error, bound) => (error ? reject(error) : resolve(bound)));
    });
    return echo;
  }

  get port(): number {
    return this.port_;
  }

  async untilCancelled(count: number): Promise<void> {
    while (this.cancelled < count) await new Promise<void>((resolve) => this.watchers.push(resolve));
  }

  /** Stops at once and aborts calls in progress. */
  [Symbol.asyncDispose](): Promise<void> {
    this.server.forceShutdown();
    return Promise.resolve();
  }
}

/** How a call ended, with all response messages. */
export interface CallEnd {
  readonly code: number;
  readonly details: string;
  readonly messages: readonly string[];
  readonly trailer: Metadata;
}

export class EchoClient extends Client {
  static open(port: number, ca: string | null = null, address = '127.0.0.1', options: object = {}): EchoClient {
    const secure: ChannelCredentials =
      ca === null ? credentials.createInsecure() : credentials.createSsl(Buffer.from(ca));
    // Node does not accept an IP address as a server name.
    return new EchoClient(`${address}:${port}`, secure, {
      ...anySize,
      'grpc.ssl_target_name_override': 'a.test',
      ...options,
    });
  }

  ready(): Promise<void> {
    return new Promise((resolve, reject) =>
      this.waitForReady(Date.now() + 20_000, (error) => (error === undefined ? resolve() : reject(error))),
    );
  }

  unary(message: Buffer | string, metadata = new Metadata(), path = '/test.Echo/Unary', ms = 60_000): Promise<CallEnd> {
    return this.single((done) =>
      this.makeUnaryRequest(path, bytes, bytes, Buffer.from(message), metadata, { deadline: Date.now() + ms }, done),
    );
  }

  collect(messages: readonly string[]): Promise<CallEnd> {
    return this.single((done) => {
      const call: ClientWritableStream<Buffer> = this.makeClientStreamRequest('/test.Echo/Collect', bytes, bytes, done);
      for (const message of messages) call.write(Buffer.from(message));
      call.end();
      return call;
    });
  }

  count(max: number): Promise<CallEnd> {
    return endOf(this.makeServerStreamRequest('/test.Echo/Count', bytes, bytes, Buffer.from(String(max))));
  }

  chat(): ClientDuplexStream<Buffer, Buffer> {
    return this.makeBidiStreamRequest('/test.Echo/Chat', bytes, bytes);
  }

  private single(
    begin: (
      done: (error: ServiceError | null, message?: Buffer) => void,
    ) => ClientUnaryCall | ClientWritableStream<Buffer>,
  ): Promise<CallEnd> {
    return new Promise((resolve) => {
      let messages: string[] = [];
      const call = begin((_, message) => (messages = message === undefined ? [] : [message.toString('latin1')]));
      call.on('status', ({ code, details, metadata }) => {
        // The callback comes in the same turn, after the status.
        queueMicrotask(() => resolve({ code, details, messages, trailer: metadata }));
      });
    });
  }
}

export function endOf(call: ClientReadableStream<Buffer> | ClientDuplexStream<Buffer, Buffer>): Promise<CallEnd> {
  return new Promise((resolve) => {
    const messages: string[] = [];
    call.on('data', (message: Buffer) => messages.push(message.toString('latin1')));
    call.on('error', () => {});
    call.on('status', ({ code, details, metadata }) => resolve({ code, details, messages, trailer: metadata }));
  });
}

export { Metadata, status };
