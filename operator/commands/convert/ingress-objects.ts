// The objects that replace one Ingress: a Gateway with its certificates, HTTPRoutes for its hosts, and their Pipelines.
// They refer to nothing that another conversion writes, so Ingresses can be converted and applied one by one.

import { anyHost, hostsOfIngress, placeKey } from '#operator/dialects/ingress/compile/claims.ts';
import { answersAtRoot } from '#operator/dialects/ingress/nginx/compile/claims.ts';
import { listOf, type Mapping, mappingOf } from '#proxy/common/primitives/mapping.ts';
import { gainedPolicies, lostPolicies } from './backend-policies.ts';
import { differencesOf, lostGlobalFilters, obstaclesOf } from './limits.ts';
import { Names } from './names.ts';
import { RuleWriter } from './rules.ts';
import { type ReadIngress, rootKey, type Survey } from './survey.ts';

export interface Context {
  readonly survey: Survey;
  readonly names: Names;
  readonly className: string;
  /** `name` or `namespace/name` of an existing Gateway; '' to generate one. */
  readonly gateway: string;
  readonly ports: { readonly http: number; readonly https: number };
}

export interface Conversion {
  /** Empty if there are obstacles. */
  readonly objects: readonly Mapping[];
  readonly obstacles: readonly string[];
  readonly differences: readonly string[];
}

interface Site {
  readonly host: string;
  readonly rules: readonly Mapping[];
  readonly tls: boolean;
  readonly redirects: boolean;
}

const apiVersion = 'gateway.networking.k8s.io/v1';
/** Limits of the Gateway API's CRDs. */
const limits = { rules: 16, hostnames: 16, listeners: 64 };

export function convertIngress(ingress: ReadIngress, context: Context): Conversion {
  const found = [
    ...obstaclesOf(ingress, context.survey),
    ...lostGlobalFilters(ingress, context.survey, context.gateway),
  ];
  if (found.length > 0) return refused(found);
  if (ingress.spec.canaryRules !== null) return convertCanary(ingress, context);
  const writer = new RuleWriter(ingress, context);
  const sites = [...hostsOfIngress(ingress.spec).keys()]
    .map((host) => siteOf(ingress, host, writer.rulesOf(host), context))
    .filter(({ rules }) => rules.length > 0);
  const obstacles = [...writer.obstacles, ...tlsObstacles(ingress, sites, context)];
  const redirected = redirectedHosts(ingress, context.survey);
  for (const host of redirected.filter((one) => !sites.some((site) => site.host === one)))
    obstacles.push(
      `it redirects the whole host ${host}; give its rule the path \`/\`, with any backend, and convert it again`,
    );
  if (sites.length === 0 && redirected.length === 0) obstacles.push('it has no path that gets requests');
  if (obstacles.length > 0) return refused(obstacles);
  const { parent, gateways } = gatewayOf(ingress, sites, context);
  const secured = sites.filter(({ tls }) => tls).map(({ host }) => host);
  const elsewhere =
    gateways.length === 0 && secured.length > 0
      ? [`Gateway ${context.gateway} needs a certificate for ${secured.join(', ')} on port ${context.ports.https}`]
      : [];
  const routes = routesOf(ingress, sites, parent, context);
  return {
    objects: [...gateways, ...routes, ...writer.pipelines],
    obstacles: [],
    differences: [
      ...new Set([
        ...differencesOf(ingress),
        ...policyDifferences(ingress, { writer, routes }, context),
        ...writer.differences,
        ...elsewhere,
        ...redirected.map(
          (host) => `requests for ${host} that match no path are no longer redirected; add the path \`/\``,
        ),
      ]),
    ],
  };
}

function policyDifferences(
  ingress: ReadIngress,
  { writer, routes }: { readonly writer: RuleWriter; readonly routes: readonly Mapping[] },
  { survey, gateway }: Context,
): string[] {
  const backends = [...writer.backends.values()];
  const direct = backends.filter(({ pipelines }) => pipelines.size === 0);
  return [
    ...lostPolicies(ingress, survey, direct.length < backends.length),
    ...(direct.length > 0 ? gainedPolicies(ingress, survey, gateway) : []),
    ...backends.flatMap(({ service, policies, pipelines }) => {
      const users = pipelines.size || routes.filter((route) => backendNamesOf(route).includes(service)).length;
      return policies.differences({ isPipeline: pipelines.size > 0, isSplit: users > 1 });
    }),
  ];
}

function backendNamesOf({ spec }: Mapping): unknown[] {
  const references = listOf(mappingOf(spec)['rules']).flatMap((rule) => listOf(mappingOf(rule)['backendRefs']));
  return references.map((reference) => mappingOf(reference)['name']);
}

/** The hosts on which the Ingress redirects the requests that no path matches. */
function redirectedHosts(ingress: ReadIngress, survey: Survey): string[] {
  const { nginx, rules, defaultBackend } = ingress.spec;
  // The rule for a default backend keeps a `permanent-redirect` or `temporal-redirect`.
  if (nginx === null || (defaultBackend !== null && nginx.route.redirect !== null)) return [];
  return [...hostsOfIngress(ingress.spec).keys()].filter((host) => {
    if (host === anyHost || !answersAtRoot(nginx, rules, host)) return false;
    const { members, winners } = survey.host(host);
    return !winners.has(rootKey) && (!nginx.isNginxClass || members[0] === ingress);
  });
}

/** A canary gets no routes of its own. Its backends are added to the routes of the stable Ingresses. */
function convertCanary(ingress: ReadIngress, context: Context): Conversion {
  const { raw, spec } = ingress;
  const found = (spec.canaryRules ?? []).flatMap(({ host, paths }) =>
    paths.flatMap((path) => context.survey.host(host || anyHost).winners.get(placeKey(path)) ?? []),
  );
  const stable = [...new Set(found)].filter((other) => other.raw.namespace === raw.namespace);
  if (stable.length === 0 || spec.nginx === null)
    return refused(['it is a canary without a stable Ingress for its paths']);
  const kept = stable.find((other) => convertIngress(other, { ...context, names: new Names([]) }).obstacles.length > 0);
  if (kept !== undefined) return refused([`it is a canary of Ingress ${kept.raw.name}, which is not converted`]);
  const differences = stable.map(
    (other) => `it is now part of the routes of Ingress ${other.raw.name}; delete both together`,
  );
  return { objects: [], obstacles: [], differences: [...differences, ...lostPolicies(ingress, context.survey, true)] };
}

function refused(obstacles: readonly string[]): Conversion {
  return { objects: [], obstacles: [...new Set(obstacles)], differences: [] };
}

function siteOf({ spec }: ReadIngress, host: string, rules: readonly Mapping[], { survey }: Context): Site {
  const tls = survey.host(host).tls !== null;
  const redirects = tls && spec.settings.sslRedirect && spec.nginx?.route.httpsRedirect !== false;
  return { host, rules, tls, redirects };
}

function tlsObstacles({ raw, spec }: ReadIngress, sites: readonly Site[], { survey, gateway }: Context): string[] {
  const found = sites.flatMap(({ host }) => {
    const { tls } = survey.host(host);
    if (tls === null) {
      const isForced = spec.nginx?.route.httpsRedirect === 'always';
      return isForced ? [`\`force-ssl-redirect\` expects a load balancer to end TLS for ${host}; redirect there`] : [];
    }
    if (gateway !== '') return [];
    if (spec.autoCert?.hosts.includes(host) === true)
      return [`${host} gets its certificate by ACME; annotate a Gateway, and name it in --gateway`];
    if (tls.secretName === '') return [`${host} uses the default certificate, but a listener needs a \`secretName\``];
    if (tls.namespace === raw.namespace) return [];
    return [`the certificate for ${host} is in namespace ${tls.namespace}; use a Gateway there with --gateway`];
  });
  if (gateway !== '' || sites.filter(({ tls }) => tls).length < limits.listeners) return found;
  return [...found, `it has more hosts with TLS than a Gateway has listeners (${limits.listeners}); split it`];
}

function gatewayOf(
  { raw }: ReadIngress,
  sites: readonly Site[],
  { gateway, names, survey, ports, className }: Context,
): { parent: Mapping; gateways: Mapping[] } {
  if (gateway !== '') {
    const [name, namespace] = gateway.split('/').toReversed();
    return { parent: namespace === undefined ? { name } : { name, namespace }, gateways: [] };
  }
  const secured = sites.filter(({ tls }) => tls);
  const listeners = [
    { name: 'http', protocol: 'HTTP', port: ports.http },
    ...secured.map(({ host }, index) => ({
      name: index === 0 ? 'https' : `https-${index + 1}`,
      protocol: 'HTTPS',
      port: ports.https,
      hostname: host,
      tls: { certificateRefs: [{ name: survey.host(host).tls?.secretName }] },
    })),
  ];
  const metadata = names.take('Gateway', raw);
  return {
    parent: { name: metadata.name },
    gateways: [{ apiVersion, kind: 'Gateway', metadata, spec: { gatewayClassName: className, listeners } }],
  };
}

/** Hosts with the same rules share their routes. */
function routesOf({ raw }: ReadIngress, sites: readonly Site[], parent: Mapping, { names, ports }: Context): Mapping[] {
  const groups = Map.groupBy(sites, ({ host, ...rest }) => JSON.stringify([host === anyHost, rest]));
  const requestRedirect = { scheme: 'https', statusCode: 308, ...(ports.https === 443 ? {} : { port: ports.https }) };
  const routes: Mapping[] = [];
  for (const group of [...groups.values()].flatMap((all) => pieces(all, limits.hostnames))) {
    const [{ host, tls, redirects, rules: all }] = group;
    const hostnames = host === anyHost ? {} : { hostnames: group.map((site) => site.host) };
    const add = (suffix: string, port: number | null, rules: readonly Mapping[]): void => {
      const spec = { parentRefs: [port === null ? parent : { ...parent, port }], ...hostnames, rules };
      routes.push({ apiVersion, kind: 'HTTPRoute', metadata: names.take('HTTPRoute', raw, suffix), spec });
    };
    for (const rules of pieces(all, limits.rules)) {
      add('', redirects ? ports.https : tls ? null : ports.http, rules);
      if (!redirects) continue;
      // Match only these paths, because the host's other paths may belong to an object that serves plain HTTP.
      const matches = rules.flatMap((rule) => rule['matches']);
      add('-redirect', ports.http, [{ matches, filters: [{ type: 'RequestRedirect', requestRedirect }] }]);
    }
  }
  return routes;
}

function pieces<T>(all: readonly T[], size: number): [T, ...T[]][] {
  return all.flatMap((first, at) => (at % size === 0 ? [[first, ...all.slice(at + 1, at + size)] as [T, ...T[]]] : []));
}
