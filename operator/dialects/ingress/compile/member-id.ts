// Identifies a member of a host table: `namespace/name` for an Ingress, `namespace/name/Kind` for other kinds.

import { titleOf } from '#operator/resources/object.ts';
import type { Origin } from '#proxy/common/contract/units/units.ts';

export function memberId({ kind, namespace, name }: Origin): string {
  return kind === 'Ingress' ? `${namespace}/${name}` : `${namespace}/${name}/${kind}`;
}

export function memberOrigin(id: string): Origin {
  const [namespace = '', name = '', kind = 'Ingress'] = id.split('/');
  return { kind, namespace, name };
}

export function memberNamespace(id: string): string {
  return id.slice(0, id.indexOf('/'));
}

/** For messages: `Ingress shop/web`. */
export function memberTitle(id: string): string {
  return titleOf(memberOrigin(id));
}
