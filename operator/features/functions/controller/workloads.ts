// The desired workloads of a function, and what the existing workloads show about a revision.
//
// A container function keeps a Deployment and a Service for its newest revision and for each revision that has been
// ready, so that `traffic` can return to it immediately. Revisions that get no requests are scaled to zero.

import { durationMs } from '#proxy/common/primitives/schema/duration.ts';
import type { FunctionSpec } from '../resources/spec.ts';
import type { ScalePolicy } from './autoscaler.ts';
import type { Instances } from './backend.ts';
import {
  cpuAutoscalerOf,
  deploymentOf,
  knativeServiceOf,
  defaultMaxReplicas,
  serviceOf,
  type Manifest,
} from './manifests.ts';
import type { Workload } from './read-workload.ts';
import { currentRevision, latestReady, routedRevisions } from './revisions.ts';
import type { ScaledRevision } from './scaling.ts';
import type { KnownFunction, Revision } from './table.ts';

export interface Planning {
  readonly known: KnownFunction;
  readonly spec: FunctionSpec;
  readonly present: readonly Workload[];
  /** Hands revisions to the autoscaler, and returns their replicas by name. */
  readonly scale: (revisions: readonly ScaledRevision[]) => ReadonlyMap<string, number>;
}

/** How long a revision keeps its Pods after its traffic has moved to another. */
const retiredMs = 15_000;

export function containerWorkloads({ known, spec, present, scale }: Planning): Manifest[] {
  const { namespace, name, revisions } = known;
  const routed = routedRevisions(spec, revisions);
  const scaleOf = (revision?: Revision): number | undefined =>
    present.find((each) => each.kind === 'Deployment' && each.name === revision?.name)?.scale;
  // A revision that will take over all requests starts with as many Pods as serve them now.
  const takesOver = spec.traffic.every(({ latest, percent }) => latest || percent === 0);
  const first = Math.max(spec.scale.initial, spec.scale.min, takesOver ? (scaleOf(latestReady(revisions)) ?? 0) : 0);
  const runs = spec.state === 'running';
  const byCpu = (revision: Revision): boolean => runs && spec.scale.metric === 'cpu' && routed.has(revision.name);

  const kept = revisions.filter((each, index) => index === 0 || each.ready || routed.has(each.name));
  const scaled = kept.filter((each) => runs && each.ready && !byCpu(each));
  const wanted = scale(
    scaled.map((each) => ({
      labels: { namespace, function: name, revision: each.name },
      policy: policyOf(spec, routed.has(each.name)),
      start: scaleOf(each) ?? 0,
    })),
  );
  const replicasOf = (revision: Revision): number => {
    if (!runs) return 0;
    // A HorizontalPodAutoscaler leaves a Deployment with 0 replicas alone.
    return wanted.get(revision.name) ?? (scaleOf(revision) || Math.min(first, spec.scale.max || defaultMaxReplicas));
  };
  return kept.flatMap((revision) => {
    if (revision.template === null) return [];
    const running = { name, spec, revision: revision.name, template: revision.template };
    const autoscaler = byCpu(revision) ? [cpuAutoscalerOf(running)] : [];
    return [deploymentOf(running, replicasOf(revision)), serviceOf(running), ...autoscaler];
  });
}

function policyOf({ scale, concurrency }: FunctionSpec, isRouted: boolean): ScalePolicy {
  const metric = scale.metric === 'rps' ? 'rps' : 'concurrency';
  const aimed = (scale.target * scale.utilization) / 100;
  return {
    min: isRouted ? scale.min : 0,
    max: scale.max || defaultMaxReplicas,
    metric,
    target: metric === 'concurrency' && concurrency > 0 ? Math.min(aimed, concurrency) : aimed,
    concurrency,
    windowMs: durationMs(scale.window),
    idleMs: isRouted ? durationMs(scale.idleTimeout) : retiredMs,
  };
}

/** Null while the revision for the current spec does not exist. Knative itself keeps the last ready one serving. */
export function knativeWorkloads({ known, spec }: Pick<Planning, 'known' | 'spec'>): Manifest[] | null {
  const [newest] = known.revisions;
  if (newest?.template === null) return [];
  const current = currentRevision(known);
  if (current === undefined || current.template === null) return null;
  return [knativeServiceOf({ name: known.name, spec, revision: current.name, template: current.template })];
}

/** `present`: the function's own workloads, and its Pods. */
export function instancesOf(spec: FunctionSpec, revision: Revision, present: readonly Workload[]): Instances {
  const own = present.filter((each) => each.revision === revision.name && !each.terminating);
  if (spec.runtime === 'knative') {
    const service = own.find(({ kind }) => kind === 'KnativeService');
    const awaits = service?.awaits || 'Waiting for Knative.';
    return { isUp: service?.ready === 1, counts: null, problem: service?.problem ?? null, awaits };
  }
  const deployment = own.find(({ kind }) => kind === 'Deployment');
  const { replicas = 0, ready = 0, scale = 0 } = deployment ?? {};
  const causes = [...own.filter(({ kind }) => kind === 'Pod'), ...(deployment === undefined ? [] : [deployment])];
  return {
    isUp: ready > 0 && own.some(({ kind }) => kind === 'Service'),
    counts: { replicas, ready },
    problem: ready > 0 || scale === 0 ? null : (causes.find(({ problem }) => problem !== null)?.problem ?? null),
    awaits: 'Waiting for the first Pod to become ready.',
  };
}
