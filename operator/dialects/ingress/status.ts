// Writes the address of an Ingress once its routes and endpoints are acknowledged. It then stays while the Ingress is ours.
// A valid Ingress without routes, such as a canary or one whose hosts others have, gets the address too, because deployment
// tools wait for it.

import type { RawObject } from '#operator/resources/object.ts';
import { type Condition, conditionTypes } from '#operator/control/status/conditions.ts';
import type { StatusTable } from '#operator/control/status/status.ts';
import {
  type WriterDeps,
  type StatusWrite,
  later,
  type KindWriter,
} from '#operator/control/status/writing/kind-writer.ts';
import { presentAddresses } from '#operator/control/status/writing/status-body.ts';
import { nothing, type Attempt } from '#operator/kubernetes/writes/write-queue.ts';

/** Time to wait for a backend's first addresses. */
const backendsMs = 10_000;
/** Time for older Ingresses with the same paths to disappear, so that a replacement is served when it gets its address. */
const takenMs = 20_000;

/** Findings which mean that this operator does not serve the Ingress at all. */
const aboutClass: ReadonlySet<string> = new Set(['IngressClassNotFound', 'ParametersNotSupported']);

/** `leavesStatus`: whether another controller writes the status of an Ingress, although we serve it. */
export function ingressWriter(
  deps: WriterDeps,
  leavesStatus: (object: RawObject) => boolean = () => false,
): KindWriter {
  return {
    kinds: ['Ingress'],
    attempt(write) {
      const { key, object, status } = write;
      // Even our own address stays until the other controller replaces it: without any, external-dns deletes the host.
      if (leavesStatus(object)) return write.leave();
      // An object of our class without units has findings that explain why; one of another class has none.
      const isOurs = deps.statuses.hasUnits(key) || status.diagnostics.some(({ code }) => !aboutClass.has(code));
      return isOurs ? attemptAddresses(write, deps) : write.withdraw();
    },
    unreported: ({ diagnostics }) => diagnostics,
  };
}

function attemptAddresses(write: StatusWrite, deps: WriterDeps): Attempt {
  const addresses = deps.addresses();
  if (addresses.length === 0) return nothing;
  if (!write.owned) {
    const wait = untilReached(write, deps.statuses);
    if (wait === null) return nothing;
    if (wait > 0) return later(wait);
  }
  // Another controller may have written an identical status.
  if (write.owned && JSON.stringify(presentAddresses(write.present)) === JSON.stringify(addresses))
    return write.settled();
  return write.apply({ loadBalancer: { ingress: addresses } }, addresses);
}

/** Milliseconds until an address may be published; null = wait for a change. */
function untilReached(write: StatusWrite, statuses: StatusTable): number | null {
  const { key } = write;
  const { conditions, diagnostics } = write.status;
  const holds = (wanted: Condition['type']): boolean =>
    conditions.some(({ type, status }) => type === wanted && status === 'True');
  const taken = diagnostics.some(({ code }) => code === 'AllPathsTaken');
  const isSound = diagnostics.every(({ severity, code }) => severity !== 'error' && code !== 'HostPending');
  const idle = taken || (!statuses.hasUnits(key) && isSound);
  if (!idle && !holds(conditionTypes.programmed)) return null;
  const left = write.termWait();
  if (left > 0) return left;
  // A backend without endpoints must not hold back the address for ever.
  const limit = taken ? write.wait(takenMs, 'taken') : write.wait(backendsMs, 'backends');
  const wait = holds(conditionTypes.resolvedRefs) && !taken && statuses.reached(key) ? 0 : limit;
  write.awaitProxies(wait > 0);
  return wait;
}
