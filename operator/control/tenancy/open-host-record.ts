// Connects the record of host holders to its storage, to compile, to the metrics and to the debug port. Called by the
// composition root.

import { noMetadata } from '#operator/resources/object.ts';
import type { Admin } from '#proxy/common/process/admin.ts';
import { systemClock } from '#proxy/common/process/clock.ts';
import type { Log } from '#proxy/common/process/log.ts';
import type { Metrics, Sample } from '#proxy/common/process/metrics/metrics.ts';
import type { Tenancy } from '#operator/compile/tenancy/options.ts';
import { hostRecordKind } from '#operator/compile/tenancy/record.ts';
import type { ApiClient } from '#operator/kubernetes/client/client.ts';
import type { Leadership } from '#operator/kubernetes/election/leadership.ts';
import type { ObjectSource } from '#operator/control/sources/object-event.ts';
import { type RecordPlace, watchShards } from './config-maps.ts';
import { type CompileProgress, HostKeeper, type ShardStorage } from './keeper.ts';
import { openShardFiles } from './state-files.ts';

interface HostRecordDeps {
  readonly client: ApiClient | null;
  readonly cluster?: { readonly leftOut: ReadonlySet<string> } | null;
  readonly leadership: Leadership;
  readonly admin: Admin;
  readonly metrics: Metrics;
  readonly log: Log;
  readonly run: AsyncDisposableStack;
  readonly signal?: AbortSignal;
}

interface HostRecord {
  /** Options for the control plane: the source with the shards added, and the callback for claims. */
  join(source: ObjectSource): { readonly source: ObjectSource; readonly onHostClaims: HostKeeper['take'] };
  /** Call after the initial compile. */
  start(progress: CompileProgress): Promise<void>;
}

/** Resolves when the record has been read. Null without `tenancy: strict`. */
export async function openHostRecord(
  settings: RecordPlace & { readonly tenancy: Tenancy; readonly stateDir: string },
  deps: HostRecordDeps,
): Promise<HostRecord | null> {
  if (settings.tenancy !== 'strict') return null;
  const { client, admin, metrics, log, run } = deps;
  const timing = { clock: systemClock, random: Math.random };
  const inCluster = client !== null && settings.podNamespace !== '';
  const storage = inCluster
    ? await watchShards(settings, { ...deps, ...timing, client })
    : await openShardFiles(settings.stateDir, deps);
  if (storage.some((shard) => shard.text() === undefined)) {
    log.error(
      {},
      'cannot read the record of host holders; until then an older object can take the host of another namespace',
    );
  }
  const keeper = run.use(new HostKeeper({ ...deps, ...timing, storage, leftOut: deps.cluster?.leftOut }));
  registerMetrics(metrics, keeper, storage);
  admin.debug('hosts', () => keeper.shards);
  // In a cluster, the permission to update the ConfigMaps decides who may do this.
  if (!inCluster) {
    admin.action('hosts', async ({ area = '', namespace = '' }) => {
      await keeper.reassign({ area, namespace });
      return keeper.shards;
    });
  }
  return {
    join: (source) => ({ source: withShards(source, keeper), onHostClaims: (claims) => keeper.take(claims) }),
    async start(progress) {
      const written = keeper.start(progress);
      // A slow API server must not delay the start.
      if (!inCluster) await written;
    },
  };
}

function withShards(source: ObjectSource, keeper: HostKeeper): ObjectSource {
  return {
    start(listener) {
      keeper.follow((index, spec) => {
        listener([
          { type: 'upsert', object: { kind: hostRecordKind, namespace: '', name: String(index), spec, ...noMetadata } },
        ]);
      });
      return source.start(listener);
    },
    [Symbol.asyncDispose]() {
      keeper[Symbol.dispose]();
      return source[Symbol.asyncDispose]();
    },
  };
}

function registerMetrics(metrics: Metrics, keeper: HostKeeper, storage: readonly ShardStorage[]): void {
  metrics.gauge(
    {
      name: 'easegress_operator_hosts',
      help: 'Hosts under strict tenancy: held, reserved for a namespace that no longer claims them, or unrecorded.',
    },
    () => Object.entries(keeper.counts).map(([state, count]): Sample => [{ state }, count]),
  );
  metrics.gauge(
    { name: 'easegress_operator_host_record_bytes', help: 'Size of the largest shard of the record of host holders.' },
    () => Math.max(...storage.map((shard) => Buffer.byteLength(shard.text() ?? ''))),
  );
  metrics.counter(
    { name: 'easegress_operator_host_record_failures_total', help: 'Failed writes of the record of host holders.' },
    () => keeper.failedWrites,
  );
}
