// The certificate with which a proxy of the gateway calls services of the mesh. It is requested when a unit needs it.

import type { ProxyFeature } from '#proxy/runtime/feature.ts';

export const meshIdentity: ProxyFeature = {
  async start(context) {
    const { openIdentity } = await import('./identity/open-identity.ts');
    return (await openIdentity(context, { member: null })).part;
  },
};
