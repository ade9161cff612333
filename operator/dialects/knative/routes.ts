// Translates the spec of a Knative Ingress into rules, paths and weighted backends, with a finding for whatever is
// invalid. It looks at no other object. An invalid path keeps its position and has no backends, so it responds with 503
// and its requests do not fall through to a later path.

import type { Finding, FieldPath } from '#operator/resources/validation/finding.ts';
import { quoted } from '#proxy/common/primitives/text/wording.ts';
import type { KnativeIngressSpec, KnativePathSpec } from './resource.ts';

export interface KnativeRoutes {
  readonly rules: readonly KnativeRule[];
  /** Plain HTTP requests for public hosts are redirected to HTTPS. */
  readonly redirects: boolean;
  readonly findings: readonly Finding[];
}

export interface KnativeRule {
  readonly index: number;
  /** In lower case, including the short forms of in-cluster names. */
  readonly hosts: readonly string[];
  /** Otherwise it is only served by the private gateway. */
  readonly isPublic: boolean;
  /** The first one that matches takes the request. */
  readonly paths: readonly KnativePath[];
}

export interface KnativePath {
  /** A string prefix, not a segment prefix: `/foo` also matches `/foobar`. */
  readonly prefix: string;
  /** Required header values, by lower-case name. `` accepts any value. */
  readonly conditions: Headers;
  /** Largest share first, omitting backends without a share. Empty if the path is invalid. */
  readonly backends: readonly KnativeBackend[];
}

export interface KnativeBackend {
  /** Its place in the object, for findings. */
  readonly at: FieldPath;
  readonly service: string;
  readonly port: number | string;
  readonly percent: number;
  /** `` keeps the client's host. */
  readonly host: string;
  /** They replace the client's values. Names are in lower case. */
  readonly headers: Headers;
}

type Headers = Readonly<Record<string, string>>;

/** Per object. A Route with 100 tags has about 700 hosts and 400 splits. */
export const knativeBounds = { hosts: 4096, splits: 2048, rewrites: 32 };

const known = new WeakMap<KnativeIngressSpec, { readonly namespace: string; readonly routes: KnativeRoutes }>();

export function knativeRoutes(spec: KnativeIngressSpec, namespace: string): KnativeRoutes {
  const found = known.get(spec);
  if (found?.namespace === namespace) return found.routes;
  const routes = translate(spec, namespace);
  known.set(spec, { namespace, routes });
  return routes;
}

type Refuse = (path: FieldPath, message: string) => void;

function translate(spec: KnativeIngressSpec, namespace: string): KnativeRoutes {
  const findings: Finding[] = [];
  const refuse: Refuse = (path, message) => void findings.push({ code: 'InvalidField', path, message });
  const excess = excessOf(spec);
  if (excess !== null) refuse(['spec', 'rules'], `${excess}, so all hosts answer 503; split the Knative Service`);
  if (spec.rules.length === 0) refuse(['spec', 'rules'], 'there is no rule; add one with `hosts` and `http.paths`');
  const { httpOption } = spec;
  const servesHttp = httpOption === '' || httpOption === 'Enabled';
  if (!servesHttp && httpOption !== 'Redirected') {
    refuse(
      ['spec', 'httpOption'],
      `${quoted(httpOption)} is unknown, so HTTP is redirected; use Enabled or Redirected`,
    );
  }
  let room = knativeBounds.hosts;
  const rules = spec.rules.flatMap(({ hosts: configured, visibility, http }, index): KnativeRule[] => {
    if (room <= 0) return [];
    const at = ['spec', 'rules', index];
    const isPublic = visibility === '' || visibility === 'ExternalIP';
    if (!isPublic && visibility !== 'ClusterLocal') {
      const message = `${quoted(visibility)} is unknown, so the rule is not public; use ExternalIP or ClusterLocal`;
      refuse([...at, 'visibility'], message);
    }
    const hosts = hostsOf(configured.slice(0, room), [...at, 'hosts'], refuse);
    room -= Math.max(1, configured.length);
    const written = http?.paths ?? [];
    if (written.length === 0) refuse([...at, 'http'], 'there is no path, so the hosts answer 503; add one to `paths`');
    const paths =
      excess !== null || written.length === 0
        ? [closedPath]
        : written.map((path, place) => pathOf(path, { at: [...at, 'http', 'paths', place], namespace, refuse }));
    return [{ index, hosts: isPublic ? hosts : [...new Set(hosts.flatMap(withShortForms))], isPublic, paths }];
  });
  return { rules, redirects: !servesHttp, findings };
}

const closedPath: KnativePath = { prefix: '', conditions: {}, backends: [] };

function excessOf({ rules }: KnativeIngressSpec): string | null {
  const paths = rules.flatMap(({ http }) => http?.paths ?? []);
  const counts = [
    ['hosts', rules.reduce((sum, { hosts }) => sum + Math.max(1, hosts.length), 0), knativeBounds.hosts],
    ['splits', paths.reduce((sum, { splits = [] }) => sum + Math.max(1, splits.length), 0), knativeBounds.splits],
    ['paths with `rewriteHost`', paths.filter(({ rewriteHost }) => rewriteHost !== '').length, knativeBounds.rewrites],
  ] as const;
  const over = counts.find(([, count, limit]) => count > limit);
  return over === undefined ? null : `there are ${over[1]} ${over[0]}, and the limit is ${over[2]}`;
}

function hostsOf(configured: readonly string[], at: FieldPath, refuse: Refuse): string[] {
  if (configured.length === 0) refuse(at, 'there is no host, so the rule is not served; add one');
  const hosts = configured.flatMap((written, index) => {
    const host = hostName(written);
    if (host.length <= 253 && /^(\*\.)?[-\w]+(\.[-\w]+)*$/.test(host)) return [host];
    refuse([...at, index], `${quoted(written)} is not a host name; use one such as shop.example.com, without a port`);
    return [];
  });
  return [...new Set(hosts)];
}

/** Fields of a pool. Knative indicates a revision's protocol through the name of its port. */
export function knativeProtocol(portName: string): { readonly protocol?: 'http2' } {
  return portName === 'http2' || portName === 'h2c' ? { protocol: 'http2' } : {};
}

export function hostName(written: string): string {
  return written.toLowerCase().replace(/\.$/, '');
}

/** Pods also reach `shop.team.svc.cluster.local` by the short names that their resolver expands. */
function withShortForms(host: string): string[] {
  const service = /^([^.]+\.[^.]+)\.svc\./.exec(host)?.[1];
  if (service === undefined) return [host];
  // A name whose last label is a number would be read as an address.
  return /\.\d+$/.test(service) ? [host, `${service}.svc`] : [host, `${service}.svc`, service];
}

function pathOf(
  { path: prefix, rewriteHost: host, headers, splits = [], appendHeaders }: KnativePathSpec,
  { at, namespace, refuse }: { readonly at: FieldPath; readonly namespace: string; readonly refuse: Refuse },
): KnativePath {
  const conditions = inLowerCase(Object.fromEntries(Object.entries(headers).map(([name, { exact }]) => [name, exact])));
  const faults: [path: FieldPath, message: string][] = [];
  if (prefix !== '' && !prefix.startsWith('/')) {
    refuse([...at, 'path'], `${quoted(prefix)} matches no request; start it with \`/\``);
  }
  const backends = splits.map((split, index): KnativeBackend => {
    const place = [...at, 'splits', index];
    const { serviceNamespace, serviceName: service, servicePort: port } = split;
    if (serviceNamespace !== '' && serviceNamespace !== namespace) {
      const message = `${quoted(serviceNamespace)} is another namespace, so the path answers 503; use ${namespace}`;
      faults.push([[...place, 'serviceNamespace'], message]);
    }
    // As in Knative, a single split needs no percent.
    const percent = splits.length === 1 && split.percent === 0 ? 100 : split.percent;
    if (percent < 0 || percent > 100) {
      faults.push([[...place, 'percent'], `${percent} is out of range, so the path answers 503; use 0 to 100`]);
    }
    const set = { ...inLowerCase(appendHeaders), ...inLowerCase(split.appendHeaders) };
    return { at: place, service, port, percent, host, headers: set };
  });
  const total = backends.reduce((sum, { percent }) => sum + percent, 0);
  if (total !== 100 && faults.length === 0) {
    faults.push([[...at, 'splits'], `the shares add up to ${total} %, so the path answers 503; make them 100`]);
  }
  for (const [path, message] of faults) refuse(path, message);
  const used = faults.length > 0 ? [] : backends.filter(({ percent }) => percent > 0);
  return { prefix, conditions, backends: used.toSorted((a, b) => b.percent - a.percent) };
}

function inLowerCase(headers: Headers): Headers {
  return Object.fromEntries(Object.entries(headers).map(([name, value]) => [name.toLowerCase(), value]));
}

/** The paths of a request that `outer` sends through its only backend `via` to a private host with `inner`. */
export function joinedPaths(outer: KnativePath, via: KnativeBackend, inner: readonly KnativePath[]): KnativePath[] {
  return inner.flatMap((path): KnativePath[] => {
    const prefix = path.prefix.length > outer.prefix.length ? path.prefix : outer.prefix;
    if (!prefix.startsWith(path.prefix) || !prefix.startsWith(outer.prefix)) return [];
    const conditions = new Map(Object.entries(outer.conditions));
    for (const [name, wanted] of Object.entries(path.conditions)) {
      const isSet = Object.hasOwn(via.headers, name);
      const value = (isSet ? via.headers[name] : conditions.get(name)) ?? '';
      if (isSet && value === '') return [];
      if (value !== '' && wanted !== '' && value !== wanted) return [];
      if (!isSet && value === '') conditions.set(name, wanted);
    }
    const backends = path.backends.map((backend) => ({
      ...backend,
      at: via.at,
      host: backend.host || via.host,
      headers: { ...via.headers, ...backend.headers },
    }));
    return [{ prefix, conditions: Object.fromEntries(conditions), backends }];
  });
}
