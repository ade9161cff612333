// Connects purges to the sessions and to the place where they are requested.

import type { Store } from '#operator/control/store.ts';
import { nearest } from '#proxy/common/primitives/text/nearest.ts';
import type { Admin } from '#proxy/common/process/admin.ts';
import { systemClock } from '#proxy/common/process/clock.ts';
import type { Running, StartContext } from '#operator/extension.ts';
import { watchPurges } from './cluster-purges.ts';
import { parseJson, purgeSchema } from './messages.ts';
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

// Accepts purges on the debug port of an operator that reads a folder. That port listens only on loopback and refuses
// browsers.
function acceptLocalPurges(admin: Admin, { store, purges }: { readonly store: Store; readonly purges: Purges }): void {
  admin.action('purge', ({ kind = '', namespace = '', name = '', purge: text }) => {
    const purge = parseJson(purgeSchema, text);
    if (purge === undefined) return { error: 'the purge is invalid; use the `easegress purge` of this version' };
    const object = store.get(`${kind}/${namespace}/${name}`);
    if (object !== undefined) return purges.run(object, purge);
    const near = nearest(
      name,
      store
        .list(kind)
        .filter((each) => each.namespace === namespace)
        .map((each) => each.name),
    );
    return {
      error: `there is no ${kind} ${namespace}/${name}; ${near === null ? 'check the name and --namespace' : `did you mean ${near}?`}`,
    };
  });
}
