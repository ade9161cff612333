// Announcements in Eureka have a lease of a week, so that they outlive an outage of the operator.

import type { Announcement, Announcer } from '#operator/features/registries/discovery/driver.ts';
import { expectSuccess } from '#operator/features/registries/discovery/transport.ts';
import {
  announcementOf,
  inBatches,
  leaseSeconds,
  markedMetadata,
  safeName,
  scalarText,
  unexpected,
} from '#operator/features/registries/discovery/metadata.ts';
import { mappingOf } from '#proxy/common/primitives/mapping.ts';
import { appPath, fullListing, portOf, request } from './api.ts';

export const announcer: Announcer = {
  // Listing also renews. Eureka stops evicting dead instances of all services when too few leases are renewed, and only
  // a renewal shows whether an instance in the cached list still exists.
  async list(transport, owner) {
    const { entries } = await fullListing(transport);
    const listed = entries.flatMap(({ fields }) => {
      const target = { address: scalarText(fields['ipAddr']), port: portOf(fields).port };
      return announcementOf(owner, mappingOf(fields['metadata']), target) ?? [];
    });
    const renewed = await inBatches(listed, async (announcement) => {
      const answer = await request(transport, { method: 'PUT', path: pathOf(owner, announcement) });
      if (answer.status === 404) return [];
      expectSuccess(answer);
      return [announcement];
    });
    return renewed.flat();
  },

  async put(transport, owner, announcement) {
    const { service, id, address, port, scheme } = announcement;
    const secure = scheme === 'https';
    const instance = {
      instanceId: safeName(id, owner),
      app: service.toUpperCase(),
      hostName: address,
      ipAddr: address,
      vipAddress: service,
      secureVipAddress: service,
      status: 'UP',
      port: { $: port, '@enabled': String(!secure) },
      securePort: { $: port, '@enabled': String(secure) },
      dataCenterInfo: { '@class': 'com.netflix.appinfo.InstanceInfo$DefaultDataCenterInfo', name: 'MyOwn' },
      leaseInfo: { renewalIntervalInSecs: 30, durationInSecs: leaseSeconds },
      metadata: markedMetadata(owner, announcement),
    };
    const answer = await request(transport, { path: appPath(service), json: { instance } });
    expectSuccess(answer);
    if (answer.status !== 204) throw unexpected('Eureka');
  },

  async remove(transport, owner, announcement) {
    const answer = await request(transport, { method: 'DELETE', path: pathOf(owner, announcement) });
    if (answer.status !== 404) expectSuccess(answer);
  },
};

function pathOf(owner: string, { service, id }: Announcement): string {
  return `${appPath(service)}/${safeName(id, owner)}`;
}
