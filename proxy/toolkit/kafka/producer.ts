// The three calls that a producer makes to Kafka brokers. Each is tried once; `batches.ts` decides what happens next.
//
// The Producer class of `@platformatic/kafka` is not used. It has one outcome for all messages of a call, repeats them for all
// partitions when one fails, and rejects a topic as soon as one partition has no leader.

import {
  compatibilityPartitioner,
  defaultPartitioner,
  type MessageRecord,
  NumericMap,
  ProduceAcks,
  ProtocolError,
  protocolErrorsCodesById,
} from '@platformatic/kafka';
import { joinHostPort } from '#proxy/common/primitives/net/address.ts';
import type { FilterScope } from '#proxy/pipeline/filter.ts';
import type { KafkaBrokers, Failure, ProduceRequest, ProducerId, RecordBatch } from './brokers.ts';
import { Connections, failureOf, responseOf } from './connections.ts';
import type { Security } from './security.ts';

export interface ProducerOptions extends Security {
  readonly partitioner?: 'java' | undefined;
  /** A message counts as stored when all in-sync replicas have it, not only the leader. */
  readonly isDurable: boolean;
}

const questionMs = 3000;
/** Retrying a batch that only the leader acknowledges can write it twice, so a slow leader gets the full timeout. */
const produceMs = { durable: 5000, leader: 10_000 };
/** How long a leader waits for its replicas. It reads no other request of the connection meanwhile. */
const replicationMs = { idempotent: 1000, other: 4000 };

/** Kafka error codes that need special handling, beyond retrying or failing the batch. */
const kinds: Readonly<Record<string, Failure['kind']>> = {
  MESSAGE_TOO_LARGE: 'tooLarge',
  RECORD_LIST_TOO_LARGE: 'tooLarge',
  INVALID_RECORD: 'invalid',
  // Brokers before 2.4 return this code instead, for example for a message without a key in a compacted topic.
  CORRUPT_MESSAGE: 'invalid',
  OUT_OF_ORDER_SEQUENCE_NUMBER: 'sequence',
  UNKNOWN_PRODUCER_ID: 'sequence',
  INVALID_PRODUCER_EPOCH: 'sequence',
  INVALID_PRODUCER_ID_MAPPING: 'sequence',
  PRODUCER_FENCED: 'sequence',
  CLUSTER_AUTHORIZATION_FAILED: 'idempotence',
  UNSUPPORTED_FOR_MESSAGE_FORMAT: 'idempotence',
};

export class Producer implements KafkaBrokers, Disposable {
  private readonly bootstrap: readonly string[];
  private readonly options: ProducerOptions;
  /** Queries have their own connections, so that they do not wait behind batches. */
  private readonly questions: Connections;
  private readonly data: Connections;
  /** The brokers to query, in order: the bootstrap brokers, then those that they advertise. */
  private known: Set<string>;

  constructor(bootstrap: readonly string[], outbound: FilterScope['outbound'], options: ProducerOptions) {
    this.bootstrap = bootstrap.map((address) => address.replace(/^:/, 'localhost:'));
    this.known = new Set(this.bootstrap);
    this.options = options;
    this.questions = new Connections(options, outbound, questionMs);
    this.data = new Connections(options, outbound, options.isDurable ? produceMs.durable : produceMs.leader);
  }

  hash(key: Buffer): number {
    const partitioner = this.options.partitioner === 'java' ? compatibilityPartitioner : defaultPartitioner;
    return partitioner({ topic: '' }, key);
  }

  leaders(topic: string, askAnother: boolean): Promise<(string | null)[] | Failure> {
    const [first] = this.known;
    if (askAnother && first !== undefined) this.askLast(first);
    return this.askAny(async (address) => {
      const [connection, metadata] = await this.questions.open(address, 'Metadata');
      // Brokers decide whether they allow creating the topic.
      const { brokers, topics } = await responseOf(metadata(connection, [topic], true, false));
      const addresses = new Map(brokers.map(({ nodeId, host, port }) => [nodeId, joinHostPort(host, port)]));
      const current = new Set([...this.bootstrap, ...addresses.values()]);
      this.known = new Set([...[...this.known].filter((each) => current.has(each)), ...current]);
      const { errorCode = 0, partitions = [] } = topics[0] ?? {};
      if (errorCode !== 0) return refusal(errorCode, `topic ${topic}`);
      if (partitions.length === 0) return { kind: 'transient', reason: `topic ${topic} has no partitions` };
      return partitions
        .toSorted((a, b) => a.partitionIndex - b.partitionIndex)
        .map(({ leaderId }) => addresses.get(leaderId) ?? null);
    });
  }

  producerId(): Promise<ProducerId | Failure> {
    return this.askAny(async (address) => {
      const [connection, init] = await this.questions.open(address, 'InitProducerId');
      const { errorCode, producerId, producerEpoch } = await responseOf(init(connection, null, questionMs, -1n, -1));
      if (errorCode === 0) return { id: producerId, epoch: producerEpoch };
      this.askLast(address);
      return refusal(errorCode, 'a producer ID');
    });
  }

  async produce({ leader, topic, producer, batches }: ProduceRequest): Promise<(Failure | null)[]> {
    let isOpen = false;
    try {
      const [connection, produce] = await this.data.open(leader, 'Produce');
      isOpen = true;
      const records = batches.flatMap((batch) => (batch.isOver ? [] : recordsOf(topic, batch)));
      if (records.length === 0) return [];
      const sequences = new NumericMap(batches.map(({ partition, sequence }) => [`${topic}:${partition}`, sequence]));
      const identity = producer === null ? {} : { producerId: producer.id, producerEpoch: producer.epoch, sequences };
      const acks = this.options.isDurable ? ProduceAcks.ALL : ProduceAcks.LEADER;
      const timeout = producer === null ? replicationMs.other : replicationMs.idempotent;
      const response = await responseOf(produce(connection, acks, timeout, records, identity));
      const results = typeof response === 'boolean' ? [] : (response.responses[0]?.partitionResponses ?? []);
      const byPartition = new Map(results.map((result) => [result.index, result]));
      return batches.map(({ partition }) => {
        const what = `partition ${partition} of topic ${topic}`;
        const result = byPartition.get(partition);
        if (result === undefined) return { kind: 'transient', reason: `the response says nothing about ${what}` };
        const { errorCode, recordErrors } = result;
        if (errorCode === 0 || protocolErrorsCodesById[errorCode] === 'DUPLICATE_SEQUENCE_NUMBER') return null;
        return { ...refusal(errorCode, what), culprits: recordErrors.map(({ batchIndex }) => batchIndex) };
      });
    } catch (error) {
      // The library reports a failed TLS or SASL handshake as permanent, but another broker may become the leader.
      const failure: Failure = isOpen ? failureOf(error) : { ...failureOf(error), kind: 'transient' };
      return batches.map(() => failure);
    }
  }

  [Symbol.dispose](): void {
    this.questions[Symbol.dispose]();
    this.data[Symbol.dispose]();
  }

  /** The first successful response of any broker, or else the failure. */
  private async askAny<Answer>(ask: (address: string) => Promise<Answer | Failure>): Promise<Answer | Failure> {
    const failures: Failure[] = [];
    for (const address of Array.from(this.known)) {
      try {
        return await ask(address);
      } catch (error) {
        failures.push(failureOf(error));
        this.askLast(address);
      }
    }
    return failures.find(({ kind }) => kind === 'permanent') ?? failures[0] ?? failureOf(new Error('no broker'));
  }

  private askLast(address: string): void {
    if (this.known.delete(address)) this.known.add(address);
  }
}

function recordsOf(topic: string, { partition, messages }: RecordBatch): MessageRecord[] {
  return messages.map(({ key, value, headers }) => {
    const record: MessageRecord = { topic, partition, value };
    if (key !== undefined) record.key = key;
    if (headers !== undefined)
      record.headers = new Map(Array.from(headers, ([name, text]) => [Buffer.from(name), Buffer.from(text)]));
    return record;
  });
}

function refusal(code: number, what: string): Failure {
  const error = new ProtocolError(code);
  const id = String(error['apiId']);
  return { kind: kinds[id] ?? failureOf(error).kind, reason: `${id} for ${what}: ${error.message}` };
}
