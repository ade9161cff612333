// Watches that are cut, muted, repeated, corrupted or too old. After each fault the source has the state of the API
// server, and has reported nothing twice.

import { fc } from '#test/support/property.ts';
import { describe, expect, inject, it } from 'vitest';
import { ApiRelay } from '#test/support/kubernetes/fakes/api-relay.ts';
import { openSource, type OpenedSource } from '#test/support/kubernetes/cluster-source.ts';
import { ObjectWitness } from '#test/support/suites/object-source-contract.ts';
import { TestNamespace } from '#test/support/kubernetes/test-namespace.ts';

const { kubeconfig } = inject('apiServer');

class Faults implements AsyncDisposable {
  readonly namespace: TestNamespace;
  readonly relay: ApiRelay;
  readonly opened: OpenedSource;
  readonly witness = new ObjectWitness();
  private readonly written = new Map<string, number>();
  private count = 0;

  private constructor(namespace: TestNamespace, relay: ApiRelay, opened: OpenedSource) {
    this.namespace = namespace;
    this.relay = relay;
    this.opened = opened;
  }

  static async create(): Promise<Faults> {
    const namespace = await TestNamespace.create();
    const relay = await ApiRelay.start(kubeconfig);
    return new Faults(namespace, relay, await openSource(relay.cluster, namespace.name));
  }

  start(): Promise<void> {
    return this.opened.source.start(this.witness.listen);
  }

  async put(name: string): Promise<void> {
    const port = 1 + this.count++;
    this.written.set(name, port);
    await this.namespace.put('HTTPServer', name, { port });
  }

  async remove(name: string): Promise<void> {
    if (this.written.delete(name)) await this.namespace.remove('HTTPServer', name);
  }

  /** Waits until the source has reported what was written. */
  async caughtUp(): Promise<void> {
    await this.witness.until(() => this.reported() === formatSorted(this.written));
  }

  /** How many upserts and deletes were reported for an object. */
  times(name: string): { upserts: number; deletes: number } {
    const events = this.witness.batches.flat();
    return {
      upserts: events.filter((event) => event.type === 'upsert' && event.object.name === name).length,
      deletes: events.filter((event) => event.type === 'delete' && event.key.name === name).length,
    };
  }

  counted(what: 'expired' | 'malformed' | 'repeated'): number {
    return this.opened.source.counts().get('HTTPServer')?.[what] ?? 0;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.opened[Symbol.asyncDispose]();
    await this.relay[Symbol.asyncDispose]();
    this.namespace[Symbol.dispose]();
  }

  private reported(): string {
    return formatSorted([...this.witness.objects.values()].map(({ name, spec }) => [name, spec['port']] as const));
  }
}

function formatSorted(objects: Iterable<readonly [string, unknown]>): string {
  return [...objects]
    .map((one) => one.join('='))
    .toSorted()
    .join(' ');
}

describe('the Kubernetes source over a bad network', () => {
  it('catches up after a cut connection, without listing', async () => {
    await using faults = await Faults.create();
    await faults.put('a');
    await faults.put('b');
    await faults.start();
    faults.relay.down = true;
    faults.relay.cut();
    await faults.put('a');
    await faults.remove('b');
    await faults.put('c');
    faults.relay.down = false;
    await faults.caughtUp();
    expect(faults.relay.lists('httpservers')).toBe(1);
    expect([faults.times('a'), faults.times('b')]).toEqual([
      { upserts: 2, deletes: 0 },
      { upserts: 1, deletes: 1 },
    ]);
  });

  it('lists again when the API server answers 410, and misses no delete', async () => {
    await using faults = await Faults.create();
    for (const name of ['a', 'b', 'c']) await faults.put(name);
    await faults.start();
    faults.relay.down = true;
    faults.relay.cut();
    await faults.remove('b');
    await faults.put('c');
    faults.relay.from = '1';
    faults.relay.down = false;
    await expect.poll(() => faults.counted('expired'), { timeout: 20_000 }).toBeGreaterThan(0);
    faults.relay.from = null;
    await faults.caughtUp();
    expect([faults.times('a'), faults.times('b')]).toEqual([
      { upserts: 1, deletes: 0 },
      { upserts: 1, deletes: 1 },
    ]);
    expect(faults.witness.synced).toBe(1);
  });

  it('reports duplicate events once', async () => {
    await using faults = await Faults.create();
    await faults.start();
    faults.relay.repeat = true;
    await faults.put('a');
    await faults.put('b');
    await faults.remove('a');
    // The source drops a deletion if the same batch creates the object again.
    await faults.caughtUp();
    await faults.put('a');
    await faults.remove('b');
    await faults.caughtUp();
    expect(faults.times('a')).toEqual({ upserts: 2, deletes: 1 });
    expect(faults.counted('repeated')).toBeGreaterThanOrEqual(4);
  });

  it('lists again after an event that cannot be read', async () => {
    await using faults = await Faults.create();
    await faults.put('a');
    await faults.start();
    await expect
      .poll(() => faults.relay.asked.filter((url) => url.includes('httpservers') && url.includes('watch=1')).length)
      .toBe(1);
    faults.relay.spoil();
    await faults.put('b');
    await faults.caughtUp();
    await expect.poll(() => faults.counted('malformed')).toBe(1);
    expect(faults.times('a')).toEqual({ upserts: 1, deletes: 0 });
  });

  it('reports nothing as deleted while the API server is down, and recovers by itself', async () => {
    await using faults = await Faults.create();
    await faults.put('a');
    await faults.start();
    faults.relay.down = true;
    faults.relay.cut();
    await expect
      .poll(
        () => faults.opened.lines.some(({ level, message }) => level === 'warn' && message.includes('httpservers')),
        { timeout: 20_000 },
      )
      .toBe(true);
    expect(faults.witness.names()).toEqual(['HTTPServer/a']);
    faults.relay.down = false;
    await faults.put('b');
    await faults.caughtUp();
    expect(faults.times('a')).toEqual({ upserts: 1, deletes: 0 });
  });

  it('is eventually correct, whatever happens in between', async () => {
    const step = fc.record({
      fault: fc.constantFrom('none', 'none', 'cut', 'spoil', 'old', 'repeat', 'away'),
      name: fc.constantFrom('a', 'b', 'c', 'd', 'e'),
      gone: fc.boolean(),
    });
    await fc.assert(
      fc.property(fc.array(step, { minLength: 10, maxLength: 25 }), async (steps) => {
        await using faults = await Faults.create();
        await faults.start();
        for (const { fault, name, gone } of steps) {
          faults.relay.down = fault === 'away';
          faults.relay.repeat = fault === 'repeat';
          faults.relay.from = fault === 'old' ? '1' : null;
          if (fault === 'cut' || fault === 'old' || fault === 'away') faults.relay.cut();
          if (fault === 'spoil') faults.relay.spoil();
          await (gone ? faults.remove(name) : faults.put(name));
        }
        faults.relay.down = false;
        faults.relay.from = null;
        await faults.caughtUp();
        expect(faults.witness.synced).toBe(1);
      }),
      { numRuns: 5 },
    );
  });
});
