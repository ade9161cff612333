// What operators have written to the ring's API server: the status of objects, Events, and the lines of its audit log.

import { readFile } from 'node:fs/promises';
import { inject } from 'vitest';
import type { Member } from '../gateway/fleet.ts';
import type { ClusterObject, TestNamespace } from './test-namespace.ts';

export interface WrittenCondition {
  readonly type: string;
  readonly status: string;
  readonly reason: string;
  readonly message: string;
  readonly observedGeneration: number;
  readonly lastTransitionTime: string;
}

export function conditionsOf(object: ClusterObject): readonly WrittenCondition[] {
  const { conditions, classes } = (object['status'] ?? {}) as {
    conditions?: readonly WrittenCondition[];
    classes?: readonly { readonly conditions: readonly WrittenCondition[] }[];
  };
  return conditions ?? classes?.[0]?.conditions ?? [];
}

export function conditionOf(object: ClusterObject, type: string): WrittenCondition | undefined {
  return conditionsOf(object).find((condition) => condition.type === type);
}

/** For example `True, 3`: the status of Programmed, followed by the observed generation. */
export async function programmed(namespace: TestNamespace, kind: string, name: string): Promise<string> {
  const { status, observedGeneration, reason } = conditionOf(await namespace.get(kind, name), 'Programmed') ?? {};
  if (status === undefined) return 'nothing';
  return status === 'True' ? `True, ${observedGeneration}` : `${status} ${reason}, ${observedGeneration}`;
}

/** Addresses, separated by spaces. */
export async function addressesOf(namespace: TestNamespace, name: string): Promise<string> {
  const { loadBalancer } = ((await namespace.get('Ingress', name))['status'] ?? {}) as {
    loadBalancer?: { ingress?: readonly { ip?: string; hostname?: string }[] };
  };
  return (loadBalancer?.ingress ?? []).map(({ ip, hostname }) => ip ?? hostname).join(' ');
}

/** The field manager for status that tests write themselves. */
const somebody = 'somebody-else';

export interface AuditLine {
  readonly verb: string;
  readonly user: { readonly username: string };
  readonly objectRef: { readonly resource: string; readonly name?: string; readonly subresource?: string };
  readonly responseStatus: { readonly code: number };
  readonly requestURI: string;
}

/** Writes in the namespace by an operator so far, in order. */
export async function operatorWrites(namespace: TestNamespace): Promise<readonly AuditLine[]> {
  const { auditLog } = inject('apiServer');
  const lines = (await readFile(auditLog, 'utf8')).split('\n').filter((line) => line.includes(`"${namespace.name}"`));
  return lines
    .map((line) => JSON.parse(line) as AuditLine)
    .filter(({ objectRef: { resource, subresource }, requestURI, user }) => {
      // The API server sometimes writes the Event ClusterIPNotAllocated for a Service that it has just created.
      const somebodyElse = requestURI.includes(`fieldManager=${somebody}`) || user.username === 'system:apiserver';
      return (subresource === 'status' || resource === 'events') && !somebodyElse;
    });
}

export interface WrittenEvent {
  readonly reason: string;
  readonly note: string;
  readonly regarding: { readonly kind: string; readonly name: string; readonly uid: string };
  readonly reportingController: string;
  readonly series?: { readonly count: number };
}

/** The operator's Events. The API server also writes some, if its periodic check of cluster IPs meets a new Service. */
export async function eventsIn(namespace: TestNamespace): Promise<readonly WrittenEvent[]> {
  const path = `/apis/events.k8s.io/v1/namespaces/${namespace.name}/events`;
  const { items } = (await namespace.client.request({ path })) as { items: readonly WrittenEvent[] };
  return items.filter(({ reportingController }) => reportingController === 'easegress.megaease.com/operator');
}

/** Writes an object's status as another field manager. */
export async function writeStatus(
  namespace: TestNamespace,
  kind: string,
  name: string,
  status: Readonly<Record<string, unknown>>,
): Promise<void> {
  await namespace.client.request({
    method: 'PATCH',
    path: `${namespace.path(kind, name)}/status`,
    query: { fieldManager: somebody },
    contentType: 'application/merge-patch+json',
    body: { status },
  });
}

/** The number of objects and Events that the operator has yet to process or write. */
export async function queueOf({ adminPort }: Member): Promise<number> {
  const text = await (await fetch(`http://127.0.0.1:${adminPort}/metrics`)).text();
  return Number(/^easegress_operator_status_queue (\d+)$/m.exec(text)?.[1] ?? Number.NaN);
}

/** The field managers of an object's status. */
export async function statusManagers(namespace: TestNamespace, kind: string, name: string): Promise<readonly string[]> {
  const { managedFields } = (await namespace.get(kind, name)).metadata as {
    managedFields?: readonly { readonly manager: string; readonly subresource?: string }[];
  };
  return (managedFields ?? []).flatMap((each) => (each.subresource === 'status' ? [each.manager] : [])).toSorted();
}
