// Connects purges to the sessions and to the place where they are requested.

import { systemClock } from '#proxy/common/process/clock.ts';
import type { Running, StartContext } from '#operator/extension.ts';
import { watchPurges } from './cluster-purges.ts';
import { acceptLocalPurges } from './local-purges.ts';
import { Purges } from './purges.ts';

export function startPurges({
  settings,
  cluster,
  store,
  sessions,
  compiler,
  compiling,
  log,
  run,
}: StartContext): Running {
  const purges = run.use(new Purges({ sessions, units: () => compiler.units(), clock: systemClock }));
  return {
    open({ admin, metrics, fleet, run: opened }) {
      if (cluster === null) acceptLocalPurges(admin, { store, purges });
      else {
        const uidOf = (key: string): string => cluster.source.observed(key)?.uid ?? '';
        opened.defer(
          watchPurges({ settings, kinds: compiling.kinds, client: cluster.client, store, purges, uidOf, log }),
        );
      }
      if (fleet === null) return;
      metrics.gauge(
        { name: 'easegress_operator_purges_kept', help: 'Purges kept for proxies that connect later.' },
        () => purges.size,
      );
    },
  };
}
