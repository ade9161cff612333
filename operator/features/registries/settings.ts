// Whether a cluster's ServiceRegistries are read, and which addresses may be announced in them.

import { isIP } from 'node:net';
import { z } from 'zod';
import { type ConnectPolicy } from '#proxy/common/primitives/net/connect-policy.ts';
import { inGroup, offFlag } from '#proxy/common/process/flags.ts';

export const registryFields = inGroup('features', {
  registries: offFlag.describe("read the cluster's ServiceRegistries; those in files are always read"),
});

declare module '#operator/extension.ts' {
  interface Settings extends z.infer<z.ZodObject<typeof registryFields>> {}
}

/**
 * Whether a Service of a namespace may be announced at an address. Pools trust the instances of a shared registry, so with
 * `tenancy: strict` a tenant may not write an address of the cluster, or a name, which could resolve to one.
 */
export function announcePolicyOf(
  policy: ConnectPolicy,
  { tenancy, podNamespace }: { readonly tenancy: string; readonly podNamespace: string },
): (namespace: string, address: string, isWritten: boolean) => boolean {
  return (namespace, address, isWritten) => {
    const outside = isWritten && tenancy === 'strict' && namespace !== podNamespace;
    return isIP(address) === 0 ? !outside : policy.allows(address, outside);
  };
}
