// Connects announced instances to the sessions, the store, the state folder and the pages. Only for an operator that
// reads a folder.

import { join } from 'node:path';
import type { Loop } from '#operator/control/loop/loop.ts';
import type { Sessions } from '#operator/fleet/publish/sessions/sessions.ts';
import type { Store } from '#operator/control/store.ts';
import type { Admin } from '#proxy/common/process/admin.ts';
import { systemClock } from '#proxy/common/process/clock.ts';
import type { Log } from '#proxy/common/process/log.ts';
import type { Metrics, Sample } from '#proxy/common/process/metrics/metrics.ts';
import { InstanceFile } from './instance-file.ts';
import { Instances, type InstanceRow } from './instances.ts';

interface Deps {
  readonly control: { readonly store: Store; readonly sessions: Sessions; readonly loop: Loop };
  readonly admin: Admin;
  readonly metrics: Metrics;
  readonly log: Log;
  readonly run: AsyncDisposableStack;
}

/** Resolves when the saved instances have been compiled. */
export async function openInstances(stateDir: string, { control, admin, metrics, log, run }: Deps): Promise<void> {
  const { sidecars } = control.sessions;
  const file = run.use(new InstanceFile(join(stateDir, 'instances.json'), log));
  const withStatus = (status: InstanceRow['status']): InstanceRow[] =>
    instances.rows().filter((row) => row.status === status);
  const instances: Instances = run.use(
    new Instances({
      apply(events) {
        control.store.apply(events);
        file.save(() => withStatus('UP'));
      },
      clock: systemClock,
      log,
    }),
  );
  for (const { service, report } of await file.read()) instances.take(service, { ...report, state: 'alive' });
  await control.loop.settled();
  sidecars.onInstance = (service, report) => instances.take(service, report);
  run.defer(() => void (sidecars.onInstance = null));
  admin.debug('instances', () => instances.rows());
  metrics.gauge(
    { name: 'easegress_operator_mesh_instances', help: 'Instances that sidecars outside Kubernetes have announced.' },
    () => (['UP', 'OUT_OF_SERVICE'] as const).map((status): Sample => [{ status }, withStatus(status).length]),
  );
  metrics.counter(
    {
      name: 'easegress_operator_mesh_instances_refused_total',
      help: 'Announcements that were ignored because there are too many instances.',
    },
    () => instances.refused,
  );
}
