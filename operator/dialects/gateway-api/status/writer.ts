// Writes the status of the Gateway API's objects, and removes ours from those that are no longer ours.

import { gatewayApiKinds } from '../resources/shared.ts';
import { programmedHolder } from './body.ts';
import { concerns } from './findings.ts';
import type { ObjectStatus } from '#operator/control/status/object-status.ts';
import { BundleWatch } from './bundle-watch.ts';
import { gatewayApiWrite, type GatewayApiOptions } from './desired.ts';
import { type WriterDeps, later, type KindWriter, pendingMs } from '#operator/control/status/writing/kind-writer.ts';

/**
 * The status of these kinds changes with each route that is attached or removed, so it is written at most once a
 * second.
 */
const countsRoutes: ReadonlySet<string> = new Set(['Gateway', 'ListenerSet']);
const countIntervalMs = 1000;

export function gatewayWriter(deps: WriterDeps, options: Omit<GatewayApiOptions, 'bundle'>): KindWriter {
  const { client, clock, statuses, recheck } = deps;
  const recheckGateways = (): void => {
    for (const [key, { gatewayApi }] of statuses.all) {
      if (gatewayApi?.kind === 'class' || gatewayApi?.kind === 'gateway') recheck(key);
    }
  };
  const bundle = new BundleWatch({ client, clock, changed: recheckGateways });
  // The GatewayClass of an older bundle has no `supportedFeatures`.
  let listsFeatures = true;
  const failed = ({ message }: Error): void => {
    if (message.includes('.status.supportedFeatures')) listsFeatures = false;
  };
  // The source of the addresses ends together with the writer, so this needs no unsubscribing.
  options.ownAddresses?.onChange(recheck);
  return {
    kinds: [...gatewayApiKinds],
    attempt(write) {
      const { status, present, owned } = write;
      const isClass = status.gatewayApi?.kind === 'class';
      if (isClass) bundle.start();
      const known = { ...options, bundle, sharedAddresses: deps.addresses(), listsFeatures, now: deps.wallClock() };
      const wanted = gatewayApiWrite(status, { status: present, owned }, known);
      if (wanted === null) return write.settled();
      const left = isClass ? 0 : write.termWait(wanted.doubt === 'missing');
      if (left > 0) return later(left);
      const wait = wanted.doubt === 'pending' ? write.wait(pendingMs) : 0;
      if (wait > 0) return later(wait);
      const pause = countsRoutes.has(write.object.kind) ? write.waitAfterWrite(countIntervalMs) : 0;
      return pause > 0 ? later(pause) : write.apply(wanted.body, wanted.id, failed);
    },
    storedConditions: (status) => programmedHolder(status, options),
    unreported,
    reset() {
      bundle.stop();
      listsFeatures = true;
    },
  };
}

/** A Gateway without a class has no conditions, and a route has none for a parent that does not exist. */
function unreported({ object, diagnostics, gatewayApi }: ObjectStatus): ObjectStatus['diagnostics'] {
  // An Event needs a namespace.
  if (object.kind === 'GatewayClass') return [];
  if (gatewayApi === undefined) return diagnostics;
  if (gatewayApi.kind !== 'parents') return [];
  return diagnostics.filter(({ path }) => !gatewayApi.entries.some(({ parent }) => concerns(path, parent)));
}
