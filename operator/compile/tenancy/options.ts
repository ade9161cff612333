// Whether namespaces trust each other. With `trusted` any object may take part in any host, and a server URL may lead to
// any Service. With `strict` a namespace is a tenant: hosts, Services and Pods of others need a ReferenceGrant.

import type { InputKind } from '../engine/graph.ts';

export const tenancies = ['trusted', 'strict'] as const;
export type Tenancy = (typeof tenancies)[number];

/** Key: ``. */
export const tenancyInput: InputKind<Tenancy> = { name: 'tenancy', level: 0, absent: 'trusted', constant: true };

/** The namespace of the operator and its proxies; `` outside a cluster. Key: ``. */
export const operatorNamespace: InputKind<string> = {
  name: 'operator-namespace',
  level: 0,
  absent: '',
  constant: true,
};
