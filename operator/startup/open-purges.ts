// Accepts requests to purge the cache: annotations in a cluster, the debug port otherwise. Called by the composition root.

import { watchPurges } from '#operator/purge/cluster-purges.ts';
import { acceptLocalPurges } from '#operator/purge/local-purges.ts';
import type { OperatorSettings } from '#operator/settings/settings.ts';
import type { Control } from './control.ts';
import type { OperatorKit } from './kit.ts';

export function openPurges(settings: OperatorSettings, control: Control, kit: OperatorKit): void {
  const { client, cluster, admin, metrics, log, run } = kit;
  const { store, purges } = control;
  const uidOf = (key: string): string => cluster?.observed(key)?.uid ?? '';
  if (client === null) acceptLocalPurges(admin, control);
  else run.defer(watchPurges({ settings, client, store, purges, uidOf, log }));
  metrics.gauge(
    { name: 'easegress_operator_purges_kept', help: 'Purges kept for proxies that connect later.' },
    () => purges.size,
  );
}
