// Resolves references between objects, or returns a finding. References to other namespaces need a ReferenceGrant
// (grants.ts).

import { diagnostic, type Diagnostic, type Statement, type Closed } from '#proxy/common/contract/diagnostics.ts';
import type { EndpointsContent } from '#proxy/common/contract/units/units.ts';
import { sameValue } from '#proxy/common/primitives/same-value.ts';
import type { ServiceSpec } from '#operator/resources/builtin/service.ts';
import { keyOf, parseKey, titleOf } from '#operator/resources/object.ts';
import { closing, prefixed } from '#operator/resources/validation/finding.ts';
import { refusal } from './grants.ts';
import { type CellKind, levels, type Reader } from '../engine/graph.ts';
import { find, type Parsed, type Place } from '../engine/inputs.ts';

export interface ServiceReference {
  readonly name: string;
  readonly port: number | string;
  readonly namespace?: string | undefined;
}

type ServicePort = ServiceSpec['ports'][number];

export interface NamedService {
  readonly namespace: string;
  readonly name: string;
  readonly port: ServicePort;
  /** The port as written in the reference. */
  readonly calledPort: string;
  readonly endpoints: string;
}

type Resolved<T> = { readonly found: T } | { readonly missing: Diagnostic };

/** A statement about the object with this key. */
export function about(key: string, message: string): Statement {
  return { message, facts: { related: key } };
}

/** States that the object with this key does not exist. `effect` continues the sentence, as in `, so …`. */
export function notFound(key: string, result: { effect?: string; closes?: Closed; remedy?: string } = {}): Statement {
  const { effect = '', closes, remedy = 'create it or correct the name' } = result;
  const message = `${titleOf(parseKey(key))} does not exist${effect}`;
  const problem = { message, facts: { related: key, isMissing: true } };
  return closes === undefined ? prefixed('', problem, `; ${remedy}`) : closing(closes, problem, `; ${remedy}`);
}

/** States that a referenced object has errors, and quotes the first, so that the reader need not look it up. */
export function hasErrors(title: string, diagnostics: readonly Diagnostic[], effect = ''): Statement {
  const first = diagnostics.find(({ severity }) => severity === 'error');
  const lead = `${title} has errors${effect}`;
  return first === undefined ? { message: `${lead}; correct them` } : quoting(lead, first);
}

export function quoting(lead: string, cause: Diagnostic): Statement {
  const { message, facts } = prefixed(`${lead}: ${cause.path === '' ? '' : `${cause.path}: `}`, cause);
  return { message, facts: { ...facts, cause } };
}

export function filterNamed(read: Reader, name: string, place: Place): Resolved<Parsed<'Filter'>> {
  const { object, path } = place;
  const filter = find(read, 'Filter', object.namespace, name);
  if (filter === null) {
    return { missing: diagnostic('FilterRefNotFound', object, path, notFound(`Filter/${object.namespace}/${name}`)) };
  }
  if (filter.object === null) {
    const fault = hasErrors(`Filter ${object.namespace}/${name}`, filter.diagnostics);
    return { missing: diagnostic('FilterRefNotFound', object, path, fault) };
  }
  return { found: filter };
}

/** The Service port that a pool refers to, and the name of its endpoints unit. */
export function serviceNamed(
  read: Reader,
  reference: ServiceReference,
  { object, path, from }: Place,
): Resolved<NamedService> {
  const namespace =
    reference.namespace === undefined || reference.namespace === '' ? object.namespace : reference.namespace;
  const title = `Service ${namespace}/${reference.name}`;
  const target = { kind: 'Service', namespace, name: reference.name };
  const refused = refusal(read, from ?? object, target, { object, path: `${path}.namespace` });
  if (refused !== null) return { missing: refused };
  const spec = backendService(read, namespace, reference);
  if (spec === undefined) {
    return { missing: diagnostic('ServiceNotFound', object, `${path}.name`, notFound(keyOf(target))) };
  }
  if (spec.type === 'ExternalName') {
    const inner = serviceInCluster(spec.externalName);
    const remedy =
      inner === null
        ? 'use the name in the `url` of a server'
        : `use \`service: {name: ${inner.name}, namespace: ${inner.namespace}}\``;
    const message = `${title} is of type ExternalName, which has no endpoints; ${remedy}`;
    return { missing: diagnostic('ServiceNotFound', object, `${path}.name`, about(keyOf(target), message)) };
  }
  const port = portNamed(spec, reference.port);
  if (port === undefined) {
    const known = portsWith('TCP', spec.ports).map((each) =>
      each.name === '' ? `${each.port}` : `${each.port} (${each.name})`,
    );
    const message = `${title} has no port ${reference.port}; it has ${known.length === 0 ? 'none' : known.join(', ')}`;
    const facts = { related: keyOf(target), missingPort: String(reference.port) };
    return { missing: diagnostic('ServicePortNotFound', object, `${path}.port`, { message, facts }) };
  }
  const { name } = reference;
  const calledPort = String(reference.port);
  // Any name matches a Service's only port. Escape slashes, or the result could be the name of another unit.
  const endpoints = `${namespace}/${name}/${calledPort.replaceAll('/', '%2F')}`;
  return { found: { namespace, name, port, calledPort, endpoints } };
}

/** What a route needs of a Service. `ports` lacks the ports that cannot matter to the route's reference. */
export interface BackendService extends Pick<ServiceSpec, 'type' | 'externalName' | 'ports'> {
  readonly hasSelector: boolean;
}

/** Routes read a Service through this function, so that an edit of its selector or of another port compiles none of them. */
export function backendService(
  read: Reader,
  namespace: string,
  { name, port }: Pick<ServiceReference, 'name' | 'port'>,
  protocol = 'TCP',
): BackendService | undefined {
  return read.get(backendServiceCell, JSON.stringify([namespace, name, String(port), protocol])) ?? undefined;
}

/** The parts of a Service that one reference needs. The key is a JSON list of namespace, name, port and protocol. */
const backendServiceCell: CellKind<BackendService | null> = {
  name: 'backend-service',
  level: levels.lookups,
  same: sameValue,
  compute(key, read) {
    // Type-safe because only backendService() makes these keys.
    const [namespace, name, wanted, protocol] = JSON.parse(key) as [string, string, string, string];
    const spec = find(read, 'Service', namespace, name)?.object?.spec;
    if (spec === undefined) return null;
    const { type, externalName, selector } = spec;
    const port = portNamed(spec, wanted, protocol);
    // The other ports matter if the reference fits no port exactly: they decide the match, and messages list them.
    const isExact = port !== undefined && (isNumber(wanted) ? String(port.port) : port.name) === wanted;
    const ports = isExact && type !== 'ExternalName' && spec.ports.length > 1 ? [port] : spec.ports;
    return { type, externalName, ports, hasSelector: Object.keys(selector).length > 0 };
  },
};

/** The Service for a DNS name of the cluster, such as `shop.team-a.svc.cluster.local`. */
export function serviceInCluster(name: string): { readonly name: string; readonly namespace: string } | null {
  const found = /^([a-z0-9-]{1,63})\.([a-z0-9-]{1,63})\.svc(\.cluster\.local)?\.?$/i.exec(name);
  return found === null ? null : { name: found[1] ?? '', namespace: found[2] ?? '' };
}

/**
 * Finds a port by name, number or, like other controllers, by target port. If the Service has only one port, an unknown
 * name also matches, because the port was probably renamed.
 */
export function portNamed(
  service: Pick<ServiceSpec, 'ports'>,
  port: number | string,
  protocol = 'TCP',
): ServicePort | undefined {
  const text = String(port);
  const ports = portsWith(protocol, service.ports);
  return (
    ports.find(({ name }) => name === text) ??
    ports.find((each) => String(each.port) === text) ??
    ports.find((each) => typeof each.targetPort === 'number' && String(each.targetPort) === text) ??
    (service.ports.length === 1 && !isNumber(text) ? ports[0] : undefined)
  );
}

function isNumber(text: string): boolean {
  return /^\d+$/.test(text);
}

/** Whether portNamed() found a port whose name differs from the reference. */
export function isRenamed({ name }: ServicePort, called: string): boolean {
  return name !== called && !isNumber(called);
}

export function spokenOf({ appProtocol }: ServicePort): Pick<EndpointsContent, 'scheme' | 'protocol'> {
  return appProtocols.get(appProtocol) ?? { scheme: 'http' };
}

/** Names defined by Kubernetes (KEP-3726) and IANA. Other values are ignored. */
const appProtocols = new Map<string, Pick<EndpointsContent, 'scheme' | 'protocol'>>(
  Object.entries({
    https: { scheme: 'https' },
    'kubernetes.io/wss': { scheme: 'https' },
    'kubernetes.io/h2c': { scheme: 'http', protocol: 'http2' },
    grpc: { scheme: 'http', protocol: 'http2' },
  }),
);

export function portsWith<P extends { readonly protocol: string }>(
  protocol: string,
  ports: readonly P[],
): readonly P[] {
  return ports.filter((port) => port.protocol === protocol);
}
