// What the queue of the Kafka filters needs from the brokers. `producer.ts` implements it.

export interface Message {
  readonly key?: Buffer;
  readonly value: Buffer;
  readonly headers?: ReadonlyMap<string, string>;
}

/** Brokers recognise a repeated batch by its producer and its sequence number. */
export interface ProducerId {
  readonly id: bigint;
  readonly epoch: number;
}

export interface RecordBatch {
  readonly partition: number;
  readonly messages: readonly Message[];
  readonly sequence: number;
  /** Its messages were reported as failed, so it must not be written any more. */
  readonly isOver: boolean;
}

export interface ProduceRequest<Batch extends RecordBatch = RecordBatch> {
  /** `host:port` */
  readonly leader: string;
  readonly topic: string;
  /** Null without idempotence. */
  readonly producer: ProducerId | null;
  /** At most one for each partition. */
  readonly batches: Batch[];
}

export interface Failure {
  /**
   * - `transient`: may succeed later, or at another broker. The batch may have been written.
   * - `permanent`: repeating it does not help.
   * - `tooLarge`, `invalid`: nothing was written, because of the size of the batch or of some of its messages.
   * - `sequence`: the broker does not accept this producer ID or sequence number.
   * - `idempotence`: the broker accepts no producer ID from us.
   */
  readonly kind: 'transient' | 'permanent' | 'tooLarge' | 'invalid' | 'sequence' | 'idempotence';
  readonly reason: string;
  /** Positions of the invalid messages in their batch, if the broker reports them. */
  readonly culprits?: readonly number[];
}

/** Each call ends in bounded time, and never rejects. */
export interface KafkaBrokers {
  /** The partition of a key is this number modulo the number of partitions. */
  hash(key: Buffer): number;
  /** The leader of each partition, or null. `askAnother` skips the broker that responded last. */
  leaders(topic: string, askAnother: boolean): Promise<(string | null)[] | Failure>;
  producerId(): Promise<ProducerId | Failure>;
  /** The outcome of each batch. Null means that it is stored. */
  produce(request: ProduceRequest): Promise<(Failure | null)[]>;
}
