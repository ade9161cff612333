// Determines what the annotations of a Service ask to announce, and whether a registry allows it. Stateless.

import { isIP } from 'node:net';
import { nearest } from '#proxy/common/primitives/text/nearest.ts';
import { digest } from '#operator/compile/engine/emit.ts';
import { addressesOf } from '#operator/compile/upstreams/endpoints.ts';
import { spokenOf, portsWith } from '#operator/compile/tenancy/references.ts';
import type { Announcement } from '../discovery/driver.ts';
import type { EndpointSliceSpec } from '#operator/resources/builtin/endpoint-slice.ts';
import type { RawObject } from '#operator/resources/object.ts';
import { registryEndpoint, type ServiceRegistrySpec } from '../resources/service-registry.ts';
import { serviceSchema, type ServiceSpec } from '#operator/resources/builtin/service.ts';

const announce = 'easegress.megaease.com/announce';
const [nameKey, portKey, addressKey, tagsKey] = [
  `${announce}-name`,
  `${announce}-port`,
  `${announce}-address`,
  `${announce}-tags`,
];
const known = [announce, nameKey, portKey, addressKey, tagsKey];
const maxTags = 64;

export interface Problem {
  readonly reason: 'InvalidAnnotation' | 'NotAllowed' | 'RegistryNotFound' | 'TooMany';
  readonly message: string;
}

/** The name and the instances of a Service in a registry. */
export interface Offer {
  readonly name: string;
  readonly instances: readonly Omit<Announcement, 'id'>[];
  /** Present if instances were left out because of their address. */
  readonly refused?: Problem;
}

type Port = ServiceSpec['ports'][number];
/** `outside`: a user has written the address. */
type Place = Pick<Announcement, 'address' | 'port' | 'scheme'> & { readonly outside?: boolean };
type Slice = EndpointSliceSpec & { readonly outside?: true };

/** The keys of the ServiceRegistries that a Service names. */
export function registriesOf({ namespace, annotations }: RawObject): string[] {
  return itemsOf(annotations[announce]).map(
    (name) => `ServiceRegistry/${name.includes('/') ? name : `${namespace}/${name}`}`,
  );
}

export function offerOf(
  service: RawObject,
  slices: readonly Slice[],
  allows: (address: string, isWritten: boolean) => boolean = () => true,
): Offer | Problem {
  const { annotations } = service;
  const unknown = Object.keys(annotations).find((key) => key.startsWith(announce) && !known.includes(key));
  if (unknown !== undefined) {
    return {
      reason: 'InvalidAnnotation',
      message: `the annotation ${unknown} is unknown; did you mean ${nearest(unknown, known) ?? announce}?`,
    };
  }
  const name = annotations[nameKey]?.trim() ?? service.name;
  // A slash would escape the service's own key or node, and `@@` would escape its group in Nacos.
  if (!/^[^/\p{C}]{1,255}$/u.test(name) || /^\.\.?$|@@/.test(name)) {
    return invalid(service, nameKey, 'write 1 to 255 characters without `/`, `@@` and control characters');
  }
  const tags = itemsOf(annotations[tagsKey]);
  if (tags.length > maxTags || tags.some((tag) => tag.length > 256)) {
    return invalid(service, tagsKey, `write at most ${maxTags} tags of at most 256 characters`);
  }
  const places = placesOf(service, slices);
  if ('reason' in places) return places;
  const instances: Omit<Announcement, 'id'>[] = [];
  let refused: Problem | undefined;
  for (const { outside = false, ...place } of places) {
    if (allows(place.address, outside)) instances.push({ ...place, service: name, tags });
    else refused ??= addressRefused(place.address);
  }
  return { name, instances, ...(refused && { refused }) };
}

function addressRefused(address: string): Problem {
  const remedy =
    'announce the Pods that the Service selects, its `clusterIP`, or an IP address in `proxy.allowUpstreams`';
  return { reason: 'NotAllowed', message: `the address ${address.slice(0, 253)} may not be announced; ${remedy}` };
}

/** Why the namespace may not announce this name. Null if the registry allows it. */
export function refusalOf({ announce: rules }: ServiceRegistrySpec, namespace: string, name: string): Problem | null {
  const matches = (pattern: string): boolean =>
    pattern.endsWith('*') ? name.startsWith(pattern.slice(0, -1)) : name === pattern;
  if (rules.some((rule) => rule.namespace === namespace && rule.names.some(matches))) return null;
  const remedy = 'ask the owner of the ServiceRegistry to add it to `spec.announce`';
  return {
    reason: 'NotAllowed',
    message: `namespace ${namespace} may not announce ${JSON.stringify(name)}; ${remedy}`,
  };
}

/** The id is unique in a whole registry, and changes with the content. */
export function identified(instance: Omit<Announcement, 'id'>, owner: string): Announcement {
  return { ...instance, id: `easegress-${digest([owner, instance])}` };
}

function placesOf(service: RawObject, slices: readonly Slice[]): readonly Place[] | Problem {
  const address = service.annotations[addressKey]?.trim() ?? 'pods';
  const mode = address.toLowerCase();
  if (mode !== 'pods' && mode !== 'clusterip') {
    const endpoint = registryEndpoint(address);
    if (endpoint?.path !== '')
      return invalid(service, addressKey, 'write `pods`, `clusterIP`, `host:port` or a URL without a path');
    return [{ address: endpoint.host, port: endpoint.port, scheme: endpoint.secure ? 'https' : 'http', outside: true }];
  }
  const spec = serviceSchema.safeParse(service.spec).data ?? serviceSchema.parse({});
  const ports = portsWith('TCP', spec.ports);
  const port = portOf(ports, service.annotations[portKey]?.trim());
  if (port === undefined) {
    const choices = ports.slice(0, 16).map((each) => each.name || each.port);
    return invalid(
      service,
      portKey,
      ports.length === 0 ? 'give the Service a TCP port' : `write one of ${choices.join(', ')}`,
    );
  }
  const { scheme } = spokenOf(port);
  const [clusterIp = ''] = spec.clusterIPs;
  if (spec.type === 'ExternalName' || (mode === 'clusterip' && isIP(clusterIp) === 0)) {
    return invalid(service, addressKey, 'the Service has no such address; write `host:port`');
  }
  if (mode === 'clusterip') return [{ address: clusterIp, port: port.port, scheme }];
  const ready = addressesOf(slices, { port, ports }, spec.ipFamilies[0] ?? '').filter((each) => each.ready);
  const selects = Object.keys(spec.selector).length > 0;
  return ready.map((each) => ({
    address: each.ip,
    port: each.port,
    scheme,
    outside: !selects || each.outside === true,
  }));
}

function portOf(ports: readonly Port[], wanted: string | undefined): Port | undefined {
  if (wanted !== undefined) return ports.find(({ name, port }) => name === wanted || String(port) === wanted);
  return ports.length === 1 ? ports[0] : ports.find(({ name }) => name === 'http');
}

function itemsOf(list = ''): string[] {
  return [...new Set(list.split(',').map((item) => item.trim()))].filter((item) => item !== '');
}

function invalid({ annotations }: RawObject, key: string, remedy: string): Problem {
  const value = annotations[key];
  const found = value === undefined ? 'is missing' : `is ${JSON.stringify(value.slice(0, 80))}`;
  return { reason: 'InvalidAnnotation', message: `the annotation ${key} ${found}; ${remedy}` };
}
