// Operator flags that describe the fleet in a cluster: the proxies' ports and the objects that they serve. The chart
// renders them from `proxy.ports`. They do not apply to a folder of manifests.

import { z } from 'zod';
import { inGroup, offFlag } from '#proxy/common/process/flags.ts';
import type { FlagFault } from '#operator/extension.ts';
import { readFleetPorts, type FleetPort } from '#operator/resources/http-server/fleet-port.ts';

const dnsName = 'lower-case letters, digits, `-` and `.`, 100 at most, such as edge';

export const fleetFields = {
  ...inGroup('push', {
    fleetPorts: z
      .string()
      .max(262_144)
      .transform((text, context): readonly FleetPort[] => {
        const read = readFleetPorts(text);
        if ('ports' in read) return read.ports;
        for (const message of read.faults) context.addIssue({ code: 'custom', message });
        return [];
      })
      .prefault('')
      .describe(
        'ports of the proxies in a cluster, as a JSON list of {name, port, bindPort?, https?, …}; default: 80, and 443 with https',
      ),
  }),
  ...inGroup('ingress', {
    className: z
      .string()
      // Status is written as `easegress/<className>`, and a field manager name is limited to 128 characters.
      .regex(/^(?!.{101})[a-z0-9](?:[-a-z0-9]*[a-z0-9])?(?:\.[a-z0-9](?:[-a-z0-9]*[a-z0-9])?)*$/, dnsName)
      .default('easegress')
      .describe('className of the HTTPServers to serve'),
  }),
};

export const tlsFields = {
  ...inGroup('clients', {
    http3: offFlag.describe(
      'also serve HTTP/3 on the TLS ports of Ingresses and Gateways; in a cluster, on all TLS ports',
    ),
  }),
  ...inGroup('ingress', {
    defaultCertificate: z
      .string()
      .regex(/^$|^[^/]+\/[^/]+$/, 'a namespace and a name such as default/tls')
      .default('')
      .describe('Secret with the certificate for hosts that have none, as namespace/name'),
  }),
};

/** A Secret that the operator may not read would be missing forever. Returns null if it is readable. */
export function certificateFault(settings: {
  readonly namespace: readonly string[];
  readonly defaultCertificate: string;
}): FlagFault | null {
  const { namespace: namespaces, defaultCertificate: secret } = settings;
  const [namespace = ''] = secret.split('/');
  if (secret === '' || namespaces.length === 0 || namespaces.includes(namespace)) return null;
  const message = `a Secret in a watched namespace; add ${namespace} to --namespace or use one of ${namespaces.join(', ')}`;
  return { path: ['defaultCertificate'], message };
}
