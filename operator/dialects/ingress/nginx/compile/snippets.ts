// What snippets need from other objects: the backends that they name, and the paths that compete with their locations.

import { diagnostic, type Diagnostic, type Statement } from '#proxy/common/contract/diagnostics.ts';
import type { Origin } from '#proxy/common/contract/units/units.ts';
import { sameValue } from '#proxy/common/primitives/same-value.ts';
import type { Route } from '../annotations/route.ts';
import { type Backend, reroutes } from '../snippets/model.ts';
import { searches } from '../snippets/phases.ts';
import type { PathLocation } from '../snippets/search.ts';
import { regexpProblem } from '../annotations/values.ts';
import { formatPath, prefixed } from '#operator/resources/validation/finding.ts';
import type { IngressPath } from '#operator/dialects/ingress/resources/ingress.ts';
import { nginxPath } from '../annotations/select.ts';
import type { Reader } from '#operator/compile/engine/graph.ts';
import { find } from '#operator/compile/engine/inputs.ts';
import { serviceInCluster } from '#operator/compile/tenancy/references.ts';
import { backendTarget, defaultTimeout, type Target } from '#operator/dialects/ingress/compile/backends.ts';
import type { HostPath } from '#operator/dialects/ingress/compile/claims.ts';
import { isOutsideName } from '#operator/compile/upstreams/external-name.ts';
import type { NginxShare } from './host.ts';
import { certainStart } from '#operator/compile/routes/path-texts.ts';
import { ingressOptions } from '#operator/dialects/ingress/compile/options.ts';

type Resolved = Target | { readonly refused: readonly Diagnostic[] };

/** A snippet may only name a target that a path of its Ingress could use as a backend. */
export function snippetTarget(read: Reader, origin: Origin, { target, key, line }: Backend): Resolved {
  const refuse = (why: string | Statement): Resolved => {
    const fault = prefixed(`line ${line}: requests for this backend answer 503: `, why);
    return { refused: [diagnostic('InvalidAnnotation', origin, formatPath(nginxPath(key)), fault)] };
  };
  const service = serviceOf(read, origin.namespace, target);
  if (service !== null) {
    const found = backendTarget(read, origin, { kind: 'service', ...service }, '');
    if ('refused' in found) return refuse(found.refused[0] ?? '');
    const hasScheme = 'scheme' in target && found.service !== undefined;
    return hasScheme ? { ...found, fields: { ...found.fields, serviceScheme: target.scheme } } : found;
  }
  const notOwn = `is not a Service of namespace ${origin.namespace}`;
  if ('upstream' in target) return refuse(`${target.upstream} ${notOwn}; name one that is`);
  const { scheme, host, port } = target;
  if (!isOutsideName(host)) return refuse(`${host} ${notOwn}; name one that is`);
  if (!read.get(ingressOptions, '').externalNames) {
    return refuse(`${host} ${notOwn}; allow servers outside the cluster with \`--external-names\``);
  }
  return { fields: { timeout: defaultTimeout, servers: [{ url: `${scheme}://${host}:${port}`, keepHost: true }] } };
}

function serviceOf(
  read: Reader,
  namespace: string,
  target: Backend['target'],
): { name: string; port: number | string } | null {
  if ('host' in target) {
    const { host, port } = target;
    const named =
      serviceInCluster(host) ?? serviceInCluster(`${host}.svc`) ?? serviceInCluster(`${host}.${namespace}.svc`);
    return named?.namespace === namespace ? { name: named.name, port } : null;
  }
  if (!target.upstream.startsWith(`${namespace}-`)) return null;
  const rest = target.upstream.slice(namespace.length + 1);
  // Names of both Services and ports may have hyphens.
  const at = [...rest.matchAll(/-/g)].findLast(
    ({ index }) => find(read, 'Service', namespace, rest.slice(0, index)) !== null,
  )?.index;
  return at === undefined ? null : { name: rest.slice(0, at), port: Number(rest.slice(at + 1)) || rest.slice(at + 1) };
}

type Path = Pick<IngressPath, 'type' | 'path' | 'specific'>;

/** The locations of `path`, and of the host's other paths that a snippet's rewrite of it could match. */
export function pathLocations(
  { snippets, rewriteTarget, publicPaths }: Readonly<Route>,
  path: Path & { readonly backend: unknown },
  { share, paths }: { readonly share: NginxShare; readonly paths: readonly HostPath[] },
): PathLocation[] | undefined {
  if (snippets === null || !searches(snippets)) return undefined;
  const written = [...snippets.locations, ...snippets.guards].filter(({ modifier }) => ['', '^~'].includes(modifier));
  // A snippet's `location /admin { deny all; }` takes the requests of the ImplementationSpecific path `/admin`. In
  // ingress-nginx the path's own locations `= /admin` and `/admin/` would win, and the path would be open.
  const locations = (one: Path, foreign: boolean): PathLocation[] =>
    one.specific === true && !share.regexp && written.some((location) => location.path === one.path)
      ? [{ modifier: '', path: one.path, foreign }]
      : locationsOf(one, share.regexp, foreign);
  if (!reroutes(snippets)) return locations(path, false);
  const own = [...new Set([...paths.map((one) => one.path), path])];
  const isPublic = (one: Path): boolean => publicPaths.some((prefix) => one.path.startsWith(prefix));
  const alike = own.filter(
    (one) =>
      one === path ||
      (rewriteTarget === '' && (isPublic(one) || !isPublic(path)) && sameValue(one.backend, path.backend)),
  );
  const others = share.otherPlaces.map((key): Path => ({
    type: key.startsWith('Exact ') ? 'Exact' : 'Prefix',
    path: key.slice(key.indexOf(' ') + 1),
  }));
  const foreign = [...own.filter((one) => !alike.includes(one)), ...others].filter(
    (one) => share.regexp || alike.some((outer) => one.path.startsWith(outer.path)),
  );
  return [...alike.flatMap((one) => locations(one, false)), ...foreign.flatMap((one) => locations(one, true))];
}

function locationsOf({ type, path }: Path, isRegexp: boolean, foreign: boolean): PathLocation[] {
  if (isRegexp && regexpProblem(`(?i)^${path}`) === '') return [{ modifier: '~', path, foreign }];
  if (isRegexp) return [{ modifier: foreign ? '^~' : '', path: foreign ? certainStart(path) : path, foreign }];
  const exact: PathLocation = { modifier: '=', path, foreign };
  if (type === 'Exact') return [exact];
  if (path.endsWith('/')) return [{ modifier: '', path, foreign }];
  return [exact, { modifier: '', path: `${path}/`, foreign }];
}
