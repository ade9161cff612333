// Starts ACME in an operator: opens the storage, and connects the inventory, the renewer and the status to the control
// plane. Everything that may call for an order leads to one update, which a timer batches:
//
//   storage, compile, leadership, renewer ──scheduleUpdate()──▶ waiting ──timer──▶ update() ──▶ idle
//
// Changes while the timer waits join its batch. After shutdown, no update is scheduled.

import { setTimeout as sleep } from 'node:timers/promises';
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

/** How long startup waits for the stored Secrets. If it goes on without them, proxies keep the certificates that they have. */
const storageWaitMs = 10_000;

/** An update visits every domain, so batches last longer with many domains. */
const minBatchMs = 10;
const batchMsPerDomain = 0.05;

export async function startAcme(context: StartContext): Promise<Running> {
  const { store, refresh, leadership, run } = context;
  // The storage may report changes while it opens. Those are ignored, because everything is loaded afterwards.
  let onStored: StorageListener = () => undefined;
  const storage = await openStorage(context, (names) => onStored(names));
  const inventory = new Inventory(storage);
  let acks = noAcks;
  let domains: ReturnType<typeof domainStatuses> = [];
  let timer: NodeJS.Timeout | undefined;
  let isShutDown = false;
  // A new error recompiles the whole object that has the name, so errors are passed on in batches.
  const unreported = new Set<string>();
  const update = (): void => {
    timer = undefined;
    if (unreported.size > 0) store.apply(inventory.problemEvents(unreported));
    unreported.clear();
    renewer.reconcile();
    domains = domainStatuses(inventory, renewer);
    refresh([...inventory.managers.keys()]);
  };
  // The timer also keeps `store.apply` out of a running compile.
  const scheduleUpdate = (): void => {
    if (isShutDown || timer !== undefined) return;
    const delayMs = minBatchMs + domains.length * batchMsPerDomain;
    timer = setTimeout(() => contain({ work: 'feature', feature: 'acme' }, update), delayMs);
  };
  const policy = connectPolicyFor(context);
  const renewer: Renewer = run.use(
    new Renewer({ ...context, inventory, storage, policy, acks: () => acks, changed: scheduleUpdate }),
  );
  onStored = (names) => {
    store.apply(inventory.loadRecords(names));
    for (const name of names) unreported.add(name);
    scheduleUpdate();
  };
  onStored([...storage.texts.keys()]);
  store.apply(inventory.problemEvents(unreported));
  run.defer(leadership.onChange(scheduleUpdate));
  run.defer(() => {
    isShutDown = true;
    onStored = () => undefined;
    clearTimeout(timer);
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
      scheduleUpdate();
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
