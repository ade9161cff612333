import { routeHosts, routePath } from '../resources/route.ts';
import type { TypedObject } from '#operator/resources/typed-object.ts';
import { type IngressPlace, placeKey } from '#operator/dialects/ingress/compile/claims.ts';
import type { RouteMember } from '#operator/dialects/ingress/compile/member-claims.ts';

export function functionMember(object: TypedObject<'FunctionSpec'>): RouteMember {
  const { kind, namespace, name, createdAt } = object;
  const { pathType, methods, visibility, tls } = object.spec.route;
  const key = placeKey({ type: pathType, path: routePath(object) });
  // Functions with different methods can share a path.
  const places: IngressPlace[] =
    methods.length === 0
      ? [{ at: '', key }]
      : [...new Set(methods)].map((method) => ({ at: method, key, only: method }));
  const isPrivate = visibility === 'cluster';
  const hosts = routeHosts(object).map(({ host, field }) => ({ host, field, isPrivate, redirect: true, places }));
  const isCertified = tls !== undefined && visibility === 'public' && object.spec.route.hosts.length > 0;
  return {
    origin: { kind, namespace, name },
    createdAt,
    hosts,
    certificates: isCertified
      ? [{ secret: `${namespace}/${tls.secretName}`, hosts: hosts.map(({ host }) => host) }]
      : [],
  };
}
