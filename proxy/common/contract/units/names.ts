// Builds the names of units and takes them apart. A name is `KIND/KEY`, and the functions below describe the keys that
// carry a meaning. Operators and proxies of different versions rely on these formats, so they cannot change.

export type NamedKind =
  | 'listener'
  | 'owner'
  | 'rule'
  | 'pipeline'
  | 'value'
  | 'upstream'
  | 'endpoints'
  | 'certificate'
  | 'function'
  | 'broker'
  | 'consumers'
  | 'challenge'
  | 'mesh'
  | 'stamps';

interface QualifiedName {
  readonly namespace: string;
  readonly name: string;
}

export function unitName(kind: NamedKind, key: string): string {
  return `${kind}/${key}`;
}

export function kindOfUnit(unit: string): string {
  return unit.slice(0, Math.max(0, unit.indexOf('/')));
}

/** The name without its kind. */
export function keyOfUnit(unit: string): string {
  return unit.slice(unit.indexOf('/') + 1);
}

/** The first part of the key: the kind of object for a generated unit, the audience for a listener, or else a namespace. */
export function scopeOfUnit(unit: string): string {
  return unit.split('/', 2)[1] ?? '';
}

/** The index for the rule of an HTTPServer, the host for an automatic certificate, and the port for endpoints. */
export function lastPartOfUnit(unit: string): string {
  return unit.slice(unit.lastIndexOf('/') + 1);
}

/** `listener/AUDIENCE/ADDRESS:PORT`. */
export function portOfListener(unit: string): string {
  return unit.slice(unit.lastIndexOf(':') + 1);
}

/** `rule/KIND/NAMESPACE/NAME/…`. Null for the rules of sidecars. */
export function routeOfRule(rule: string): (QualifiedName & { readonly kind: string }) | null {
  const [, kind = '', namespace = '', name = ''] = /^rule\/([A-Z]\w*)\/([^/]+)\/([^/]+)/.exec(rule) ?? [];
  return kind === '' ? null : { kind, namespace, name };
}

/** The index in `rules` of the object. The rules of routes and of ConfigMaps have none. */
export function indexOfRule(rule: string): string | undefined {
  return /^rule\/(?!(?:[A-Z]+Route|ConfigMap)\/).*\/(\d+)$/.exec(rule)?.[1];
}

/** `rule/Ingress/NAMESPACE/NAME/HOST`, with `*` for any host. */
export function hostOfIngressRule(rule: string): string {
  return rule.split('/')[4] ?? '';
}

/** The rule of an HTTPRoute or GRPCRoute is named after the route, and then after the Gateway and its listener. */
export function parseGatewayRule(rule: string): { readonly route: string; readonly listener: string } {
  const [, route = '', listener = ''] = /^rule\/((?:HTTP|GRPC)Route\/[^/]+\/[^/]+)\/(.+)$/.exec(rule) ?? [];
  return { route, listener };
}

/** The key of an upstream begins with the key of its pipeline. */
export function isUpstreamOf(upstream: string, pipeline: string): boolean {
  return upstream.startsWith(`upstream/${keyOfUnit(pipeline)}/`);
}

/** The names that the pipeline of an upstream could have, the longest first. The upstream's key ends with `FILTER/POOL`. */
export function possiblePipelinesOf(upstream: string): string[] {
  const parts = keyOfUnit(upstream).split('/').slice(0, -2);
  return parts.map((_, dropped) => unitName('pipeline', parts.slice(0, parts.length - dropped).join('/')));
}

/** `endpoints/NAMESPACE/SERVICE/PORT`. The names for UDP, Knative, registries and sidecars have further parts. */
export function parseEndpoints(unit: string): QualifiedName & { readonly port: string; readonly isPlain: boolean } {
  const [, namespace = '', name = '', port, ...more] = unit.split('/');
  return { namespace, name, port: port ?? '', isPlain: port !== undefined && more.length === 0 };
}

/** The start that the names of all endpoints of this unit's Service have. */
export function prefixOfEndpoints(unit: string): string {
  return unit.slice(0, unit.lastIndexOf('/') + 1);
}

/** `certificate/NAMESPACE/OBJECT/FIELD`, and then a label if the field has several certificates. */
export function parseCertificate(unit: string): QualifiedName & { readonly path: readonly string[] } {
  const [, namespace = '', name = '', field = '', ...label] = unit.split('/');
  return { namespace, name, path: label.length === 0 ? [field] : [field, label.join('/')] };
}

/** The part of a certificate's name that says that the operator renews the certificate. */
export const autoCertLabel = 'autoCert';

export function isAutoCert(unit: string): boolean {
  return unit.split('/').at(-2) === autoCertLabel;
}

/**
 * `KIND/mesh/NAMESPACE/SERVICE/SIDE/…`, with `ServiceMesh` instead of `mesh` for pipelines, upstreams and endpoints. The
 * side is `incoming` or `outgoing`, or `local` or `remote` for the rule of a call. Null for units outside the mesh.
 */
export function parseMeshUnit(kind: NamedKind, unit: string) {
  const scope = kind === 'listener' || kind === 'rule' ? 'mesh' : 'ServiceMesh';
  if (!unit.startsWith(kind) || !unit.startsWith(scope, kind.length + 1)) return null;
  const [, found, namespace = '', name = '', side, ...rest] = unit.split('/');
  return found !== scope || side === undefined
    ? null
    : { namespace, name, service: `${namespace}/${name}`, side, rest };
}

/** `mesh/to/ADDRESS`, and then the namespace of the callers if the destination is only theirs. */
export function addressOfDestination(unit: string): string {
  return unit.split('/')[2] ?? '';
}
