// Recognises the objects of other programs by their API group. The kind alone is ambiguous: Tekton has a Pipeline,
// Knative a Service, and Istio a Gateway and a ServiceEntry.

import { editDistance } from '#proxy/common/primitives/text/nearest.ts';
import type { Kinds } from './kind.ts';

/**
 * The maximum edit distance of a misspelt group. It must stay below 3, the distance of `networking.gke.io` from
 * `networking.k8s.io`.
 */
const maxTypos = 2;

/**
 * Whether the API group belongs to another program. The result is false for a group that the gateway serves, for a
 * misspelling of such a group, and for `extensions`, the former group of Ingresses.
 */
export function isOtherGroup(apiVersion: unknown, kinds: Kinds): boolean {
  if (typeof apiVersion !== 'string' || /easegress|megaease/i.test(apiVersion)) return false;
  const group = /^([^/]{1,253})\//.exec(apiVersion)?.[1]?.toLowerCase();
  if (group === undefined || group === 'extensions' || group === 'core') return false;
  const served = new Set(kinds.all.flatMap((kind) => (kind.foreign || kind.group === '' ? [] : kind.group)));
  if (served.has(group)) return false;
  // Kubernetes keeps its experimental kinds in groups that end with `x-k8s.io`.
  if (group.endsWith('.x-k8s.io')) return true;
  const isMisspelling = (own: string): boolean =>
    Math.abs(own.length - group.length) <= maxTypos && editDistance(own, group) <= maxTypos;
  return ![...served].some(isMisspelling);
}
