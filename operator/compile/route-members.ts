// The kinds, besides Ingress, whose routes are members of the host tables (ingress/member-claims.ts).

import type { TypedObject } from '#operator/resources/typed-object.ts';
import { functionMember } from './functions/member.ts';
import type { RouteMember } from './ingress/member-claims.ts';

export function routeMemberOf(object: TypedObject | null): RouteMember | null {
  if (object?.kind === 'FunctionSpec') return functionMember(object);
  return null;
}
