// The rules of an HTTPRoute for one host of an Ingress. A rule names its Service directly where the Gateway API has fields for
// all settings. Otherwise its backend is a Pipeline, built from the same parts as the pipeline of the Ingress.

import { defaultTimeout, isOwnBackend, withSettings } from '#operator/dialects/ingress/compile/backends.ts';
import { hostsOfIngress } from '#operator/dialects/ingress/compile/claims.ts';
import { isRegexp } from '#operator/dialects/ingress/nginx/compile/claims.ts';
import { type PathReading, plainMatch, readPath } from '#operator/dialects/ingress/nginx/compile/paths.ts';
import { placeValues } from '#operator/dialects/ingress/nginx/compile/pipelines.ts';
import { spokenOf } from '#operator/compile/tenancy/references.ts';
import { defaultClusterDomain, isNameOutsideCluster } from '#operator/compile/upstreams/cluster-names.ts';
import { accessPlace } from '#operator/dialects/ingress/nginx/annotations/access.ts';
import { needsOf, pipelineOf, type Place } from '#operator/dialects/ingress/nginx/annotations/pipeline.ts';
import type { Route } from '#operator/dialects/ingress/nginx/annotations/route.ts';
import type { IngressBackend, IngressPath } from '#operator/dialects/ingress/resources/ingress.ts';
import { pipelineKind } from '#operator/resources/pipeline/pipeline.ts';
import { normalPath } from '#proxy/common/primitives/paths/normal-path.ts';
import { sameValue } from '#proxy/common/primitives/same-value.ts';
import { listOf, type Mapping, mappingOf, textOf } from '#proxy/common/primitives/mapping.ts';
import { ServicePolicies } from './backend-policies.ts';
import { canaryOf, withCanary } from './canaries.ts';
import type { Names } from './names.ts';
import { type ReadIngress, rootKey, type Survey } from './survey.ts';

/** The limit of the Gateway API's CRDs. */
const maxFilters = 16;

interface Located extends Omit<PathReading, 'matches'> {
  readonly host: string;
  readonly path: string;
}

export class RuleWriter {
  readonly pipelines: Mapping[] = [];
  readonly obstacles: string[] = [];
  readonly differences: string[] = [];
  /** By Service and port. `pipelines` is empty if the rules name the Service directly. */
  readonly backends = new Map<
    string,
    { readonly service: string; readonly policies: ServicePolicies; readonly pipelines: Set<string> }
  >();
  private readonly ingress: ReadIngress;
  private readonly survey: Survey;
  private readonly names: Names;
  /** By the JSON of their spec. */
  private readonly pipelineNames = new Map<string, string>();

  constructor(ingress: ReadIngress, { survey, names }: { readonly survey: Survey; readonly names: Names }) {
    this.ingress = ingress;
    this.survey = survey;
    this.names = names;
  }

  rulesOf(host: string): Mapping[] {
    const { spec } = this.ingress;
    const { members, winners } = this.survey.host(host);
    const seen = new Set<string>();
    const paths = (hostsOfIngress(spec).get(host)?.paths ?? []).flatMap(({ key, path }) => {
      const winner = winners.get(key) ?? this.ingress;
      const isLost = winner !== this.ingress || seen.has(key);
      seen.add(key);
      if (!isLost) return [path];
      this.differences.push(`${key} of ${host} is left out, because Ingress ${winner.raw.name} already has that path`);
      return [];
    });
    const hasRegexps = members.some((member) => usesRegexps(member, host));
    // Among regular expressions, the longest wins in ingress-nginx but the first wins in a route.
    if (hasRegexps) paths.sort((a, b) => b.path.length - a.path.length);
    const rules = paths.flatMap((path) => this.rules(host, path, hasRegexps));
    const backend = winners.has(rootKey) ? null : this.fallbackOf(members, paths);
    if (backend === null) return rules;
    return [...rules, { matches: [matchOf({ pathPrefix: '/' })], ...this.actions(backend, { host, path: '/' }, []) }];
  }

  /** The filters and backends of a rule. Attached filters keep their place between the checks and the rewrites. */
  private actions(backend: IngressBackend, located: Located, rewrites: readonly Mapping[]): Mapping {
    const { nginx, filters: written } = this.ingress.spec;
    const attached = [...(written ?? [])];
    if (nginx !== null && attached.length > 0) {
      const checks = this.nginxPipeline(nginx.route, { backend, pool: {}, part: 'checks' }, located);
      attached.unshift({ kind: 'Pipeline', name: this.nameOf(checks, 'checks') });
    }
    const filters = [
      ...attached.map((ref) => ({ type: 'ExtensionRef', extensionRef: { group: pipelineKind.group, ...ref } })),
      ...rewrites,
    ];
    if (filters.length > maxFilters)
      this.obstacles.push(`a rule may have ${maxFilters} filters; combine some in a Pipeline`);
    return { ...(filters.length > 0 && { filters }), backendRefs: this.backendRefs(backend, located) };
  }

  /** The backend for requests that match no path of the host, if this Ingress gets them. */
  private fallbackOf(members: readonly ReadIngress[], paths: readonly IngressPath[]): IngressBackend | null {
    const { defaultBackend, nginx } = this.ingress.spec;
    const holder = members.find(({ spec }) => spec.defaultBackend !== null);
    if (holder !== undefined) return holder === this.ingress ? defaultBackend : null;
    // In ingress-nginx, a redirect of the host's oldest Ingress also applies to such requests, so the backend gets none.
    const redirectsAll = members[0] === this.ingress && nginx?.isNginxClass === true && nginx.route.redirect !== null;
    return redirectsAll ? (paths[0]?.backend ?? null) : null;
  }

  private rules(host: string, path: IngressPath, hasRegexps: boolean): Mapping[] {
    const { rewriteTarget } = this.ingress.spec.settings;
    const { matches, ...place } = this.readingOf(host, path, hasRegexps);
    const rewrite =
      path.type === 'Exact'
        ? { type: 'ReplaceFullPath', replaceFullPath: rewriteTarget }
        : { type: 'ReplacePrefixMatch', replacePrefixMatch: rewriteTarget };
    const located = { ...place, host, path: path.path };
    const rule = {
      matches: matches.map(matchOf),
      ...this.actions(
        path.backend,
        located,
        rewriteTarget === '' ? [] : [{ type: 'URLRewrite', urlRewrite: { path: rewrite } }],
      ),
    };
    const canary = canaryOf(this.survey.host(host), this.ingress.raw.namespace, host, path);
    if (canary === null || isOwnBackend(path.backend) || isOwnBackend(canary.backend)) return [rule];
    const route = this.ingress.spec.nginx?.route;
    if (route !== undefined && route.affinity !== null)
      this.obstacles.push('weights of a route cannot keep a client with `affinity` on its canary');
    if ((route?.limits.length ?? 0) > 0)
      this.differences.push('the canary now counts its rate limits apart from the stable backend');
    if (canary.route.pool['loadBalance'] !== undefined)
      this.differences.push('the canary now balances like the stable backend');
    return withCanary(rule, canary, this.backendRefs(canary.backend, located));
  }

  private readingOf(host: string, path: IngressPath, hasRegexps: boolean): PathReading {
    const { nginx, settings } = this.ingress.spec;
    const plain = { matches: [plainMatch(path)] };
    if (!hasRegexps && normalPath(path.path) !== path.path) this.obstacles.push(`${path.path} is no normalized path`);
    if (nginx === null || settings.rewriteTarget !== '') return plain;
    const reading = readPath(path, nginx, hasRegexps);
    if (reading.problem !== undefined) this.obstacles.push(reading.problem);
    const isExpression = reading.matches.some(({ pathRegexp }) => pathRegexp !== undefined);
    // In a route, a regular expression comes before all prefixes, whatever its length.
    if (isExpression && this.survey.host(host).members.length > 1) {
      this.obstacles.push(
        `${path.path} needs a regular expression, whose rank among the paths of other Ingresses for ${host} would change; merge the Ingresses`,
      );
    }
    return reading;
  }

  private backendRefs(backend: IngressBackend, located: Located): Mapping[] {
    if (isOwnBackend(backend) && this.ingress.spec.nginx === null) return [{ group: pipelineKind.group, ...backend }];
    if (backend.kind !== 'service') {
      this.obstacles.push(`the backend of ${located.path} is no Service`);
      return [];
    }
    const { raw, spec } = this.ingress;
    const { name } = backend;
    const service = this.survey.service(raw.namespace, name);
    const port = service?.ports.find((one) => one.name === backend.port || one.port === backend.port);
    const { scheme, protocol } = port === undefined ? { scheme: 'http' } : spokenOf(port);
    const number = typeof backend.port === 'number' ? backend.port : port?.port;
    const { serverMaxBodySize } = spec.settings;
    const { policies, pipelines } = this.backends.getOrInsertComputed(`${name}:${number ?? backend.port}`, () => ({
      service: name,
      policies: new ServicePolicies(this.ingress, { name, port: backend.port }, this.survey),
      pipelines: new Set<string>(),
    }));
    // A plain backendRef has no pool settings, so the backend needs a Pipeline if annotations change any default of the pool.
    // Under a policy for balancing, even an annotation with `roundRobin` changes something.
    const loadBalance = policies.setting('loadBalance').length === 0 ? { policy: 'roundRobin' } : {};
    const defaults = { loadBalance, serverMaxBodySize };
    const isPlain =
      spec.nginx === null && serverMaxBodySize < 0 && sameValue({ ...defaults, ...withSettings({}, spec) }, defaults);
    if (isPlain && scheme === 'http' && number !== undefined) return [{ name, port: number }];
    if (service?.type === 'ExternalName') {
      this.obstacles.push(`Service ${name} is of type ExternalName; write a Pipeline with its URL in \`servers\``);
      return [];
    }
    const pool = withSettings(
      { service: { name, port: backend.port }, ...(protocol === 'http2' ? {} : { timeout: defaultTimeout }) },
      spec,
    );
    const route = spec.nginx?.route;
    if (scheme === 'https' || route?.pool['serviceScheme'] === 'https') {
      Object.assign(pool, { tlsVerify: false });
      this.differences.push(
        `certificates of Service ${name} are still not verified; see \`tlsVerify\` in its Pipeline`,
      );
    }
    const changes = policies.poolChanges();
    const pipeline =
      route === undefined
        ? { filters: [{ name: 'proxy', kind: 'Proxy', pools: [{ ...pool, ...changes }] }] }
        : this.nginxPipeline(
            { ...route, pool: { ...route.pool, ...changes } },
            { backend, pool, part: spec.filters?.length === 0 ? undefined : 'rest' },
            located,
          );
    const pipelineName = this.nameOf(pipeline, name);
    pipelines.add(pipelineName);
    return [{ group: pipelineKind.group, kind: 'Pipeline', name: pipelineName }];
  }

  private nginxPipeline(
    route: Readonly<Route>,
    { backend, pool, part }: { readonly backend: IngressBackend; readonly pool: Mapping; readonly part: Place['part'] },
    { host, path, pattern, folder }: Located,
  ): Mapping {
    const { namespace, name } = this.ingress.raw;
    const access = accessPlace(route, host, path);
    if (access?.host?.includes('*') === true) {
      this.obstacles.push('without an exact host, `$host` in `auth-url` would let clients choose the server');
    }
    const needs = needsOf(route);
    const variables = placeValues({ namespace, name }, backend, path);
    const pipeline = pipelineOf(withSingleAttempt(route), {
      pattern: needs.groups || route.rewriteTarget !== '' ? pattern : undefined,
      folder,
      isTarget: path === route.rewriteTarget || undefined,
      access,
      cookiePath: route.affinity === null ? undefined : path,
      ingress: route.limits.length > 0 ? name : undefined,
      variables: Object.fromEntries(needs.variables.map((variable) => [variable, variables[variable]])),
      matched: true,
      part,
      pools: { proxy: pool },
    });
    if (!route.verifiesOutsideNames) return pipeline;
    return { ...pipeline, filters: pipeline.filters.map((filter) => this.verifyingOutsideNames(filter)) };
  }

  /** An Ingress verifies these servers despite `insecureSkipVerify`, but a Pipeline would take that field at its word. */
  private verifyingOutsideNames(filter: Mapping): Mapping {
    const cluster = {
      domain: defaultClusterDomain,
      hasService: (namespace: string, name: string) => this.survey.service(namespace, name) !== null,
    };
    const isOutside = (url: unknown): boolean =>
      isNameOutsideCluster(/^https:\/\/([\w.-]+)/.exec(textOf(url).toLowerCase())?.[1] ?? '', cluster);
    if (filter['kind'] === 'ForwardAuth' && isOutside(filter['url'])) return { ...filter, mtls: undefined };
    const mirrorPool = mappingOf(filter['mirrorPool']);
    const isMirrorOutside = listOf(mirrorPool['servers']).some((server) => isOutside(mappingOf(server)['url']));
    return isMirrorOutside ? { ...filter, mirrorPool: { ...mirrorPool, tlsVerify: true } } : filter;
  }

  private nameOf(spec: Mapping, service: string): string {
    const text = JSON.stringify(spec);
    const known = this.pipelineNames.get(text);
    if (known !== undefined) return known;
    const { raw } = this.ingress;
    const metadata = this.names.take(
      'Pipeline',
      raw,
      service === raw.name ? '' : `-${service.slice(0, 40)}`.replace(/-+$/, ''),
    );
    const apiVersion = `${pipelineKind.group}/${pipelineKind.version}`;
    // JSON drops the fields that are undefined.
    this.pipelines.push({ apiVersion, kind: 'Pipeline', metadata, spec: JSON.parse(text) });
    this.pipelineNames.set(text, metadata.name);
    return metadata.name;
  }
}

/** An Ingress switches retries off with an empty policy name, which in a Pipeline only means that there is no policy. */
function withSingleAttempt(route: Readonly<Route>): Readonly<Route> {
  if (route.pool.retryPolicy !== '') return route;
  const policy = { name: 'no-retries', kind: 'Retry', maxAttempts: 1 } as const;
  return { ...route, pool: { ...route.pool, retryPolicy: policy.name }, resilience: [...route.resilience, policy] };
}

function usesRegexps({ spec }: ReadIngress, host: string): boolean {
  const route = spec.nginx?.route;
  return route !== undefined && (hostsOfIngress(spec).get(host)?.paths ?? []).some(({ path }) => isRegexp(route, path));
}

function matchOf({ path, pathPrefix = '/', pathRegexp }: PathReading['matches'][number]): Mapping {
  if (path !== undefined) return { path: { type: 'Exact', value: escaped(path) } };
  if (pathRegexp === undefined) return { path: { type: 'PathPrefix', value: escaped(pathPrefix) } };
  // An ingress-nginx expression matches the start of the path, while a route's expression must match the whole path.
  return { path: { type: 'RegularExpression', value: `(?:${pathRegexp}).*` } };
}

/** The CRD only allows the characters of a URL. */
function escaped(path: string): string {
  return encodeURI(path.toWellFormed()).replaceAll(/[?#]/g, encodeURIComponent);
}
