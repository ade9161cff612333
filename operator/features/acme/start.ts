// Starts ACME in an operator: opens the storage, and connects the inventory, the renewer and the status to the control
// plane.

import { systemClock } from '#proxy/common/process/clock.ts';
import { contain } from '#proxy/common/process/contain.ts';
import { connectPolicyFor } from '#operator/control/connect-policy.ts';
import type { Running, StartContext } from '#operator/extension.ts';
import { noAcks } from '#operator/fleet/publish/acks.ts';
import { Inventory } from './inventory.ts';
import { Renewer } from './renewer.ts';
import { describeManager, domainStatuses, managerSummary, registerAcmeMetrics } from './status.ts';
import { openFolderStorage } from './storage/folder.ts';
import { SecretStorage } from './storage/secrets.ts';
import type { Storage, StorageListener } from './storage/storage.ts';
import { setTimeout as sleep } from 'node:timers/promises';

/** How long startup waits for the stored Secrets. If it goes on without them, proxies keep the certificates that they have. */
const storageWaitMs = 10_000;

export async function startAcme(context: StartContext): Promise<Running> {
  const { store, refresh, leadership, run } = context;
  let onStored: StorageListener = () => undefined;
  const storage = await openStorage(context, (names) => onStored(names));
  const inventory = new Inventory(storage);
  let acks = noAcks;
  let domains: ReturnType<typeof domainStatuses> = [];
  let pending: NodeJS.Timeout | undefined;
  // A new error recompiles the whole object that has the name, so errors are passed on in batches.
  const unreported = new Set<string>();
  // The timer batches changes, for longer with many names. It also keeps `store.apply` out of a running compile.
  const changed = (): void => {
    pending ??= setTimeout(
      () =>
        contain({ work: 'feature', feature: 'acme' }, () => {
          pending = undefined;
          if (unreported.size > 0) store.apply(inventory.problemEvents(unreported));
          unreported.clear();
          renewer.reconcile();
          domains = domainStatuses(inventory, renewer);
          refresh([...inventory.managers.keys()]);
        }),
      10 + domains.length / 20,
    );
  };
  const renewer: Renewer = run.use(
    new Renewer({ ...context, inventory, storage, policy: connectPolicyFor(context), acks: () => acks, changed }),
  );
  onStored = (names) => {
    store.apply(inventory.loadRecords(names));
    for (const name of names) unreported.add(name);
    changed();
  };
  onStored([...storage.texts.keys()]);
  store.apply(inventory.problemEvents(unreported));
  run.defer(leadership.onChange(changed));
  run.defer(() => {
    onStored = () => undefined;
    // `pending` must stay set, so that `changed` starts no timer after shutdown.
    pending ??= setTimeout(() => undefined);
    clearTimeout(pending);
  });
  return {
    status: {
      kinds: ['AutoCertManager'],
      take(change) {
        acks = change.acks ?? acks;
        return [];
      },
      describe: (key, input) =>
        describeManager(input, inventory.managers.has(key) ? domains.filter(({ manager }) => manager === key) : null),
      summary: managerSummary,
    },
    compiled(delta) {
      if (!inventory.applyCompile(delta)) return;
      domains = domainStatuses(inventory, renewer);
      changed();
    },
    open: ({ metrics }) => registerAcmeMetrics(metrics, () => domains, renewer),
  };
}

async function openStorage({ cluster, settings, log, run }: StartContext, changed: StorageListener): Promise<Storage> {
  if (cluster === null) return openFolderStorage(settings.stateDir, changed);
  const { podNamespace: namespace, release } = settings;
  const storage = run.use(
    new SecretStorage(
      { client: cluster.client, namespace, release, log, clock: systemClock, random: Math.random },
      changed,
    ),
  );
  await Promise.race([storage.opened, sleep(storageWaitMs, undefined, { ref: false })]);
  return storage;
}
