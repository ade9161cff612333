// Announcements in Nacos are ephemeral instances with timeouts of a week, written over HTTP. Those written over gRPC end
// with their connection. A persistent one would make the whole service persistent, and Nacos would then refuse the
// ephemeral instances of the applications that still run elsewhere.
//
// Whatever its timeouts, Nacos drops an instance after `nacos.naming.client.expired.time` without a heartbeat. That is
// three minutes by default, so each listing also renews.

import type { Announcement, Announcer } from '#operator/features/registries/discovery/driver.ts';
import { RegistryError } from '#operator/features/registries/discovery/registry-error.ts';
import { expectSuccess, jsonOf, type Transport } from '#operator/features/registries/discovery/transport.ts';
import {
  announcementOf,
  type Fields,
  inBatches,
  leaseSeconds,
  markedMetadata,
  scalarText,
  unexpected,
} from '#operator/features/registries/discovery/metadata.ts';
import { mappingOf } from '#proxy/common/primitives/mapping.ts';
import { GrpcConnection } from './grpc-connection.ts';
import { httpApi, nameOf } from './http-api.ts';

const v3Path = '/v3/client/ns/instance';
const v1Path = '/v1/ns/instance';
const pageSize = 1000;
const maxPages = 100;
const scanIntervalMs = 300_000;
const maxWeight = 10_000;

/** Nacos cannot search by metadata. Between two scans of all services, only those with announcements are read. */
const scans = new WeakMap<Transport, { readonly owner: string; readonly at: number; readonly services: Set<string> }>();

export const announcer: Announcer = {
  async list(transport, owner) {
    const last = scans.get(transport);
    const at = transport.clock.now();
    const recent = last?.owner === owner && at - last.at < scanIntervalMs;
    const services = recent ? last.services : await serviceNames(transport);
    const byService = await inBatches(services, async (service) => {
      const hosts = await httpApi(transport).hosts(service);
      return hosts.flatMap((host) => ownedBy(owner, host) ?? []);
    });
    const found = byService.flat();
    await inBatches(found, (announcement) => renew(transport, announcement));
    if (!recent) scans.set(transport, { owner, at, services: new Set(found.map(({ service }) => service)) });
    return found;
  },

  async put(transport, owner, announcement) {
    const { service, weight = 1 } = announcement;
    if (nameOf(transport, service).groupName !== transport.spec.nacos.group) {
      throw new RegistryError('BadResponse', 'a name with `@@` cannot be announced; set `nacos.group` instead');
    }
    if (await isTaken(transport, owner, announcement)) return;
    scans.get(transport)?.services.add(service);
    const lease = String(leaseSeconds * 1000);
    const timeouts = { 'preserved.heart.beat.timeout': lease, 'preserved.ip.delete.timeout': lease };
    const metadata = JSON.stringify({ ...markedMetadata(owner, announcement), ...timeouts });
    const form = { ...parameters(transport, announcement), weight: String(Math.min(weight || 1, maxWeight)), metadata };
    await write(transport, { form });
  },

  async remove(transport, owner, announcement) {
    if (await isTaken(transport, owner, announcement)) return;
    await write(transport, { method: 'DELETE', query: parameters(transport, announcement) });
  },
};

/** Nacos identifies an instance by its address. One that the application registered is left unchanged. */
async function isTaken(
  transport: Transport,
  owner: string,
  { service, address, port }: Announcement,
): Promise<boolean> {
  const here = (await httpApi(transport).hosts(service)).filter(
    (host) => host['ip'] === address && host['port'] === port,
  );
  return here.length > 0 && here.every((host) => ownedBy(owner, host) === null);
}

function ownedBy(owner: string, host: Fields): Announcement | null {
  return announcementOf(owner, mappingOf(host['metadata']), {
    address: scalarText(host['ip']),
    port: Number(host['port']),
  });
}

function parameters(transport: Transport, { service, address, port }: Announcement): Record<string, string> {
  const clusterName = transport.spec.nacos.clusters[0] ?? 'DEFAULT';
  return { ...httpApi(transport).parameters(service), ip: address, port: String(port), clusterName, ephemeral: 'true' };
}

async function write(transport: Transport, call: object): Promise<void> {
  const answer = await httpApi(transport).request({ v3: { ...call, path: v3Path }, v1: { ...call, path: v1Path } });
  if (answer.text.includes('is persistent service')) {
    throw new RegistryError('BadResponse', 'the service has persistent instances in Nacos; announce another name');
  }
  expectSuccess(answer);
  if (answer.text !== 'ok' && mappingOf(jsonOf(answer))['code'] !== 0) throw unexpected('Nacos');
}

/** If the instance has disappeared in the meantime, the next listing shows that. */
async function renew(transport: Transport, announcement: Announcement): Promise<void> {
  const query = parameters(transport, announcement);
  const v3 = { path: v3Path, form: { ...query, heartBeat: 'true' } };
  expectSuccess(await httpApi(transport).request({ v3, v1: { method: 'PUT', path: `${v1Path}/beat`, query } }));
}

/** Over HTTP, Nacos 3 lists services only for administrators, so gRPC comes first. */
async function serviceNames(transport: Transport): Promise<string[]> {
  const { namespace, group: groupName } = transport.spec.nacos;
  const connection = await GrpcConnection.open(transport).catch(() => null);
  const page = async (pageNo: number): Promise<unknown> => {
    if (connection !== null) {
      const request = { module: 'naming', namespace, groupName, serviceName: '', pageNo, pageSize };
      return (await connection.call('ServiceListRequest', request))['serviceNames'];
    }
    const query = { namespaceId: namespace, pageNo: String(pageNo), pageSize: String(pageSize) };
    const v3 = { path: '/v3/admin/ns/service/list', query: { ...query, groupNameParam: groupName } };
    const v1 = { path: '/v1/ns/service/list', query: { ...query, groupName } };
    const json = mappingOf(jsonOf(await httpApi(transport).request({ v3, v1 })));
    return json['doms'] ?? mappingOf(json['data'])['pageItems'];
  };
  const names: string[] = [];
  try {
    for (let pageNo = 1; pageNo <= maxPages; pageNo++) {
      const items = await page(pageNo);
      if (!Array.isArray(items)) throw unexpected('Nacos');
      names.push(...items.map((item) => scalarText(item) || scalarText(mappingOf(item)['name'])));
      if (items.length < pageSize) break;
    }
  } finally {
    connection?.close();
  }
  return names;
}
