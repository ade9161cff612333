// Operator flags that describe the fleet in a cluster: the proxies' ports and the objects that they serve. The chart
// renders them from `proxy.ports`. They do not apply to a folder of manifests.

import { z } from 'zod';
import { oneOf } from '#proxy/process/flags.ts';
import { readFleetPorts, type FleetPort } from '#operator/resources/fleet-port.ts';

const dnsName = 'lower-case letters, digits, `-` and `.`, 100 at most, such as edge';

export const fleetFields = {
  mqtt: oneOf('true', 'false')
    .transform((text) => text === 'true')
    .prefault('false')
    .describe("read the cluster's MQTTProxies; those in files are always read"),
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
  className: z
    .string()
    // Status is written as `easegress/<className>`, and a field manager has 128 characters at most.
    .regex(/^(?!.{101})[a-z0-9](?:[-a-z0-9]*[a-z0-9])?(?:\.[a-z0-9](?:[-a-z0-9]*[a-z0-9])?)*$/, dnsName)
    .default('easegress')
    .describe('className of the HTTPServers to serve'),
};

/** Ingresses can be served only on the fleet's ports. Returns null if the settings agree. */
export function ingressPortFault(settings: {
  readonly kubernetes: boolean;
  readonly fleetPorts: readonly FleetPort[];
  readonly ingressPorts: readonly number[];
}): { path: string[]; message: string } | null {
  if (!settings.kubernetes || settings.fleetPorts.length === 0) return null;
  const [http = 80, https = 443] = settings.ingressPorts;
  for (const [number, tls] of [
    [http, false],
    [https, true],
  ] as const) {
    const port = settings.fleetPorts.find((each) => each.port === number && each.mqttNamespace === undefined);
    if (port?.https === tls) continue;
    const is = port === undefined ? 'is not among them' : tls ? 'has no `https`' : 'has `https`';
    const wanted = `{"name":"${tls ? 'https' : 'http'}","port":${number}${tls ? ',"https":true' : ''}}`;
    const message = `port ${number} of --ingress-ports, which ${is}; add ${wanted} or use other --ingress-ports`;
    return { path: ['fleetPorts'], message };
  }
  return null;
}

/** Private routes on a public port would be open to everybody. Returns null if the settings agree. */
export function privatePortFault(settings: {
  readonly kubernetes: boolean;
  readonly fleetPorts: readonly FleetPort[];
  readonly ingressPorts: readonly number[];
  readonly privatePort: number;
}): { path: string[]; message: string } | null {
  const { kubernetes, fleetPorts, ingressPorts, privatePort } = settings;
  if (privatePort === 0) return null;
  const path = ['privatePort'];
  const usual = kubernetes ? [80, 443] : [8080, 8443];
  if ((ingressPorts.length > 0 ? ingressPorts : usual).includes(privatePort)) {
    return { path, message: 'a port other than those of --ingress-ports, which are public' };
  }
  if (
    !kubernetes ||
    fleetPorts.some(({ port, https, mqttNamespace }) => port === privatePort && !https && mqttNamespace === undefined)
  )
    return null;
  return {
    path,
    message: `a port of --fleet-ports without \`https\`; add {"name":"private","port":${privatePort}} there`,
  };
}

/** A Secret that the operator may not read would be missing forever. Returns null if it is readable. */
export function certificateFault(settings: {
  readonly namespace: readonly string[];
  readonly defaultCertificate: string;
}): { path: string[]; message: string } | null {
  const { namespace: namespaces, defaultCertificate: secret } = settings;
  const [namespace = ''] = secret.split('/');
  if (secret === '' || namespaces.length === 0 || namespaces.includes(namespace)) return null;
  const message = `a Secret in a watched namespace; add ${namespace} to --namespace or use one of ${namespaces.join(', ')}`;
  return { path: ['defaultCertificate'], message };
}
