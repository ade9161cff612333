// Collects each object's status from one of three sources: the status stored in a cluster, an operator's debug page, or
// a compile of files without any proxy.

import { z } from 'zod';
import { type Diagnostic, withoutFacts } from '#proxy/common/contract/diagnostics.ts';
import { kstatusTypes } from '#operator/control/status/writing/kstatus.ts';
import { adoptedController } from '#operator/dialects/gateway-api/compile/options.ts';
import { ingressOfFiles } from '#operator/dialects/ingress/compile/options.ts';
import type { Observed } from '#operator/kubernetes/watch/read-object.ts';
import { gatewayApiKinds } from '#operator/dialects/gateway-api/resources/shared.ts';
import { keyOf, type ObjectKey } from '#operator/resources/object.ts';
import { gatewayApiRow } from './gateway-api-rows.ts';
import type { CheckResult } from '../input/check-input.ts';
import { whyNotOurs } from '#operator/admin/explain/not-ours.ts';
import type { PlacedFinding } from '../input/placed-finding.ts';
import { type ConditionRow, conditionRow, type OperatorPages } from '../input/read-debug.ts';
import type { Input } from '../input/read-input.ts';

export interface ObjectRow extends ObjectKey {
  readonly conditions: readonly ConditionRow[];
  /** The published addresses of an Ingress or Gateway, or the URL of a function. */
  readonly addresses: readonly string[];
  /** Errors and warnings that the conditions do not name. */
  readonly findings: readonly Pick<PlacedFinding, 'severity' | 'code' | 'path' | 'message'>[];
  /** The status is missing or describes an earlier generation. */
  readonly outdated: boolean;
  /** Why it is left to another gateway. */
  readonly notOurs: string | null;
}

export function rowsOfFiles(input: Input, { statuses }: CheckResult): ObjectRow[] {
  const why = reasons(input);
  return [...statuses.values()]
    .filter(({ object }) => input.checked.has(keyOf(object)))
    .map(({ object, conditions, diagnostics }) => {
      const notOurs = why.get(keyOf(object)) ?? null;
      // Whether the object runs is unknown here.
      const shown = isOurs(notOurs, diagnostics) ? conditions.filter(({ type }) => type !== 'Programmed') : [];
      return {
        ...object,
        conditions: shown,
        addresses: [],
        findings: diagnostics.map(withoutFacts),
        outdated: false,
        notOurs,
      };
    });
}

/** No condition is true for an object that belongs to another gateway or whose class is missing. */
function isOurs(notOurs: string | null, findings: readonly Diagnostic[]): boolean {
  return notOurs === null && !findings.some(({ code }) => code === 'IngressClassNotFound');
}

/** By object key. */
function reasons({ objects, compiler }: Input): ReadonlyMap<string, string> {
  const why = whyNotOurs(objects, compiler);
  return new Map(
    objects.flatMap((object) => {
      const reason = why(object);
      return reason === null ? [] : [[keyOf(object), reason]];
    }),
  );
}

export function rowsOfOperator({ statuses }: OperatorPages): ObjectRow[] {
  return statuses.map(({ object, conditions, diagnostics, fields }) => ({
    ...object,
    conditions,
    addresses: urlIn(fields),
    findings: diagnostics.map((found) => ({ ...found }) as ObjectRow['findings'][number]),
    outdated: false,
    notOurs: null,
  }));
}

/** Uses the conditions stored in the objects. An Ingress stores none, so its conditions are computed here. */
export function rowsOfCluster(input: Input, { statuses }: CheckResult): ObjectRow[] {
  const why = reasons(input);
  const { ingress = ingressOfFiles, gateways } = input.compiler;
  const controllers = [ingress.controller, adoptedController(gateways)];
  const rows = input.objects.flatMap((object): ObjectRow[] => {
    const key = keyOf(object);
    const observed = input.observed.get(key);
    const checked = statuses.get(key);
    if (observed === undefined || checked === undefined || !input.checked.has(key)) return [];
    const { kind, namespace, name, generation } = object;
    const findings = checked.diagnostics.map(withoutFacts);
    const notOurs = why.get(key) ?? null;
    if (kind === 'Ingress') {
      const about = isOurs(notOurs, findings)
        ? checked.conditions.filter(({ type }) => type !== 'Programmed')
        : checked.conditions.filter(({ reason }) => reason === 'IngressClassNotFound');
      const conditions = about.map((condition) => ({ ...condition, observedGeneration: generation }));
      const addresses = addressesOf(observed);
      return [{ kind, namespace, name, conditions, addresses, findings, outdated: false, notOurs }];
    }
    if (kind === 'KnativeIngress' && notOurs === null) {
      const about = checked.conditions.filter(({ type }) => type !== 'Programmed');
      const { conditions: stored, observedGeneration } = knativeStatus.parse(observed.status);
      const ready = stored.filter(({ type }) => type === 'Ready');
      const conditions = [...about, ...ready.map((one) => ({ ...one, type: 'Programmed', observedGeneration }))];
      const outdated = observedGeneration !== generation;
      return [{ kind, namespace, name, conditions, addresses: [], findings, outdated, notOurs }];
    }
    if (gatewayApiKinds.has(kind) && notOurs === null) {
      const stored = gatewayApiRow(checked, observed.status, { controllers, generation });
      return [{ kind, namespace, name, ...stored, findings, notOurs }];
    }
    const conditions = notOurs === null ? conditionsOf(observed, input.className) : [];
    const outdated =
      notOurs === null && !conditions.some(({ observedGeneration }) => observedGeneration === generation);
    return [{ kind, namespace, name, conditions, addresses: urlIn(observed.status), findings, outdated, notOurs }];
  });
  return (input.compiler.namespaces ?? []).length === 0 ? rows : rows.map(withoutRefutedErrors);
}

/**
 * Drops errors found here if the stored status contradicts them. The operator sees namespaces that this command may
 * not.
 */
function withoutRefutedErrors(row: ObjectRow): ObjectRow {
  const { conditions, findings, outdated } = row;
  const isProgrammed = !outdated && conditions.some(({ type }) => type === 'Programmed');
  const isFine = isProgrammed && conditions.every(({ status }) => status === 'True');
  if (!isFine) return row;
  return {
    ...row,
    findings: findings.filter(({ severity, code }) => severity !== 'error' && code !== 'ParentNotServed'),
  };
}

function urlIn(status: Readonly<Record<string, unknown>> | null | undefined): string[] {
  const url = status?.['url'];
  return typeof url === 'string' ? [url] : [];
}

/** Its condition Ready is shown as Programmed. */
const knativeStatus = z.object({
  observedGeneration: z.number().catch(0),
  conditions: z.array(conditionRow).catch([]),
});

const ownStatus = z.object({
  conditions: z.array(conditionRow).default([]),
  classes: z.array(z.object({ className: z.string(), conditions: z.array(conditionRow).default([]) })).default([]),
});

/** Several classes may use a Pipeline, and each class has its own conditions on it. */
function conditionsOf({ status }: Observed, className: string): readonly ConditionRow[] {
  const read = ownStatus.safeParse(status);
  if (!read.success) return [];
  const { conditions, classes } = read.data;
  const own = classes.find((one) => one.className === className)?.conditions ?? conditions;
  return own.filter(({ type }) => !kstatusTypes.has(type));
}

const ingressStatus = z.object({
  loadBalancer: z.object({
    ingress: z.array(z.object({ ip: z.string().optional(), hostname: z.string().optional() })),
  }),
});

function addressesOf({ status }: Observed): string[] {
  const read = ingressStatus.safeParse(status);
  return read.success ? read.data.loadBalancer.ingress.map(({ ip, hostname }) => ip ?? hostname ?? '') : [];
}
