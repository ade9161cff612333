// Sends requests to Consul and reads the instances in its responses.

import type { Instance, Watch } from '#operator/features/registries/discovery/driver.ts';
import { RegistryError } from '#operator/features/registries/discovery/registry-error.ts';
import { type Answer, type Call, jsonOf, type Transport } from '#operator/features/registries/discovery/transport.ts';
import {
  type Fields,
  tagsOf,
  scalarText,
  unexpected,
  weightOf,
} from '#operator/features/registries/discovery/metadata.ts';
import { listOf, mappingOf } from '#proxy/common/primitives/mapping.ts';

export async function request(transport: Transport, call: Call): Promise<Answer> {
  const { datacenter, namespace, partition } = transport.spec.consul;
  // A Secret that was made from a file often ends with a line break.
  const token = transport.credentials.token?.trim() ?? '';
  const answer = await transport.request({
    ...call,
    query: { dc: datacenter, ns: namespace, partition, ...call.query },
    // User and password are for a proxy in front of Consul.
    headers: { ...transport.basicAuthorization(), ...(token !== '' && { 'x-consul-token': token }) },
  });
  const fault = answer.status === 500 ? answer.text : '';
  if (/No cluster leader|No known Consul servers|rpc error getting client/.test(fault)) {
    throw new RegistryError('Unreachable', 'Consul has no leader, or the agent cannot reach its servers');
  }
  if (fault.includes('No path to datacenter')) {
    throw new RegistryError('BadResponse', 'Consul does not know the datacenter; check `consul.datacenter`');
  }
  return answer;
}

/** Consul normalises paths after decoding them, so a name such as `a//b` or `..` cannot be requested. */
export function fitsInPath(service: string): boolean {
  return service.split('/').every((segment) => !/^\.{0,2}$/.test(segment));
}

export function healthPath(service: string): string {
  return `/v1/health/service/${encodeURIComponent(service.toWellFormed())}`;
}

export async function readService(transport: Transport, service: string): Promise<readonly Instance[]> {
  if (fitsInPath(service)) return visibleInstances(transport, await request(transport, { path: healthPath(service) }));
  // This is the only other endpoint that has services together with their health. Consul's own UI uses it.
  const path = '/v1/internal/ui/nodes';
  const pattern = service.replaceAll(/\W/gu, (sign) => `\\x{${sign.codePointAt(0)?.toString(16)}}`);
  let answer = await request(transport, { path, query: { filter: `Services.Service matches \`(?i)^${pattern}$\`` } });
  // Not every version of Consul understands this filter.
  if (answer.status === 400 || answer.status === 500) answer = await request(transport, { path });
  return instancesByService(transport, jsonOf(answer)).get(service.toLowerCase()) ?? [];
}

/** Reports the response of `/v1/health/service`, and returns whether it has instances. */
export function reportHealth(transport: Transport, watch: Watch, service: string, answer: Answer): boolean {
  try {
    const instances = visibleInstances(transport, answer);
    watch.report(service, instances);
    return instances.length > 0;
  } catch (error) {
    if (!(error instanceof HiddenError)) throw error;
    watch.fail(service, error);
    return false;
  }
}

class HiddenError extends RegistryError {}

/** A token without permission gets an empty list. Only a header distinguishes that from a service without instances. */
function visibleInstances(transport: Transport, answer: Answer): Instance[] {
  const instances = healthyInstances(transport, jsonOf(answer));
  if (instances.length > 0 || !isFiltered(answer)) return instances;
  const remedy = 'give `auth.token` the permissions `service:read` and `node:read`';
  throw new HiddenError('Unauthorized', `the ACLs of Consul hide instances; ${remedy}`);
}

export function isFiltered({ headers }: Answer): boolean {
  return headers['x-consul-results-filtered-by-acls'] === 'true';
}

function healthyInstances(transport: Transport, json: unknown): Instance[] {
  if (!Array.isArray(json)) throw unexpected('Consul');
  return json.map(mappingOf).flatMap((entry) => {
    if (!('Service' in entry)) throw unexpected('Consul');
    const checks = listOf(entry['Checks']).map(mappingOf);
    return (
      instanceOf(transport, { node: mappingOf(entry['Node']), service: mappingOf(entry['Service']), checks }) ?? []
    );
  });
}

/** Reads a list of nodes. Consul ignores case in names of services, so the keys are in lower case. */
function instancesByService(transport: Transport, json: unknown): Map<string, Instance[]> {
  if (!Array.isArray(json)) throw unexpected('Consul');
  const found = new Map<string, Instance[]>();
  for (const node of json.map(mappingOf)) {
    if (!('Node' in node)) throw unexpected('Consul');
    // Services in peered clusters are distinct services, even if they have the same name.
    if (scalarText(node['PeerName']) !== '') continue;
    const byService = Map.groupBy(listOf(node['Checks']).map(mappingOf), (check) => scalarText(check['ServiceID']));
    for (const service of listOf(node['Services']).map(mappingOf)) {
      const checks = ['', scalarText(service['ID'])].flatMap((id) => byService.get(id) ?? []);
      const instance = instanceOf(transport, { node, service, checks });
      const name = scalarText(service['Service']).toLowerCase();
      const instances = found.get(name) ?? [];
      found.set(name, instances);
      if (instance !== null) instances.push(instance);
    }
  }
  return found;
}

interface Entry {
  readonly node: Fields;
  readonly service: Fields;
  readonly checks: readonly Fields[];
}

function instanceOf(transport: Transport, { node, service, checks }: Entry): Instance | null {
  const { serviceTags, includeWarning } = transport.spec.consul;
  const troubles = checks.map((check) => check['Status']).filter((status) => status !== 'passing');
  if (troubles.some((status) => !includeWarning || status !== 'warning')) return null;
  const weight = mappingOf(service['Weights'])[troubles.length > 0 ? 'Warning' : 'Passing'];
  if (troubles.length > 0 && weight === 0) return null;
  const tags = [...new Set([...listOf(service['Tags']).map(scalarText), ...tagsOf(mappingOf(service['Meta']))])];
  if (!serviceTags.every((tag) => tags.includes(tag))) return null;
  // Since Consul 1.22, a service may have `Ports` instead of `Port`. Only some endpoints copy the default one to `Port`.
  const ports = listOf(service['Ports']).map(mappingOf);
  return {
    id: `${scalarText(node['Node'])}/${scalarText(service['ID'])}`,
    address: scalarText(service['Address']) || scalarText(node['Address']),
    port: Number(service['Port']) || Number(ports.find((port) => port['Default'] === true)?.['Port'] ?? 0),
    scheme: tags.includes('secure=true') ? 'https' : 'http',
    weight: weightOf(weight),
    tags,
  };
}
