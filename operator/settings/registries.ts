// Whether a cluster's ServiceRegistries are read, and which addresses the operator may connect to for them.

import { isIP } from 'node:net';
import { z } from 'zod';
import { cidrField } from '#proxy/primitives/fields.ts';
import { oneOf } from '#proxy/process/flags.ts';
import { type ConnectPolicy, connectPolicyOf } from '#proxy/upstream/connect-policy.ts';

const off = oneOf('true', 'false')
  .transform((text) => text === 'true')
  .prefault('false');

const networks = z
  .string()
  .transform((text) => text.split(',').filter((entry) => entry !== ''))
  .refine((entries) => entries.every((entry) => cidrField('').safeParse(entry).success), 'CIDRs, comma-separated')
  .prefault('');

export const registryFields = {
  registries: off.describe("read the cluster's ServiceRegistries; those in files are always read"),
  restrictUpstreams: off.describe('refuse registries and their instances at loopback and link-local addresses'),
  allowUpstreams: networks.describe('CIDRs that are allowed despite --restrict-upstreams, comma-separated'),
  clusterNetworks: networks.describe('public CIDRs of Pods and Services, for --tenancy=strict, comma-separated'),
};

export function registryPolicyOf(
  settings: Parameters<typeof connectPolicyOf>[0],
  { KUBERNETES_SERVICE_HOST: apiServer = '' }: NodeJS.ProcessEnv,
): ConnectPolicy {
  return connectPolicyOf({ ...settings, refuseUpstreams: isIP(apiServer) === 0 ? [] : [apiServer] });
}
