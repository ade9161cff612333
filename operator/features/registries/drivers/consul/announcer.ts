// Announcements in Consul are services of an external node in the catalog. No agent owns that node, so nothing checks
// or removes them while the operator is away.

import type { Announcement, Announcer } from '#operator/features/registries/discovery/driver.ts';
import { expectSuccess, jsonOf, type Transport } from '#operator/features/registries/discovery/transport.ts';
import {
  announcementOf,
  markedMetadata,
  safeName,
  scalarText,
  unexpected,
} from '#operator/features/registries/discovery/metadata.ts';
import { isMapping, listOf, mappingOf } from '#proxy/common/primitives/mapping.ts';
import { request } from './api.ts';

const maxWeight = 65_535;

export const announcer: Announcer = {
  async list(transport, owner) {
    const json = jsonOf(await request(transport, { path: `/v1/catalog/node/${safeName(owner)}` }));
    if (json === null) return [];
    if (!isMapping(json) || !('Node' in json)) throw unexpected('Consul');
    const services = Object.values(mappingOf(json['Services'])).map(mappingOf);
    return services.flatMap((service) => {
      const metadata = { ...mappingOf(service['Meta']), tags: listOf(service['Tags']).map(scalarText).join(',') };
      const target = { address: scalarText(service['Address']), port: Number(service['Port']) };
      return announcementOf(owner, metadata, target) ?? [];
    });
  },

  put(transport, owner, announcement) {
    const { service, address, port, weight = 1, tags = [] } = announcement;
    return write(transport, 'register', {
      Node: safeName(owner),
      // A node needs an address, but each service has its own.
      Address: '0.0.0.0',
      NodeMeta: { 'external-node': 'true', 'external-probe': 'false' },
      Service: {
        ID: idOf(announcement),
        Service: service,
        Address: address,
        Port: port,
        Tags: tags,
        Meta: markedMetadata(owner, { ...announcement, tags: [] }),
        Weights: { Passing: Math.min(Math.max(Math.round(weight), 1), maxWeight), Warning: 1 },
      },
    });
  },

  async remove(transport, owner, announcement) {
    try {
      await write(transport, 'deregister', { Node: safeName(owner), ServiceID: idOf(announcement) });
    } catch (error) {
      // With ACLs, Consul refuses to remove a service that it does not know.
      const left = await announcer.list(transport, owner);
      if (left.some((each) => idOf(each) === idOf(announcement))) throw error;
    }
  },
};

function idOf({ service, id }: Announcement): string {
  return safeName(id, service);
}

async function write(transport: Transport, verb: string, body: object): Promise<void> {
  const json = { Datacenter: transport.spec.consul.datacenter, ...body };
  const answer = await request(transport, { method: 'PUT', path: `/v1/catalog/${verb}`, json });
  expectSuccess(answer);
  if (answer.text.trim() !== 'true') throw unexpected('Consul');
}
