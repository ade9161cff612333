import { describe, expect, it } from 'vitest';
import { FakeClock } from '#test/support/harness/fake-clock.ts';
import { fc } from '#test/support/property.ts';
import { Batches, maxHeldBytes } from './batches.ts';
import type { KafkaBrokers, Failure, ProduceRequest, ProducerId, RecordBatch } from './brokers.ts';

/** What happens to a request. `unanswered`: it is written, but the response is lost. `silent`: the call takes 30 s. */
type Fault = 'none' | 'dropped' | 'unanswered' | 'silent' | 'crashed';

const settled = () => new Promise((resolve) => setImmediate(resolve));
const messageText = ({ value }: { readonly value: Buffer }): string => value.toString().trimEnd();

/** Brokers that check leaders, sizes and sequence numbers as Kafka does. A key is the number of its partition. */
class Cluster implements KafkaBrokers {
  readonly clock = new FakeClock();
  readonly batches: Batches;
  readonly logs: string[][] = [[], [], []];
  readonly outcomes = new Map<string, string>();
  readonly requests: ProduceRequest[] = [];
  readonly fallbacks: string[] = [];
  readonly faults: Fault[] = [];
  partitions: (string | null)[] = ['a', 'a', 'b'];
  maxBytes = 1024 * 1024;
  namesCulprits = false;
  idRefusal: Failure | null = null;
  takesIds = true;
  /** The latest batch by producer and partition. */
  readonly sequences = new Map<string, { epoch: number; first: number; next: number }>();
  private ids = 0n;

  constructor(isIdempotent = true) {
    const { now, timer } = this.clock;
    const onFallback = (reason: string): void => void this.fallbacks.push(reason);
    this.batches = new Batches({ brokers: this, now, timer, isIdempotent, onFallback });
  }

  add(text: string, key?: number, { topic = 'orders', size = 0 } = {}): boolean {
    const value = Buffer.from(text.padEnd(size));
    const message = key === undefined ? { value } : { key: Buffer.of(key), value };
    return this.batches.add(topic, message, (error) => {
      this.outcomes.set(text, this.outcomes.has(text) ? 'reported twice' : (error?.message ?? 'sent'));
    });
  }

  /** Advances the clock in steps, and lets calls return between them. */
  async run(ms = 1000, step = 50): Promise<void> {
    for (let passed = 0; passed < ms; passed += step) {
      this.clock.advance(step);
      await settled();
    }
  }

  hash = (key: Buffer): number => key.readUInt8();

  leaders(topic: string): Promise<(string | null)[] | Failure> {
    if (topic === 'orders') return Promise.resolve([...this.partitions]);
    return Promise.resolve({ kind: topic === 'forbidden' ? 'permanent' : 'transient', reason: `${topic} topic` });
  }

  producerId(): Promise<ProducerId | Failure> {
    return Promise.resolve(this.idRefusal ?? { id: this.ids++, epoch: 0 });
  }

  async produce(request: ProduceRequest): Promise<(Failure | null)[]> {
    this.requests.push(request);
    const fault = this.faults.shift() ?? 'none';
    const outcomes = fault === 'dropped' ? [] : request.batches.map((batch) => this.append(request, batch));
    if (fault === 'silent') await new Promise<void>((resolve) => this.clock.timer(30_000, resolve));
    const failure: Failure = { kind: fault === 'crashed' ? 'permanent' : 'transient', reason: fault };
    return fault === 'none' ? outcomes : request.batches.map(() => failure);
  }

  private append({ leader, producer }: ProduceRequest, { partition, messages, sequence }: RecordBatch): Failure | null {
    if (this.partitions[partition] !== leader) return { kind: 'transient', reason: 'not the leader' };
    const bytes = messages.reduce((sum, { value }) => sum + value.length, 0);
    if (bytes > this.maxBytes) return { kind: 'tooLarge', reason: 'too large' };
    const culprits = messages.flatMap((message, at) => (messageText(message).startsWith('bad') ? [at] : []));
    if (culprits.length > 0)
      return { kind: 'invalid', reason: 'invalid', culprits: this.namesCulprits ? culprits : [] };
    if (producer !== null) {
      if (!this.takesIds) return { kind: 'idempotence', reason: 'old format' };
      const { id, epoch } = producer;
      const last = this.sequences.get(`${id} ${partition}`) ?? { epoch: -1, first: 0, next: 0 };
      const next = sequence + messages.length;
      if (epoch === last.epoch && sequence === last.first && next === last.next) return null;
      if (epoch < last.epoch || sequence !== (epoch === last.epoch ? last.next : 0))
        return { kind: 'sequence', reason: 'out of order' };
      this.sequences.set(`${id} ${partition}`, { epoch, first: sequence, next });
    }
    this.logs[partition]?.push(...messages.map(messageText));
    return null;
  }
}

/** A cluster whose leaders and producer ID are known. */
async function warm(isIdempotent = true): Promise<Cluster> {
  const cluster = new Cluster(isIdempotent);
  cluster.add('first', 0);
  await cluster.run();
  cluster.logs[0]?.pop();
  cluster.requests.pop();
  cluster.outcomes.clear();
  return cluster;
}

describe('messages for Kafka', () => {
  it('are collected for 5 ms, and sent in one request per leader', async () => {
    const cluster = await warm();
    for (const key of [0, 1, 2, 3]) cluster.add(`m${key}`, key);
    await cluster.run(4, 4);
    expect(cluster.requests).toEqual([]);
    await cluster.run(1, 1);
    expect(cluster.requests.map(({ leader }) => leader)).toEqual(['a', 'b']);
    expect(cluster.logs).toEqual([['m0', 'm3'], ['m1'], ['m2']]);
    await cluster.batches.emptied();
    await cluster.run();
    expect(cluster.clock.pending).toBe(0);
  });

  it('follow a leader that moves, and those of other partitions are written once', async () => {
    const cluster = await warm(false);
    cluster.partitions[1] = 'b';
    for (const key of [0, 1, 2]) cluster.add(`m${key}`, key);
    await cluster.run();
    expect(cluster.logs).toEqual([['m0'], ['m1'], ['m2']]);
    expect([...cluster.outcomes.values()]).toEqual(['sent', 'sent', 'sent']);
  });

  it('wait 10 s for a partition without a leader, and avoid it if they have no key', async () => {
    const cluster = new Cluster();
    cluster.partitions[1] = null;
    for (const key of [0, 1, 2]) cluster.add(`m${key}`, key);
    for (const text of 'wxyz') cluster.add(text);
    await cluster.run();
    expect(cluster.logs).toEqual([['m0', 'w', 'y'], [], ['m2', 'x', 'z']]);
    cluster.add('later', 1);
    await cluster.run(9000);
    expect(cluster.outcomes.get('m1')).toMatch(/topic orders was not sent within 10 s: partition 1 has no leader/);
    cluster.partitions[1] = 'b';
    await cluster.run();
    expect(cluster.logs[1]).toEqual(['later']);
  });

  it('do not wait for a silent broker or a missing topic that they do not need', async () => {
    const cluster = await warm();
    cluster.faults.push('silent');
    cluster.add('stuck', 0);
    for (const topic of ['missing', 'forbidden']) cluster.add(topic, 0, { topic });
    cluster.add('free', 2);
    await cluster.run();
    expect(Object.fromEntries(cluster.outcomes)).toEqual({ free: 'sent', forbidden: 'forbidden topic' });
    await cluster.run(9100);
    expect(cluster.outcomes.get('stuck')).toContain('not confirmed within 10 s');
    expect(cluster.outcomes.get('missing')).toContain('not sent within 6 s: missing topic');
  });

  it("are refused when 16 MiB are queued, but not because of a stalled partition's backlog", async () => {
    const cluster = await warm();
    cluster.partitions[1] = null;
    const fill = (key: number): number => {
      let count = 0;
      while (cluster.add(`${key} ${count}`, key, { size: 1_000_000 })) count++;
      return count;
    };
    expect(fill(1)).toBe(Math.floor(maxHeldBytes / 1_000_000));
    await cluster.run(100);
    expect([fill(1), fill(0), fill(2)]).toEqual([0, 16, 0]);
    await cluster.run();
    expect(cluster.logs[0]).toHaveLength(16);
  });

  it('are sent in batches that the topic accepts, and a message fails only if it is too large by itself', async () => {
    const cluster = await warm();
    cluster.maxBytes = 10_000;
    const texts = Array.from({ length: 100 }, (_, i) => `m${i}`);
    for (const text of texts) cluster.add(text, 0, { size: text === 'm50' ? 10_001 : 1000 });
    await cluster.run(3000);
    expect(cluster.logs[0]).toEqual(texts.toSpliced(50, 1));
    expect(cluster.outcomes.get('m50')).toBe('too large');
    expect(cluster.requests.length).toBeLessThan(30);
  });

  it.each([true, false])(
    'are written even if their batch has an invalid message (the broker names it: %s)',
    async (namesCulprits) => {
      const cluster = Object.assign(await warm(), { namesCulprits });
      for (const text of ['a', 'b', 'bad', 'c', 'd']) cluster.add(text, 0);
      await cluster.run();
      expect([cluster.logs[0], cluster.outcomes.get('bad')]).toEqual([['a', 'b', 'c', 'd'], 'invalid']);
      expect(cluster.requests.length === 2).toBe(namesCulprits);
    },
  );

  it('use the new partitions of a topic that was idle, and are not mistaken for earlier ones', async () => {
    const cluster = new Cluster();
    cluster.partitions = ['a', 'a'];
    cluster.add('before', 2);
    await cluster.run();
    cluster.partitions.push('b');
    cluster.clock.advance(60_000);
    cluster.add('moved', 2);
    cluster.add('after', 0);
    await cluster.run();
    expect(cluster.logs).toEqual([['before', 'after'], [], ['moved']]);
  });
});

describe('an idempotent producer', () => {
  it.each(['silent', 'crashed'] as const)('does not reuse the sequence number of a %s request', async (fault) => {
    const cluster = await warm();
    cluster.faults.push(fault);
    cluster.add('doubtful', 0);
    await cluster.run(10_100);
    cluster.add('next', 0);
    await cluster.run();
    expect(cluster.logs[0]).toEqual(['doubtful', 'next']);
  });

  it('gets a new ID when the broker has forgotten it', async () => {
    const cluster = await warm();
    cluster.sequences.clear();
    cluster.add('m', 0);
    await cluster.run();
    expect(cluster.requests.map(({ producer }) => producer?.id)).toEqual([0n, 1n]);
    expect(cluster.logs[0]).toEqual(['m']);
  });

  it.each<[string, Partial<Pick<Cluster, 'idRefusal' | 'takesIds'>>]>([
    ['no right', { idRefusal: { kind: 'permanent', reason: 'no right' } }],
    ['loading', { idRefusal: { kind: 'transient', reason: 'loading' } }],
    ['old format', { takesIds: false }],
  ])('sends without an ID while brokers respond with "%s", and requests one again later', async (reason, refusal) => {
    const cluster = Object.assign(new Cluster(), refusal);
    cluster.add('without', 0);
    await cluster.run(6000);
    expect([cluster.logs[0], cluster.fallbacks]).toEqual([['without'], [reason]]);
    Object.assign(cluster, { idRefusal: null, takesIds: true });
    cluster.clock.advance(300_000);
    for (const text of ['asking', 'with']) {
      cluster.add(text, 0);
      await cluster.run();
    }
    expect(cluster.requests.at(-1)?.producer).not.toBeNull();
    expect(cluster.logs[0]).toEqual(['without', 'asking', 'with']);
  });

  it('stores each acknowledged message once and in order, whatever fails', async () => {
    const step = fc.record({
      keys: fc.array(fc.nat(2), { maxLength: 4 }),
      flaw: fc.constantFrom('', '', '', 'bad', 'large'),
      fault: fc.constantFrom<Fault>('none', 'dropped', 'unanswered', 'silent', 'crashed'),
      partitions: fc.array(fc.constantFrom('a', 'a', 'b', null), { minLength: 3, maxLength: 3 }),
      ms: fc.constantFrom(50, 500, 4000, 70_000),
    });
    const property = fc.property(fc.array(step, { maxLength: 20 }), async (steps) => {
      const cluster = Object.assign(new Cluster(), { maxBytes: 1000 });
      const texts: string[] = [];
      for (const { keys, flaw, fault, partitions, ms } of steps) {
        cluster.partitions = partitions;
        cluster.faults.push(fault);
        for (const [at, key] of keys.entries()) {
          const text = `${at === 1 ? flaw : ''}${texts.length}`;
          texts.push(text);
          cluster.add(text, key, { size: text.startsWith('large') ? 1001 : 400 });
        }
        await cluster.run(ms, ms / 10);
      }
      await cluster.run(21_000, 500);
      const stored = cluster.logs.flat();
      expect([...cluster.outcomes.keys()].sort()).toEqual(texts.toSorted());
      expect([...cluster.outcomes.values()]).not.toContain('reported twice');
      expect(texts.filter((text) => cluster.outcomes.get(text) === 'sent' && !stored.includes(text))).toEqual([]);
      expect(stored.filter((text) => /^(?:too large|invalid)|not sent/.test(cluster.outcomes.get(text) ?? ''))).toEqual(
        [],
      );
      for (const log of cluster.logs) expect(log).toEqual(texts.filter((text) => log.includes(text)));
    });
    await fc.assert(property, { numRuns: 60 });
  });
});
