// The snapshots of a cluster's source on a fake clock, with an API server and an `opa` whose speed the test decides.

import { addAbortListener, setMaxListeners } from 'node:events';
import type { ObjectEvent } from '#operator/control/sources/object-event.ts';
import { Snapshots } from '#operator/control/sources/snapshots/snapshots.ts';
import { createStore } from '#operator/control/store.ts';
import { ApiError } from '#operator/kubernetes/client/client.ts';
import { createReach } from '#operator/kubernetes/client/reach.ts';
import { keyOf, parseKey, type RawObject } from '#operator/resources/object.ts';
import { compilerOptionsOf } from '#operator/startup/settings/compiler.ts';
import { readOperatorSettings } from '#operator/startup/settings/settings.ts';
import { FakeClock } from './fake-clock.ts';

export const slowClusterOptions = { ...compilerOptionsOf(readOperatorSettings(['--files=.'], {})), configMaps: true };

export const compiledMark = 'compiled ';
const tickMs = 100;

export class SlowCluster implements AsyncDisposable {
  readonly clock = new FakeClock();
  readonly store = createStore();
  /** What the API server has. */
  readonly objects = new Map<string, RawObject>();
  /** How long the read of an object takes. It returns what the API server has at its end. */
  readMs: (key: string) => number | 'refused' = () => 0;
  /** How long a policy takes. Its "bundle" is `compiledMark` and its source, and it has an error if it contains `broken`. */
  buildMs: (source: string) => number = () => 0;
  onBatch: (events: readonly ObjectEvent[]) => void = () => {};
  readonly snapshots: Snapshots;
  private version = 0;
  private readonly listed = new Map<string, string>();

  constructor() {
    const { clock } = this;
    this.snapshots = new Snapshots({
      reading: slowClusterOptions,
      clock,
      random: () => 0,
      reach: createReach(clock),
      listedVersion: (key) => this.listed.get(key) ?? '',
      failed() {},
      fetch: async (key, signal) => {
        const ms = this.readMs(key);
        if (ms === 'refused') throw new ApiError(429, {});
        await this.sleep(ms, signal);
        return this.objects.get(key) ?? Promise.reject(new ApiError(404, {}));
      },
      build: async (source, signal) => {
        await this.sleep(this.buildMs(String(source)), signal);
        const isBroken = source.includes('broken');
        return {
          result: isBroken ? { fault: 'error', remedy: 'correct it' } : { data: btoa(compiledMark + String(source)) },
          retry: false,
        };
      },
      emit: (events) => {
        this.store.apply(events);
        this.onBatch(events);
      },
    });
  }

  /** Returns once the objects are in the store. */
  static async start(...objects: readonly RawObject[]): Promise<SlowCluster> {
    const cluster = new SlowCluster();
    cluster.put(...objects);
    cluster.snapshots.take([{ type: 'synced' }]);
    await cluster.pass(0);
    return cluster;
  }

  /** Each object is a batch of its own. */
  put(...objects: readonly RawObject[]): void {
    for (const object of objects) this.report(this.write(object));
  }

  /** Changes an object without a report of its watch. */
  write(object: RawObject): RawObject {
    const written = isReferable(object) ? { ...object, version: String(++this.version) } : object;
    this.objects.set(keyOf(object), written);
    return written;
  }

  report(object: RawObject): void {
    if (isReferable(object)) this.list(keyOf(object), object.version ?? '');
    else this.snapshots.take([{ type: 'upsert', object }]);
  }

  remove(key: string): void {
    this.objects.delete(key);
    if (isReferable(parseKey(key))) this.list(key, '');
    else this.snapshots.take([{ type: 'delete', key: parseKey(key) }]);
  }

  async pass(ms: number): Promise<void> {
    await new Promise(setImmediate);
    for (let left = ms; left > 0; left -= tickMs) {
      this.clock.advance(Math.min(tickMs, left));
      await new Promise(setImmediate);
    }
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.snapshots[Symbol.asyncDispose]();
  }

  private list(key: string, version: string): void {
    this.listed.set(key, version);
    this.snapshots.referenced.changed(key, version);
    this.snapshots.take([]);
  }

  private async sleep(ms: number, signal: AbortSignal | undefined): Promise<void> {
    if (ms === 0) return;
    const { promise, resolve } = Promise.withResolvers<void>();
    const cancel = this.clock.timer(ms, resolve);
    if (signal !== undefined) setMaxListeners(0, signal);
    using _ = signal && addAbortListener(signal, () => resolve());
    await promise;
    cancel();
  }
}

function isReferable({ kind }: { readonly kind: string }): boolean {
  return kind === 'Secret' || kind === 'ConfigMap';
}
