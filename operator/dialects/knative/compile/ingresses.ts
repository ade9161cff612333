// Units and findings of a Knative Ingress. It holds its hosts exclusively (hosts.ts), so it has its own owner unit on
// each listener. Public rules are on all three listeners, the others only on the private listener.
//
//   path with splits ─▶ one path for each split, with its share ─▶ pipeline of the backend (pipelines.ts)
//
// Every path is preceded by a copy for probes, which replaces `K-Network-Hash: override` with the hash of the object.

import { acmePrefix } from '#proxy/common/contract/units/challenge-unit.ts';
import { diagnostic, type Diagnostic } from '#proxy/common/contract/diagnostics.ts';
import { openPath } from '#proxy/common/contract/units/open-path.ts';
import type { OwnerContent, PathContent, RuleContent } from '#proxy/common/contract/units/units.ts';
import { ownerContent } from '#operator/compile/routes/owner-content.ts';
import { probeHash } from '../hash.ts';
import { gatewayEndpoints } from '../options.ts';
import { type KnativePath, type KnativeRule, knativeRoutes } from '../routes.ts';
import { toDiagnostics } from '#operator/resources/validation/finding.ts';
import type { TypedObject } from '#operator/resources/typed-object.ts';
import { digest, emit, type Output, sameOutput, type Source } from '#operator/compile/engine/emit.ts';
import { endpointsCell } from '#operator/compile/upstreams/endpoints.ts';
import { type CellKind, type Reader, levels } from '#operator/compile/engine/graph.ts';
import { hostMatches } from '#operator/dialects/ingress/compile/claims.ts';
import { type IngressPort, ingressPortCell, ingressPorts } from '#operator/dialects/ingress/compile/listeners.ts';
import { ingressOptions } from '#operator/dialects/ingress/compile/options.ts';
import { objects, type Parsed } from '#operator/compile/engine/inputs.ts';
import type { CompiledUnit } from '#operator/compile/result.ts';
import { mayAnswerFor } from '#operator/compile/tenancy/hosts.ts';
import { isTooLarge, sizeFinding } from '#operator/compile/engine/unit-size.ts';
import { unitName } from '#proxy/common/contract/units/names.ts';
import { knativeCertificates } from './certificates.ts';
import { followed } from './forwarding.ts';
import { keptHosts } from './hosts.ts';
import { KnativePipelines } from './pipelines.ts';

/** Key: the object's key. Objects of other classes are not parsed, and have neither units nor findings. */
export const knativeIngressCell: CellKind<Output> = {
  name: 'knative-ingress',
  level: levels.routes,
  same: sameOutput,
  compute(key, read) {
    const parsed = read.get(objects, key) as Parsed<'KnativeIngress'> | null;
    if (parsed === null || parsed.object === null) return { units: [], diagnostics: parsed?.diagnostics ?? [] };
    // Status reads the number of proxies from this unit.
    const proxies = gatewayEndpoints(read.get(ingressOptions, '').privateHost);
    if (proxies !== null) read.hold(endpointsCell, proxies);
    const { units, diagnostics } = compileIngress(read, parsed.object, parsed.source);
    // Units also change with other objects, such as when a host becomes free. `Ready` must wait for that version too.
    const inputs = digest([parsed.source.inputs, diagnostics.map(({ code, path }) => [code, path])]);
    return {
      units: units.map((unit) => (unit.unit.kind === 'certificate' ? unit : { ...unit, inputs })),
      diagnostics: [...parsed.diagnostics, ...diagnostics.slice(0, maxFindings)],
    };
  },
};

const maxFindings = 128;

function compileIngress(read: Reader, object: TypedObject<'KnativeIngress'>, source: Source): Output {
  const { spec, namespace, name, createdAt } = object;
  const routes = knativeRoutes(spec, namespace);
  const found = toDiagnostics(object, routes.findings);
  const rules = routes.rules.flatMap((configured) => {
    const { rule, diagnostics } = keptHosts(read, { object: source.origin, createdAt }, configured);
    found.push(...diagnostics, ...portFindings(read, source, rule));
    if (rule.hosts.length === 0) return [];
    const each = rule.paths.map((path) => followed(read, source.origin, path));
    found.push(...each.flatMap((one) => one.diagnostics));
    return [{ ...rule, paths: each.flatMap(({ paths }) => paths) }];
  });
  const table = new RouteTable(read, source, probeHash(spec, namespace, name));
  for (const rule of rules) table.add(rule, routes.redirects);
  for (const rule of rules) table.addNotFound(rule);
  const certificates = knativeCertificates(read, source, { tls: spec.tls, rules });
  const owners = table.owners(
    // Ranks after the owner of an Ingress host, which has no age.
    { rank: 1, createdAt, key: `~${namespace}/${name}` },
    certificates.units.map(({ unit }) => unit.name),
  );
  const { pipelines } = table;
  const diagnostics = [...found, ...table.diagnostics, ...pipelines.diagnostics, ...certificates.diagnostics];
  return {
    units: [...owners, ...table.units, ...pipelines.units, ...certificates.units],
    diagnostics: diagnostics.toSorted((a, b) => Number(b.severity === 'error') - Number(a.severity === 'error')),
  };
}

function portFindings(read: Reader, { origin }: Source, { index, isPublic }: KnativeRule): Diagnostic[] {
  if (read.get(ingressPortCell, isPublic ? 'http' : 'private') !== null) return [];
  const message = isPublic
    ? 'an HTTPServer uses the HTTP port of Ingresses with TLS; change the port of the HTTPServer'
    : 'there is no private gateway without TLS, so the rule is not served; set --private-port to a port that no HTTPServer uses';
  return [diagnostic('PortNotExposed', origin, `spec.rules[${index}].visibility`, message)];
}

const hashHeader = 'K-Network-Hash';

/** Collects the rule units of one object, and the listeners that each of them is for. */
class RouteTable {
  readonly units: CompiledUnit[] = [];
  readonly diagnostics: Diagnostic[] = [];
  readonly pipelines: KnativePipelines;
  private readonly read: Reader;
  private readonly source: Source;
  private readonly hash: string;
  /** Part of the name of every unit. */
  private readonly key: string;
  private readonly rules: Record<IngressPort | 'challenges', string[]> = {
    http: [],
    https: [],
    private: [],
    challenges: [],
  };

  constructor(read: Reader, source: Source, hash: string) {
    this.read = read;
    this.source = source;
    this.hash = hash;
    this.key = `${source.origin.kind}/${source.origin.namespace}/${source.origin.name}`;
    this.pipelines = new KnativePipelines(read, source);
  }

  add(rule: KnativeRule, redirects: boolean): void {
    const plain = rule.paths.filter((path) => !isChallenge(path)).flatMap((path) => this.contentsOf(path));
    const name = this.emit(rule, '', [...plain.map((path) => this.probeOf(path)), ...plain]);
    this.rules.private.push(name);
    if (!rule.isPublic) return;
    this.rules.https.push(name);
    const redirect = { status: 301, port: this.read.get(ingressOptions, '').publicHttps } as const;
    // Clients that used HTTPS up to a trusted load balancer are not redirected, so the paths keep their pipelines.
    const redirected = (): PathContent[] =>
      [...plain.map((path) => this.probeOf(path)), ...plain].map((path) => ({ ...path, redirect }));
    this.rules.http.push(redirects ? this.emit(rule, '/redirect', redirected()) : name);
    this.addChallenges(rule);
  }

  /** Comes after all rules, because several of them may have the same host. */
  addNotFound(rule: KnativeRule): void {
    const conditional = rule.paths.map(({ conditions }) => Object.keys(conditions).length > 0);
    if (!conditional.includes(true) || rule.paths.some(({ prefix }, at) => prefix === '' && !conditional[at])) return;
    const name = this.emit(rule, '/not-found', [{ ...openPath, pipeline: this.pipelines.notFound() }]);
    for (const port of rule.isPublic ? ingressPorts : (['private'] as const)) this.rules[port].push(name);
  }

  owners(precedence: OwnerContent['precedence'], certificates: string[]): CompiledUnit[] {
    return ingressPorts.flatMap((port) => {
      const listener = this.read.get(ingressPortCell, port);
      if (listener === null || this.rules[port].length === 0) return [];
      const content: OwnerContent = { ...ownerContent(listener, precedence, this.rules[port]), semantics: 'ordered' };
      if (port === 'https') content.certificates = certificates;
      const owner = emit('owner', unitName('owner', this.key, port), content, [this.source]);
      if (port === 'private' || this.rules.challenges.length === 0) return [owner];
      const solver = { ...ownerContent(listener, precedence, this.rules.challenges), challenges: true as const };
      return [owner, emit('owner', unitName('owner', this.key, port, 'challenges'), solver, [this.source])];
    });
  }

  /** Proxies only answer ACME challenges from dedicated owners, by exact path and without a redirect. */
  private addChallenges(rule: KnativeRule): void {
    const challenges = rule.paths.filter(isChallenge);
    if (challenges.length === 0) return;
    const hosts = rule.hosts.filter((host) => mayAnswerFor(this.read, this.source.origin.namespace, host));
    if (hosts.length === 0) return;
    const paths = challenges.map(({ prefix, backends: [backend] }) => ({
      ...openPath,
      path: prefix,
      pipeline: backend === undefined ? null : this.pipelines.of(backend),
    }));
    this.rules.challenges.push(this.emit({ ...rule, hosts }, '/challenges', paths));
  }

  private contentsOf({ prefix, conditions, backends }: KnativePath): PathContent[] {
    const headers = Object.entries(conditions).map(([key, value]) =>
      value === '' ? { key, values: [], regexp: '.' } : { key, values: [value], regexp: '' },
    );
    const path = { ...openPath, pathPrefix: prefix, headers, matchAllHeader: headers.length > 0 };
    if (backends.length === 0) return [path];
    let rest = 100;
    return backends.map((backend) => {
      rest -= backend.percent;
      const share = backends.length === 1 ? {} : { share: { weight: backend.percent, rest } };
      return { ...path, ...share, pipeline: this.pipelines.of(backend) };
    });
  }

  private probeOf(path: PathContent): PathContent {
    const headers = [...path.headers, { key: hashHeader, values: ['override'], regexp: '' }];
    return { ...path, headers, matchAllHeader: true, setHeaders: { [hashHeader]: this.hash } };
  }

  /** Returns the name of the unit. */
  private emit({ index, hosts }: KnativeRule, variant: string, paths: PathContent[]): string {
    const name = unitName('rule', this.key, `${index}${variant}`);
    const content: RuleContent = { hosts: hosts.flatMap(hostMatches), ipFilter: null, paths };
    let unit = emit('rule', name, content, [this.source]);
    if (isTooLarge(unit)) {
      const place = { object: this.source.origin, path: `spec.rules[${index}]` };
      this.diagnostics.push(sizeFinding(unit, place, { what: 'the rule', remedy: 'use fewer paths and splits' }));
      unit = emit('rule', name, { ...content, paths: [openPath] }, [this.source]);
    }
    this.units.push(unit);
    return name;
  }
}

function isChallenge({ prefix }: KnativePath): boolean {
  return prefix.startsWith(acmePrefix);
}
