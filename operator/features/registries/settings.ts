// Whether a cluster's ServiceRegistries are read, and which addresses the operator may connect to for them.

import { isIP } from 'node:net';
import { z } from 'zod';
import {
  type ConnectPolicy,
  connectPolicyOf,
  type ConnectSettings,
} from '#proxy/common/primitives/net/connect-policy.ts';
import { cidrField } from '#proxy/common/primitives/schema/fields.ts';
import { offFlag } from '#proxy/common/process/flags.ts';

const networks = z
  .string()
  .transform((text) => text.split(',').filter((entry) => entry !== ''))
  .refine((entries) => entries.every((entry) => cidrField('').safeParse(entry).success), 'CIDRs, comma-separated')
  .prefault('');

export const registryFields = {
  registries: offFlag.describe("read the cluster's ServiceRegistries; those in files are always read"),
  restrictUpstreams: offFlag.describe('refuse registries and their instances at loopback and link-local addresses'),
  allowUpstreams: networks.describe('CIDRs that are allowed despite --restrict-upstreams, comma-separated'),
  clusterNetworks: networks.describe('public CIDRs of Pods and Services, for --tenancy=strict, comma-separated'),
};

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

export function registryPolicyOf(
  settings: ConnectSettings,
  { KUBERNETES_SERVICE_HOST: apiServer = '' }: NodeJS.ProcessEnv,
): ConnectPolicy {
  return connectPolicyOf({ ...settings, refuseUpstreams: isIP(apiServer) === 0 ? [] : [apiServer] });
}
