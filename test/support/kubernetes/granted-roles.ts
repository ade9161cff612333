// The operator's roles as objects, built from the same table as the chart's, so that a test can grant all of them or
// all but one. test/kubernetes/chart/scope.test.ts checks that the chart renders the same.

import type { AccessRule } from '#operator/kubernetes/access.ts';
import type { ClusterObject, TestNamespace } from './test-namespace.ts';

export interface Grants {
  readonly rules: readonly AccessRule[];
  readonly release: string;
  /** ServiceAccount of the operator; default: `<release>-operator`. */
  readonly account?: string;
  /** The operator's namespace. */
  readonly own: TestNamespace;
  /** The watched namespaces; null means all of them, and cluster-scoped objects. */
  readonly watched: readonly TestNamespace[] | null;
}

export async function grantRoles({ rules, release, account, own, watched }: Grants): Promise<void> {
  const of = (...scopes: AccessRule['scope'][]) =>
    rules.filter(({ scope }) => scopes.includes(scope)).map((rule) => ruleOf(rule, release, own.name));
  const name = `${release}-operator`;
  const subjects = [{ kind: 'ServiceAccount', name: account ?? name, namespace: own.name }];
  await bind(own, '', name, of('own'), subjects);
  // Bind even if no cluster permissions are needed, because the creator of the fleet may have granted some.
  await bind(own, 'Cluster', `${own.name}-${name}`, watched === null ? of('watched', 'cluster') : [], subjects);
  for (const each of watched ?? []) await bind(each, '', `${release}-watched`, of('watched'), subjects);
}

async function bind(
  namespace: TestNamespace,
  scope: '' | 'Cluster',
  name: string,
  ...[rules, subjects]: readonly [readonly object[], readonly object[]]
): Promise<void> {
  const apiGroup = 'rbac.authorization.k8s.io';
  const shared = { apiVersion: `${apiGroup}/v1`, metadata: { name } };
  await namespace.apply({ ...shared, kind: `${scope}Role`, rules } as ClusterObject);
  const roleRef = { apiGroup, kind: `${scope}Role`, name };
  await namespace.apply({ ...shared, kind: `${scope}RoleBinding`, roleRef, subjects } as ClusterObject);
}

function ruleOf({ scope, group, resources, verbs, names }: AccessRule, release: string, namespace: string): object {
  const nameOf = (name: string): string =>
    scope === 'cluster' ? `${release}-${name}.${namespace}` : `${release}-${name}`;
  return { apiGroups: [group], resources, verbs, ...(names === undefined ? {} : { resourceNames: names.map(nameOf) }) };
}
