// Sends batches to the brokers with `@platformatic/kafka`, which is loaded on first use.

import { once } from 'node:events';
import { connect } from 'node:net';
import type { Connection, MessageToProduce, Producer } from '@platformatic/kafka';
import type { FilterScope } from '#proxy/pipeline/filter.ts';
import type { Message } from './kafka-batches.ts';
import type { Security } from './kafka-security.ts';

const longestSendMs = 10_000;
const patienceMs = 3000;
/** Maximum age of partition metadata. It is also refreshed when a broker reports a change. */
const metadataMs = 60_000;

export interface Sender extends Disposable {
  send(topic: string, messages: readonly Message[]): Promise<void>;
}

export interface SenderOptions extends Security {
  readonly partitioner?: 'java' | undefined;
  /** A message counts as sent when all in-sync replicas have it, not only the leader. */
  readonly isDurable?: boolean;
}

export async function openSender(
  brokers: readonly string[],
  scope: FilterScope,
  { tls, sasl, partitioner, isDurable = false }: SenderOptions = {},
): Promise<Sender> {
  const { outbound } = scope;
  const targetOf = async (host: string, port: number): Promise<string> => {
    outbound.checkHost(host);
    // TLS needs the name, and its options take our resolver.
    return tls === undefined ? await addressOf(host, port, outbound) : host;
  };
  const library = await import('@platformatic/kafka');
  // Why the latest connection failed. The library retries beyond our timeout.
  let fault = '';
  const open = (): Producer => {
    const producer = new library.Producer({
      clientId: 'easegress',
      bootstrapBrokers: brokers.map((address) => address.replace(/^:/, 'localhost:')),
      connectTimeout: 2 * patienceMs,
      requestTimeout: patienceMs,
      timeout: patienceMs,
      // A broker reports a topic as unknown while it creates it.
      retries: 6,
      retryDelay: (_client, _operation, attempt) => 50 * 2 ** attempt,
      metadataMaxAge: metadataMs,
      // Brokers decide whether they allow it.
      autocreateTopics: true,
      acks: isDurable ? library.ProduceAcks.ALL : library.ProduceAcks.LEADER,
      ...(tls === undefined ? {} : { tls: { ...tls, lookup: outbound.lookup } }),
      ...(sasl === undefined ? {} : { sasl }),
    });
    producer.connections.on('connecting', ({ connection }) =>
      restrict(connection, targetOf, (reason) => (fault = reason)),
    );
    return producer;
  };
  const recordOf = (
    topic: string,
    { key, value, headers }: Message,
  ): MessageToProduce<Buffer, Buffer, Buffer, Buffer> => {
    const keyless = headers === undefined ? { topic, value } : { topic, value, headers: bytesOf(headers) };
    if (key === undefined) return keyless;
    const record = { ...keyless, key };
    // Not as the producer's partitioner, which would send all messages without a key to partition 0.
    return partitioner === 'java' ? { ...record, partition: library.compatibilityPartitioner(record, key) } : record;
  };
  let producer = open();
  const close = (closing: Producer): void => void closing.close(true).catch(() => undefined);

  return {
    async send(topic, messages) {
      const used = producer;
      const { promise: late, reject } = Promise.withResolvers<never>();
      const cancel = scope.timer(longestSendMs, () => {
        // Replacing the producer discards its queued messages.
        if (producer === used) producer = open();
        close(used);
        reject(new Error(`no response within ${longestSendMs / 1000} s${fault === '' ? '' : `: ${fault}`}`));
      });
      try {
        const sent = used.send({ messages: messages.map((message) => recordOf(topic, message)) });
        await Promise.race([sent, late]);
      } catch (error) {
        throw new Error(reasonOf(error), { cause: error });
      } finally {
        cancel();
      }
    },
    [Symbol.dispose]: () => close(producer),
  };
}

function bytesOf(headers: ReadonlyMap<string, string>): Map<Buffer, Buffer> {
  return new Map(Array.from(headers, ([name, text]) => [Buffer.from(name), Buffer.from(text)]));
}

/**
 * Applies the connect policy, also to brokers that other brokers advertise. The library has no option for that.
 */
function restrict(
  connection: Connection,
  targetOf: (host: string, port: number) => Promise<string>,
  tell: (fault: string) => void,
): void {
  const original = connection.connect.bind(connection) as (host: string, port: number, done: Done) => void;
  const restricted = (host: string, port: number, done: Done): void => {
    targetOf(host, port).then(
      (address) => {
        original(address, port, (error) => {
          tell(error === null ? '' : reasonOf(error));
          done(error);
        });
      },
      (error: unknown) => {
        tell(reasonOf(error));
        done(error as Error);
        // For others who wait for the same connection.
        connection.emit('error', error as Error);
      },
    );
  };
  connection.connect = restricted as Connection['connect'];
}

type Done = (error: Error | null) => void;

async function addressOf(host: string, port: number, outbound: FilterScope['outbound']): Promise<string> {
  const socket = connect({ host, port, lookup: outbound.lookup });
  try {
    await once(socket, 'connect', { signal: AbortSignal.timeout(patienceMs) });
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
