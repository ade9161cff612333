// Flags of an operator in a cluster: its release, its Pod and the identity of its proxies. The objects that it creates
// are in its own namespace and have the release name as a prefix.

import { z } from 'zod';
import { inGroup } from '#proxy/common/process/flags.ts';

const labelField = z
  .string()
  .regex(/^[a-z0-9]([-a-z0-9]{0,51}[a-z0-9])?$/, 'a name of at most 53 lower-case letters, digits and hyphens');

/** `namespace/name` of a ServiceAccount, followed by `=fleet` if its proxies are not in the `default` fleet. */
const accountPattern = /^([a-z0-9][-a-z0-9]*)\/([a-z0-9][-.a-z0-9]*)(?:=([A-Za-z0-9][-.A-Za-z0-9]*))?$/;

export interface ProxyAccount {
  readonly namespace: string;
  readonly name: string;
  /** Audience of the listeners that its proxies see. */
  readonly fleet: string;
}

export const clusterFields = {
  ...inGroup('cluster', {
    release: labelField
      .prefault('easegress')
      .describe('name of the release, used as a prefix for the objects that the operator creates'),
    podName: z.string().default('').describe('name of the Pod in which the operator runs'),
    podNamespace: z
      .string()
      .default('')
      .describe(
        'namespace of that Pod, for the objects that the operator creates; default: certificate authority and tokens are files',
      ),
    podUid: z.string().default('').describe('UID of that Pod'),
    podAddress: z
      .string()
      .default('')
      .describe('IP address of that Pod, for the server certificate and the other replicas'),
  }),
  ...inGroup('push', {
    peerTokenFile: z
      .string()
      .prefault('/var/run/secrets/easegress/peer-token')
      .describe(
        'file with a ServiceAccount token for the audience easegress-peer, which authenticates the operator to the leader',
      ),
    proxyServiceAccounts: z
      .string()
      .transform((text) => text.split(',').filter((account) => account !== ''))
      .refine((accounts) => accounts.every((account) => accountPattern.test(account)), {
        message: 'ServiceAccounts as namespace/name or namespace/name=fleet, separated by commas',
      })
      .transform((accounts) => accounts.map(accountOf))
      .prefault('')
      .describe('ServiceAccounts of proxies, comma-separated; default: `<release>-proxy` in the namespace of the Pod'),
  }),
};

function accountOf(text: string): ProxyAccount {
  const [, namespace = '', name = '', fleet = 'default'] = accountPattern.exec(text) ?? [];
  return { namespace, name, fleet };
}
