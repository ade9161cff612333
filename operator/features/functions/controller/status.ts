// The status of a function. Pure. Besides the three conditions that every object has:
//
//   ResourcesReady  the newest revision has become ready, and none that gets requests is failing
//   Routed          proxies send requests to the revisions in `traffic`
//   Ready           all of the above; Unknown during a rollout, in which the previous revision serves
//   Active          it has instances; this does not affect Ready

import type { FunctionSpec } from '../resources/spec.ts';
import {
  conditionReasons,
  conditionsOf,
  conditionTypes,
  type Condition,
  type ConditionInput,
  type ConditionType,
} from '#operator/control/status/conditions.ts';
import { conditionsSummary } from '#operator/control/status/print.ts';
import type { Described, ObjectStatus } from '#operator/control/status/object-status.ts';
import type { Diagnostic } from '#proxy/common/contract/diagnostics.ts';
import { sameValue } from '#proxy/common/primitives/same-value.ts';
import type { Instances, Problem } from './backend.ts';
import { currentRevision, latestReady, routedRevisions, trafficOf } from './revisions.ts';
import type { KnownFunction } from './table.ts';

export interface FunctionFacts {
  readonly known: KnownFunction;
  readonly input: ConditionInput;
  /** By the name of the revision. */
  readonly instances: ReadonlyMap<string, Instances>;
  readonly refusal: Problem | null;
  readonly urls: readonly string[];
  /** Knative has revisions of its own; null for other runtimes. */
  readonly mirrored: Readonly<Record<string, unknown>> | null;
}

interface Verdict extends Problem {
  readonly status: Condition['status'];
}

const yes = (reason: string): Verdict => ({ status: 'True', reason, message: '' });
const no = (reason: string, message: string): Verdict => ({ status: 'False', reason, message });
const deploying = (message: string): Verdict => ({ status: 'Unknown', reason: 'Deploying', message });
const stopped = no('Stopped', 'The function is stopped; set `state: running` to start it.');

export function functionStatus(facts: FunctionFacts): Required<Pick<Described, 'conditions' | 'fields'>> {
  const { known, input, instances, urls } = facts;
  const { spec, revisions } = known;
  const common = conditionsOf(input);
  const fault = common.find(({ type, status }) => type !== conditionTypes.programmed && status === 'False');
  const latest = latestReady(revisions)?.name;
  const resources = resourcesOf(facts, fault);
  const routed = routingOf(common, input, spec);
  const ready = readinessOf(spec, [...(fault === undefined ? [] : [fault]), resources, routed]);
  const counted = [...instances.values()].flatMap(({ counts }) => counts ?? []);
  const replicas = counted.reduce((sum, counts) => sum + counts.replicas, 0);
  const readyReplicas = counted.reduce((sum, counts) => sum + counts.ready, 0);
  const active = replicas > 0 ? yes('Active') : no('ScaledToZero', 'The function has no instances.');

  const condition = (type: ConditionType, { status, reason, message }: Verdict): Condition => ({
    type,
    status,
    reason: conditionReasons.named(reason),
    message,
    observedGeneration: input.generation,
  });
  const conditions = [
    ...common,
    condition(conditionTypes.resourcesReady, resources),
    condition(conditionTypes.routed, routed),
    condition(conditionTypes.ready, ready),
    ...(counted.length === 0 ? [] : [condition(conditionTypes.active, active)]),
  ];
  const fields = {
    observedGeneration: input.generation,
    state: stateOf(spec, ready, latest !== undefined),
    ...(urls.length === 0 ? {} : { url: urls[0], addresses: urls }),
    ...(counted.length === 0 ? {} : { replicas, readyReplicas }),
    ...(facts.mirrored ?? revisionFields(known)),
  };
  return { conditions, fields };
}

function revisionFields({ spec, revisions }: KnownFunction): Readonly<Record<string, unknown>> {
  const [newest, latest] = [revisions[0], latestReady(revisions)];
  if (spec === null || newest === undefined) return {};
  const serving = latest === undefined ? {} : { latestReadyRevision: latest.name, traffic: trafficOf(spec, revisions) };
  return { latestCreatedRevision: newest.name, ...serving };
}

function resourcesOf({ known, instances, refusal }: FunctionFacts, fault: Condition | undefined): Verdict {
  const { spec, template, revisions } = known;
  const missing = fault?.type === conditionTypes.resolvedRefs && missingValues.has(fault.reason);
  if (missing) return no('ConfigMissing', fault.message);
  if (spec === null || template === null) return no('Refused', 'The function has errors, so it gets no new revision.');
  if (refusal !== null) return no(refusal.reason, refusal.message);
  const current = currentRevision(known);
  if (current === undefined) return deploying('A new revision is being created.');
  const about = (name: string, text: string): string => (spec.runtime === 'knative' ? text : `${name}: ${text}`);
  for (const name of [current.name, ...routedRevisions(spec, revisions)]) {
    const problem = instances.get(name)?.problem ?? null;
    if (problem !== null) return no(problem.reason, about(name, problem.message));
  }
  // A change of `traffic` or `scale` is a rollout in Knative, although it is not a new revision here.
  if (spec.runtime === 'knative' ? instances.get(current.name)?.isUp === true : current.ready)
    return yes('ResourcesReady');
  return spec.state === 'stopped' ? stopped : deploying(about(current.name, instances.get(current.name)?.awaits ?? ''));
}

const missingValues: ReadonlySet<string> = new Set(['ValueNotFound', 'ValueInvalid']);
const conflicts: ReadonlySet<string> = new Set([
  'RouteConflict',
  'HostConflict',
  'HostNotGranted',
  'ForeignProtection',
]);

/**
 * Why requests for the function's route do not reach the function, or null if they do. The condition `Routed` cannot be
 * used for this: it also reports the findings about a refused edit, although the earlier version keeps its route.
 */
export function routeFaultOf(
  input: ConditionInput,
  spec: FunctionSpec | null,
  refusedEdit: readonly Diagnostic[],
): string | null {
  const diagnostics = input.diagnostics.filter((found) => !refusedEdit.some((refusal) => sameValue(refusal, found)));
  const served = { ...input, diagnostics };
  const { status, message } = routingOf(conditionsOf(served), served, spec);
  return status === 'False' ? message : null;
}

export function isNotPublic({ diagnostics }: Pick<ConditionInput, 'diagnostics'>): boolean {
  return diagnostics.some(({ code }) => code === 'FunctionNotPublic');
}

function routingOf(common: readonly Condition[], { diagnostics }: ConditionInput, spec: FunctionSpec | null): Verdict {
  const conflict = diagnostics.find(({ code }) => conflicts.has(code));
  if (conflict !== undefined) return no('HostConflict', conflict.message);
  const programmed = common.find(({ type }) => type === conditionTypes.programmed);
  if (programmed === undefined || programmed.status === 'Unknown') {
    return { status: 'Unknown', reason: 'GatewayNotReady', message: 'Not all proxies have the current route yet.' };
  }
  if (programmed.status === 'True') return yes('Routed');
  const { reason, message } = programmed;
  // Pipelines that call it may be applied later.
  if (reason === conditionReasons.unused && (spec?.route.visibility === 'none' || isNotPublic({ diagnostics })))
    return yes('NoRoute');
  return no(reason === conditionReasons.noProxy ? 'NoGateway' : reason, message);
}

function readinessOf(spec: FunctionSpec | null, parts: readonly Verdict[]): Verdict {
  if (spec?.state === 'stopped') return stopped;
  const failed = parts.find(({ status }) => status === 'False');
  if (failed !== undefined) return no(failed.reason, failed.message);
  const open = parts.find(({ status }) => status === 'Unknown');
  return open === undefined ? yes('Ready') : deploying(open.message);
}

/** A rollout is not a failure, because the previous revision serves. */
function stateOf(spec: FunctionSpec | null, ready: Verdict, hasServed: boolean): string {
  if (spec?.state === 'stopped') return 'inactive';
  if (ready.status === 'False') return 'failed';
  return hasServed ? 'active' : 'initial';
}

/** A one-line summary of the status. It omits the number of instances, so that scaling does not print a new line. */
export function functionSummary({ conditions, fields }: ObjectStatus): string | null {
  const ready = conditions.find(({ type }) => type === conditionTypes.ready);
  if (ready === undefined) return null;
  const { url, latestReadyRevision: revision, state } = fields ?? {};
  if (state === 'inactive') return 'stopped';
  const own = conditions.filter(({ type }) => type === conditionTypes.accepted || type === conditionTypes.resolvedRefs);
  const texts = [conditionsSummary(own)].filter((text) => text !== '');
  const at = typeof url === 'string' ? ` at ${url}` : '';
  if (ready.status === 'True') return [...texts, `live${at}, revision ${String(revision)}`].join('; ');
  if (own.every(({ status }) => status === 'True')) {
    texts.push(`${ready.status === 'False' ? `not ready (${ready.reason})` : 'deploying'}, ${ready.message}`);
  }
  if (typeof revision === 'string') texts.push(`last ready revision: ${revision}`);
  return texts.join('; ');
}
