// Describes the trouble of the Kubernetes source's watches, and decides when that trouble makes a replica stale.

import type { WatchFailure } from '#operator/kubernetes/watch/failing-time.ts';
import type { Trouble } from '#operator/kubernetes/watch/trouble.ts';
import type { ResourceKind } from '#operator/resources/kind.ts';

interface WatchPlace {
  readonly kind: ResourceKind;
  /** `` = all. */
  readonly namespace: string;
  /** The namespace is only read for the GlobalFilters of the class. */
  readonly isForClass?: boolean;
}

interface FailingWatch extends WatchPlace {
  readonly listWatch: { readonly failure: WatchFailure | null; readonly size: number };
}

/** A required watch that is failing, so that the replica misses the changes of its kind. */
export interface RequiredFailure {
  readonly kind: string;
  readonly ms: number;
  readonly reason: Trouble['kind'];
  /** The cause and the remedy. */
  readonly line: string;
}

/** Returns the longest failure first. `mayLeaveOut` says whether the operator works without a namespace. */
export function requiredFailures(
  watches: readonly FailingWatch[],
  mayLeaveOut: (namespace: string) => boolean,
): RequiredFailure[] {
  const failures = watches.flatMap((watch) => {
    const { kind, namespace, isForClass = false, listWatch } = watch;
    const { failure, size } = listWatch;
    if (failure === null || kind.foreign) return [];
    const { trouble } = failure;
    // An optional kind or a namespace may be missing or forbidden for good. That is harmless unless the watch knows objects.
    const isDispensable = (kind.optional !== undefined || isForClass || mayLeaveOut(namespace)) && size === 0;
    const ms = isDispensable ? failure.unansweredMs : failure.ms;
    return ms === 0 ? [] : { kind: kind.kind, ms, reason: trouble.kind, line: lineOf(watch, trouble) };
  });
  return failures.toSorted((a, b) => b.ms - a.ms);
}

export function lineOf({ kind, namespace, isForClass }: WatchPlace, trouble: Trouble | null): string {
  const where = namespace === '' ? '' : ` in namespace ${namespace}`;
  const group = kind.group === '' ? '' : `.${kind.group}`;
  const loss = isForClass
    ? 'the operator cannot see these objects, which may protect all Ingresses of a class'
    : kind.optional;
  const without = loss === undefined ? '' : `; until then ${loss}`;
  const verbs = kind.fetch === 'referenced' ? 'get, list and watch' : 'list and watch';
  const what = `${kind.plural}${group}${where}`;
  const remedies: Readonly<Record<Trouble['kind'], string>> = {
    forbidden: `grant \`${verbs}\` on ${what} to the operator's ServiceAccount${without}`,
    absent: `install the CRD ${kind.plural}${group}`,
    unauthorized:
      "restart the operator's Pods if their ServiceAccount was created again, or check the token or the kubeconfig",
    failed: 'retrying',
    unreachable: 'retrying',
  };
  if (trouble === null) return `${what} are being listed`;
  return `${what} cannot be read: ${trouble.message}; ${remedies[trouble.kind]}`;
}
