// Operator flags that select the address published in Ingress status. At most one may be set; without one, no address
// is written.

import { z } from 'zod';
import { inGroup, offFlag } from '#proxy/common/process/flags.ts';
import type { FlagFault } from '#operator/extension.ts';
import { isAddress } from '#operator/control/status/writing/addresses.ts';

export const publishFields = inGroup('cluster', {
  publishService: z
    .string()
    .regex(
      /^$|^[a-z0-9]([-a-z0-9]{0,61}[a-z0-9])?\/[a-z0-9]([-a-z0-9]{0,61}[a-z0-9])?$/,
      'a namespace and a name such as easegress/easegress-proxy',
    )
    .default('')
    .describe('Service whose address is written to the status of Ingresses, as namespace/name'),
  publishStatusAddress: z
    .string()
    .transform((text) => text.split(',').filter((address) => address !== ''))
    .refine((addresses) => addresses.every(isAddress), 'addresses and host names, separated by commas')
    .prefault('')
    .describe('addresses to write to the status of Ingresses, comma-separated'),
  publishNodeAddresses: offFlag.describe(
    'write the addresses of the nodes with a ready proxy to the status of Ingresses',
  ),
});

export function publishFault(settings: {
  readonly kubernetes: boolean;
  readonly podNamespace: string;
  readonly publishService: string;
  readonly publishStatusAddress: readonly string[];
  readonly publishNodeAddresses: boolean;
}): FlagFault | null {
  const { kubernetes, podNamespace, publishService, publishStatusAddress, publishNodeAddresses } = settings;
  const configured = [
    ...(publishService === '' ? [] : ['publishService']),
    ...(publishStatusAddress.length === 0 ? [] : ['publishStatusAddress']),
    ...(publishNodeAddresses ? ['publishNodeAddresses'] : []),
  ];
  const [first] = configured;
  if (first === undefined) return null;
  if (!kubernetes) return { path: [first], message: 'together with --kubernetes only' };
  if (configured.length > 1) {
    const message = 'one of --publish-service, --publish-status-address and --publish-node-addresses';
    return { path: [configured[1] ?? first], message };
  }
  if (publishNodeAddresses && podNamespace === '') {
    return { path: [first], message: 'together with --pod-namespace, where the proxies are' };
  }
  return null;
}
