// The addresses that the operator itself may connect to for an object: registries, CAs and DNS servers.

import { isIP } from 'node:net';
import { z } from 'zod';
import {
  type ConnectPolicy,
  type ConnectSettings,
  connectPolicyOf,
} from '#proxy/common/primitives/net/connect-policy.ts';
import { cidrField } from '#proxy/common/primitives/schema/fields.ts';
import { inGroup, offFlag } from '#proxy/common/process/flags.ts';
import { httpProxyFlags } from '#proxy/common/process/egress/flags.ts';

const networks = z
  .string()
  .transform((text) => text.split(',').filter((entry) => entry !== ''))
  .refine((entries) => entries.every((entry) => cidrField('').safeParse(entry).success), 'CIDRs, comma-separated')
  .prefault('');

export const connectFields = {
  ...inGroup('reach', {
    restrictUpstreams: offFlag.describe(
      'refuse registries, their instances and ACME servers at loopback and link-local addresses',
    ),
    allowUpstreams: networks.describe('CIDRs that are allowed despite --restrict-upstreams, comma-separated'),
    clusterNetworks: networks.describe('public CIDRs of Pods and Services, for --tenancy=strict, comma-separated'),
  }),
  ...httpProxyFlags,
};

export function operatorPolicyOf(
  settings: ConnectSettings,
  { KUBERNETES_SERVICE_HOST: apiServer = '' }: NodeJS.ProcessEnv,
): ConnectPolicy {
  return connectPolicyOf({ ...settings, refuseUpstreams: isIP(apiServer) === 0 ? [] : [apiServer] });
}

/** In `easegress run`, the operator follows the policy of the proxy. */
export function connectPolicyFor(context: {
  readonly settings: ConnectSettings;
  readonly proxy: ConnectSettings | null;
  readonly env: NodeJS.ProcessEnv;
}): ConnectPolicy {
  return context.proxy === null ? operatorPolicyOf(context.settings, context.env) : connectPolicyOf(context.proxy);
}
