// Warnings of `migrate nginx` for differences that depend on several Ingresses, or on their certificates. The compiler
// does not report them, because these Ingresses are valid. Names in brackets are functions of ingress-nginx 1.15.

import type { CompiledUnit } from '#operator/compile/result.ts';
import { coversHost } from '#operator/compile/listeners/secret-pairs.ts';
import { certainStart } from '#operator/compile/routes/path-texts.ts';
import { anyHost, type HostPath, hostsOfIngress, placeKey } from '#operator/dialects/ingress/compile/claims.ts';
import { redirectName, ruleName } from '#operator/dialects/ingress/compile/hosts.ts';
import { certifiedHosts } from '#operator/dialects/ingress/compile/tls-hosts.ts';
import { emptyRoute, type Route } from '#operator/dialects/ingress/nginx/annotations/route.ts';
import { isRegexp, wwwCounterpart } from '#operator/dialects/ingress/nginx/compile/claims.ts';
import { ranksWithSlash } from '#operator/dialects/ingress/nginx/compile/paths.ts';
import type { IngressSpec } from '#operator/dialects/ingress/resources/ingress.ts';
import type { RawObject } from '#operator/resources/object.ts';
import { parseObject } from '#operator/resources/validation/parse-object.ts';
import { diagnostic, type Diagnostic } from '#proxy/common/contract/diagnostics.ts';
import { sameValue } from '#proxy/common/primitives/same-value.ts';
import { someOf } from '#proxy/common/primitives/text/wording.ts';
import type { CheckResult } from '../input/check-input.ts';
import type { Input } from '../input/read-input.ts';

interface Ingress {
  readonly raw: RawObject;
  /** `namespace/name`. */
  readonly id: string;
  readonly spec: IngressSpec;
  readonly route: Readonly<Route>;
}

interface Place extends HostPath {
  readonly ingress: Ingress;
  readonly host: string;
}

const maxShown = 5;

export function hostDifferences(objects: readonly RawObject[], input: Input, checked: CheckResult): Diagnostic[] {
  const ingresses = objects.flatMap((raw): Ingress[] => {
    const { value } = parseObject(raw, input.compiler);
    if (value?.kind !== 'Ingress') return [];
    return [
      { raw, id: `${raw.namespace}/${raw.name}`, spec: value.spec, route: value.spec.nginx?.route ?? emptyRoute() },
    ];
  });
  const places = ingresses.flatMap((ingress) =>
    [...hostsOfIngress(ingress.spec)].flatMap(([host, { paths }]) => paths.map((one) => ({ ...one, ingress, host }))),
  );
  const byHost = Map.groupBy(places, ({ host }) => host);
  const byBackend = Map.groupBy(places, backendOf);
  return [
    ...uncertifiedNames(ingresses, checked),
    ...ingresses.flatMap((ingress) => unlistedHosts(ingress, checked.units)),
    ...[...byHost.values()].flatMap(otherRanks),
    ...ingresses.flatMap((ingress) => widerCanary(ingress, byHost, byBackend)),
    ...[...byBackend.values()].flatMap(sharedBalancing),
  ];
}

/** ingress-nginx serves an alias over plain HTTP unless the host's certificate covers it (`configureCertificates`). */
function uncertifiedNames(ingresses: readonly Ingress[], { units, findings }: CheckResult): Diagnostic[] {
  const certified = [
    ...[...units.values()].flatMap(({ unit }) => (unit.kind === 'certificate' ? unit.content.names : [])),
    // The input may lack the Secrets, so every host that `tls` lists counts as certified. If a Secret is present and its
    // certificate lacks such a host, the compiler already warns.
    ...ingresses.flatMap(({ spec }) => [...certifiedHosts(spec).values()].flat()),
  ];
  const warned = findings.filter(({ code }) => code === 'CertificateNameMismatch');
  return ingresses.flatMap(({ raw, id, spec, route }) => {
    // With `force-ssl-redirect`, a load balancer usually has the certificate.
    if (route.httpsRedirect === 'always' || spec.autoCert !== undefined) return [];
    const isWarned = warned.some(({ object }) => `${object.namespace}/${object.name}` === id);
    const names = [...hostsOfIngress(spec).keys()].flatMap((host) => {
      const unit = units.get(redirectName(id, host))?.unit;
      if (unit?.kind !== 'rule' || unit.content.paths.every(({ redirect }) => redirect === undefined)) return [];
      const aliases = route.aliases.filter((alias) => alias !== wwwCounterpart(route, host));
      return isWarned ? aliases : [host, ...aliases];
    });
    return [...new Set(names)].flatMap((name) => {
      if (coversHost(certified, name)) return [];
      const message = `plain HTTP requests for ${name} are redirected to HTTPS, but no certificate in the input is valid for that name, so visitors may get a certificate error; add the name to a certificate and to \`tls\`, or set \`defaultCertificate\` in the chart`;
      return [diagnostic('CertificateNameMismatch', raw, 'spec.tls', message)];
    });
  });
}

/** If an Ingress has any `tls`, ingress-nginx gives the default certificate to the hosts that `tls` does not list. */
function unlistedHosts({ raw, id, spec, route }: Ingress, units: ReadonlyMap<string, CompiledUnit>): Diagnostic[] {
  if (spec.tls.length === 0 || spec.closed || !spec.settings.sslRedirect || route.httpsRedirect === false) return [];
  const hosts = [...hostsOfIngress(spec).keys()].filter(
    (host) => host !== anyHost && units.has(ruleName(id, host)) && !units.has(redirectName(id, host)),
  );
  if (hosts.length === 0) return [];
  const message = `ingress-nginx redirects ${someOf(hosts, maxShown).join(', ')} to HTTPS, but this gateway serves plain HTTP for a host that \`tls\` does not list, unless a certificate is valid for it; add the host to \`tls\``;
  return [diagnostic('AnnotationDiffers', raw, 'spec.tls', message)];
}

/** ingress-nginx sorts the paths of a host before it adds the slash to prefixes (`getBackendServers`). */
function otherRanks(places: readonly Place[]): Diagnostic[] {
  if (!places.some(({ ingress, path }) => isRegexp(ingress.route, path))) return [];
  return places.flatMap(({ ingress, host, rule, path }) => {
    if (!ranksWithSlash(ingress.route, path)) return [];
    const [text, folder] = [path.path, `${path.path}/`];
    const rival = places.find((other) => {
      const start = certainStart(other.path.path).toLowerCase();
      const overlaps = folder.toLowerCase().startsWith(start) || start.startsWith(folder.toLowerCase());
      const isBetween = !sortsBefore(text, other.path.path) && !sortsBefore(other.path.path, folder);
      return other.key !== placeKey(path) && isBetween && overlaps;
    });
    if (rival === undefined) return [];
    const message = `the paths of ${host} are regular expressions, and ${text} gets the requests below ${folder} here; ingress-nginx can give them to ${rival.path.path} of Ingress ${rival.ingress.id}, so check which backend should get them`;
    return [
      diagnostic('AnnotationDiffers', ingress.raw, `spec.rules[${rule.index}].http.paths[${path.index}]`, message),
    ];
  });
}

/** The order in which ingress-nginx tries the paths of a host: the longest first, then in reverse alphabetical order. */
function sortsBefore(a: string, b: string): boolean {
  return a.length === b.length ? a > b : a.length > b.length;
}

/** ingress-nginx attaches a canary to the stable Service's port, and not to a path (`mergeAlternativeBackend`). */
function widerCanary(
  { raw, spec }: Ingress,
  byHost: ReadonlyMap<string, readonly Place[]>,
  byBackend: ReadonlyMap<string, readonly Place[]>,
): Diagnostic[] {
  const stable = (spec.canaryRules ?? []).flatMap(({ host, paths }) =>
    (byHost.get(host || anyHost) ?? []).filter(
      ({ ingress, key }) => ingress.raw.namespace === raw.namespace && paths.some((path) => placeKey(path) === key),
    ),
  );
  const others = [...new Set(stable.map(backendOf))]
    .flatMap((backend) => byBackend.get(backend) ?? [])
    .filter((place) => !stable.includes(place));
  if (others.length === 0) return [];
  const listed = someOf([...new Set(others.map(({ host, path }) => host + path.path))], maxShown).join(', ');
  const message = `in ingress-nginx the canary also gets requests for ${listed}, because those paths have the same stable Service; here it only gets its own paths, so add the others to it`;
  return [diagnostic('AnnotationDiffers', raw, 'spec.rules', message)];
}

/** ingress-nginx has one balancer for a Service's port, shared by all Ingresses with that backend (`createUpstreams`). */
function sharedBalancing(places: readonly Place[]): Diagnostic[] {
  const balancingOf = ({ route }: Ingress): unknown => [route.affinity?.cookie, route.pool.loadBalance];
  const users = [...new Set(places.map(({ ingress }) => ingress))];
  const source = users.find(({ route }) => route.affinity !== null || route.pool.loadBalance !== undefined);
  if (source === undefined) return [];
  const message = `Ingress ${source.id} has the same Service with another \`affinity\`, \`load-balance\` or \`upstream-hash-by\`; ingress-nginx uses one setting for both, and this gateway the setting of each Ingress, so give both the same annotations`;
  return users
    .filter((ingress) => !sameValue(balancingOf(ingress), balancingOf(source)))
    .map(({ raw }) => diagnostic('AnnotationDiffers', raw, 'metadata.annotations', message));
}

function backendOf({ ingress, path }: Place): string {
  return `${ingress.raw.namespace} ${JSON.stringify(path.backend)}`;
}
