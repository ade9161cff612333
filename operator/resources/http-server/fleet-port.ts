// Ports of the fleet, as in the chart's `proxy.ports` and, as JSON, in `--fleet-ports`. In a cluster the fleet configures
// whatever applies to a whole port (address, TLS policy, limits, trusted peers), so that no tenant decides for the others.
// The fields and their schemas are those of HTTPServer. compile/listeners/fleet.ts compiles them.

import { z } from 'zod';
import { tryJson } from '#proxy/common/primitives/mapping.ts';
import { integer, list, requiredText } from '#proxy/common/primitives/schema/fields.ts';
import { formatPath } from '../validation/finding.ts';
import { httpServerSchema } from './http-server.ts';
import { readClientPolicy } from './read-certificates.ts';
import { peerFindings } from './peers.ts';
import { readFields } from '../validation/read-fields.ts';

export const fleetPortSchema = httpServerSchema
  .pick({
    address: true,
    https: true,
    keepAlive: true,
    keepAliveTimeout: true,
    maxConnections: true,
    caCertBase64: true,
    tls: true,
    trustedPeers: true,
    proxyProtocolFrom: true,
    optionalProxyProtocolFrom: true,
    realIpFrom: true,
    trustedHops: true,
    trustForwardedProto: true,
    limits: true,
  })
  .extend({
    name: z
      .string()
      .max(15)
      .refine((name) => /^(?=.*[a-z])[a-z0-9]([-a-z0-9]*[a-z0-9])?$/.test(name), {
        error: 'a name such as `https`, in lower case',
      })
      .meta({ description: 'Name of the port in the Service and the Pod.' }),
    port: integer('Port that clients connect to and HTTPServers name.', 1, 65_535),
    bindPort: integer('Port that proxies listen on. Default: the same as `port`.', 1, 65_535).optional(),
    mqttNamespace: requiredText(
      'Makes it a port for MQTT, which only an MQTTProxy in this namespace can use.',
      63,
    ).optional(),
    stream: z
      .enum(['tcp', 'udp'])
      .meta({
        description: 'Makes it a port for TCPRoutes or UDPRoutes, or for the TCP or UDP services of ingress-nginx.',
      })
      .optional(),
    gatewayNamespace: requiredText(
      'With `stream`: only Gateways in this namespace can use the port. `tenancy: strict` requires it for Gateways.',
      63,
    ).optional(),
  });

export type FleetPort = Omit<z.infer<typeof fleetPortSchema>, 'bindPort'> & {
  readonly bindPort: number;
  /** CA and revocation list for client certificates as PEM, `` if there is none. */
  readonly clientCa: string;
  readonly clientCrl: string;
};

export function isHttpPort({ mqttNamespace, stream }: FleetPort): boolean {
  return (mqttNamespace ?? stream) === undefined;
}

const mqttFields: ReadonlySet<string> = new Set(['name', 'port', 'bindPort', 'mqttNamespace']);
const maxPorts = 64;
const fleetSchema = z.strictObject({ ports: list(fleetPortSchema, maxPorts, 'Ports of the fleet.').min(1) });

export const usualPorts = [
  { name: 'http', port: 80 },
  { name: 'https', port: 443, https: true },
];

/** Reads JSON; `` means ports 80, and 443 with TLS. Each fault is a line that names field, value and remedy. */
export function readFleetPorts(text: string): { ports: readonly FleetPort[] } | { faults: readonly string[] } {
  const configured = text === '' ? usualPorts : tryJson(text);
  if (configured === undefined) return { faults: ['a JSON list such as [{"name":"http","port":80}]'] };
  const { value, findings } = readFields(fleetSchema, { ports: configured }, { at: [] });
  const faults = findings.map(({ path, message }) => `${formatPath(path)}: ${message}`);
  if (value === null || faults.length > 0) return { faults };
  const ports = value.ports.map((port, index): FleetPort => {
    const clients = readClientPolicy(port);
    // These findings have the paths of an HTTPServer, which start with `spec`.
    for (const { path, message } of [...clients.findings, ...peerFindings(port)]) {
      faults.push(`${formatPath(['ports', index, ...path.slice(1)])}: ${message}`);
    }
    if (!port.https && (port.tls !== undefined || port.caCertBase64 !== undefined)) {
      faults.push(`ports[${index}]: TLS settings require \`https: true\``);
    }
    if (port.stream === undefined ? port.gatewayNamespace !== undefined : port.https) {
      faults.push(
        `ports[${index}]: \`gatewayNamespace\` requires \`stream\`, which excludes \`https\`; TLSRoutes use ports with \`https\``,
      );
    }
    if (port.stream !== undefined && (port.optionalProxyProtocolFrom?.length ?? 0) > 0) {
      faults.push(
        `ports[${index}]: \`stream\` excludes \`optionalProxyProtocolFrom\`, because the server may speak first; use \`proxyProtocolFrom\``,
      );
    }
    if (port.mqttNamespace !== undefined) {
      // The schema has accepted it as a list of objects.
      const fields = Object.keys((configured as object[])[index] ?? {});
      for (const field of fields.filter((each) => !mqttFields.has(each))) {
        faults.push(`ports[${index}]: a port for MQTT takes its settings from the MQTTProxy; move \`${field}\` there`);
      }
    }
    return { ...port, bindPort: port.bindPort ?? port.port, clientCa: clients.clientCa, clientCrl: clients.clientCrl };
  });
  for (const field of ['name', 'port', 'bindPort'] as const) {
    const twice = ports
      .map((port) => `${port[field]}${port.stream === 'udp' && field !== 'name' ? '/UDP' : ''}`)
      .filter((each, index, all) => all.indexOf(each) !== index);
    for (const value of new Set(twice)) faults.push(`ports: ${field} ${value} is used twice; it must be unique`);
  }
  return faults.length > 0 ? { faults } : { ports };
}
