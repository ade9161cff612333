// Connections to Kafka brokers, and single calls on them. `@platformatic/kafka` provides the sockets, SASL and
// encoding.

import { once } from 'node:events';
import { connect } from 'node:net';
import * as library from '@platformatic/kafka';
import * as apis from '@platformatic/kafka/apis';
import type { FilterScope } from '#proxy/pipeline/filter.ts';
import { whenMoved } from '#proxy/common/process/dns/moved-names.ts';
import type { Failure } from './brokers.ts';
import type { Security } from './security.ts';

type Outbound = FilterScope['outbound'];
type Connection = library.Connection;
type Versions = readonly { readonly name: string; readonly minVersion: number; readonly maxVersion: number }[];

/** All versions of a call have the same arguments and results. */
interface Apis {
  readonly Metadata: typeof apis.metadataV12.api;
  readonly InitProducerId: typeof apis.initProducerIdV4.api;
  readonly Produce: typeof apis.produceV11.api;
}

const connectMs = 3000;
/** Shorter than the idle timeout after which load balancers silently drop connections. */
const idleMs = 120_000;

export class Connections implements Disposable {
  private readonly pool: library.ConnectionPool;
  private readonly versions = new WeakMap<Connection, Promise<Versions>>();
  private isClosed = false;

  /** A request without a response after `requestTimeout` milliseconds closes its connection. */
  constructor({ tls, sasl }: Security, outbound: Outbound, requestTimeout: number) {
    this.pool = new library.ConnectionPool('easegress', {
      connectTimeout: 2 * connectMs,
      requestTimeout,
      connectionsMaxIdle: idleMs,
      ...(tls === undefined ? {} : { tls: { ...tls, lookup: outbound.lookup } }),
      ...(sasl === undefined ? {} : { sasl }),
    });
    const targetOf = async (host: string, port: number): Promise<string> => {
      outbound.checkHost(host);
      // TLS needs the host name, and its options accept our resolver.
      const target = tls === undefined ? await addressOf(host, port, outbound) : host;
      if (this.isClosed) throw new Error('the filter has ended');
      return target;
    };
    this.pool.on('connecting', ({ connection }) => restrict(connection, targetOf));
    this.pool.on('connect', ({ connection, broker }) =>
      whenMoved(connection.socket, broker, () => void connection.close().catch(() => undefined)),
    );
  }

  /** A connection to `host:port`, and the newest version of the call that both sides know. */
  async open<Name extends keyof Apis>(address: string, name: Name): Promise<[Connection, Apis[Name]['async']]> {
    const connection = await this.pool.get(library.parseBroker(address));
    const versions = this.versions.get(connection) ?? versionsOf(connection);
    this.versions.set(connection, versions);
    const { minVersion = 0, maxVersion = -1 } = (await versions).find((api) => api.name === name) ?? {};
    for (let version = maxVersion; version >= minVersion; version--) {
      const exported = `${name.charAt(0).toLowerCase()}${name.slice(1)}V${version}`;
      const found = Reflect.get(apis, exported) as { readonly api: Apis[Name] } | undefined;
      if (found !== undefined) return [connection, found.api.async];
    }
    throw new library.UnsupportedApiError(`the broker supports no known version of ${name}`);
  }

  [Symbol.dispose](): void {
    this.isClosed = true;
    this.pool.close().catch(() => undefined);
  }
}

/** The library throws if any part of a response has an error code, although the other parts are valid. */
export async function responseOf<Response>(call: Promise<Response>): Promise<Response> {
  try {
    return await call;
  } catch (error) {
    if (error instanceof library.ResponseError) return error['response'] as Response;
    throw error;
  }
}

export function failureOf(error: unknown): Failure {
  const isPermanent = library.findErrorBy(error as Error, 'canRetry', false) !== null;
  return { kind: isPermanent ? 'permanent' : 'transient', reason: reasonOf(error) };
}

async function versionsOf(connection: Connection): Promise<Versions> {
  const software = [library.clientSoftwareName, library.clientSoftwareVersion] as const;
  try {
    const { apiKeys } = await apis.apiVersionsV3.api.async(connection, ...software).catch((error: unknown) => {
      if (library.findErrorBy(error as Error, 'apiId', 'UNSUPPORTED_VERSION') === null) throw error;
      return apis.apiVersionsV1.api.async(connection, ...software);
    });
    return apiKeys;
  } catch (error) {
    // The next call must not find this connection.
    connection.close().catch(() => undefined);
    throw error;
  }
}

/** Applies the connect policy, also to brokers that other brokers advertise. The library has no option for that. */
function restrict(connection: Connection, targetOf: (host: string, port: number) => Promise<string>): void {
  type Done = (error: Error | null) => void;
  const original = connection.connect.bind(connection) as (host: string, port: number, done: Done) => void;
  const restricted = (host: string, port: number, done: Done): void => {
    targetOf(host, port)
      .then((address) => original(address, port, done))
      .catch((error: unknown) => {
        done(error as Error);
        // Notifies other callers that are waiting for the same connection.
        connection.emit('error', error as Error);
      });
  };
  connection.connect = restricted as Connection['connect'];
}

async function addressOf(host: string, port: number, outbound: Outbound): Promise<string> {
  const socket = connect({ host, port, lookup: outbound.lookupWithin(connectMs) });
  try {
    await once(socket, 'connect', { signal: AbortSignal.timeout(connectMs) });
    return socket.remoteAddress ?? '';
  } finally {
    socket.on('error', () => undefined).destroy();
  }
}

/** The library nests the original error several levels deep. */
function reasonOf(error: unknown): string {
  let inner = error;
  for (;;) {
    const { errors, cause } = inner as { readonly errors?: readonly unknown[]; readonly cause?: unknown };
    const next = errors?.at(-1) ?? cause;
    if (!(next instanceof Error)) return inner instanceof Error ? withRemedy(inner.message) : String(inner);
    inner = next;
  }
}

function withRemedy(reason: string): string {
  if (reason === 'Connection closed')
    return 'the broker closed the connection; check whether it requires `tls` or `sasl`';
  if (reason.startsWith('SASL authentication failed'))
    return 'SASL authentication failed; check the mechanism, user name and password in `sasl`';
  return reason.replace(/if the root CA is installed locally.*/, 'set `tls.rootCertBase64` to the CA of the brokers');
}
