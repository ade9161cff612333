// ServiceRegistry: a Consul, etcd, Eureka, Nacos or ZooKeeper registry, a DNS server or a URL, whose instances are used as
// the servers of pools.

import { z } from 'zod';
import { unbracketed } from '#proxy/common/primitives/net/address.ts';
import { durationField, parseDuration } from '#proxy/common/primitives/schema/duration.ts';
import { flag, integer, list, requiredText, text } from '#proxy/common/primitives/schema/fields.ts';
import { sourced } from '#proxy/common/primitives/schema/sourced-text.ts';
import { defaultClassName } from '#operator/resources/class-name.ts';
import type { ResourceKind } from '#operator/resources/kind.ts';

const etcdSettings = z.strictObject({
  prefix: text('Prefix of the keys, which continue with `<service>/<instance>`.').default('/services/'),
});

const zookeeperSettings = z.strictObject({
  prefix: text('Path of the node that has a child for each service.').default('/services'),
});

const consulSettings = z.strictObject({
  datacenter: text('Datacenter. Default: that of the agent.', 253).optional(),
  namespace: text('Namespace in Consul Enterprise.', 253).optional(),
  partition: text('Admin partition in Consul Enterprise.', 253).optional(),
  includeWarning: flag('Also uses instances with a check in the state `warning`.').default(false),
  maxWatches: integer(
    'Services that get a blocking query, and so a connection, of their own. The others share three queries.',
    0,
    10_000,
  ).default(48),
  serviceTags: list(requiredText('A tag.', 256), 64, 'Uses only instances that have all of these tags.').default([]),
});

const eurekaSettings = z.strictObject({
  preferIpAddress: flag('Connects to the IP address of an instance instead of its host name.').default(true),
});

const httpSettings = z.strictObject({
  serviceLabel: requiredText('Label of a target group that names its service.', 253).default('service'),
});

const nacosSettings = z.strictObject({
  namespace: text('ID of the namespace in Nacos.', 253).default('public'),
  group: text('Group of services whose name does not start with `<group>@@`.', 253).default('DEFAULT_GROUP'),
  clusters: list(
    requiredText('A cluster.', 253),
    64,
    'Uses only instances in these clusters, and announces in the first. Empty uses all.',
  ).default([]),
  grpcPort: integer('Port of the gRPC API. Default: the port of the endpoint plus 1000.', 1, 65_535).optional(),
});

const announceSettings = list(
  z.strictObject({
    namespace: requiredText('Namespace of the Services.', 63),
    names: list(
      requiredText('A name in the registry. A `*` at the end matches any rest.', 255),
      256,
      'Names that Services of this namespace may take.',
    ),
  }),
  256,
  'Which namespaces may announce Services in this registry, and under which names. Empty allows none.',
);

const announcerIdSetting = requiredText(
  'Marks the entries that this object writes. It withdraws all others with the same mark. Default: its uid and its name.',
  253,
);

export const registryTypes = ['consul', 'dns', 'etcd', 'eureka', 'http', 'nacos', 'zookeeper'] as const;
export type RegistryType = (typeof registryTypes)[number];

export interface RegistryEndpoint {
  readonly secure: boolean;
  /** A name, or an address without brackets. */
  readonly host: string;
  readonly port: number;
  /** Starts with a slash and does not end with one; '' if there is none. */
  readonly path: string;
  /** What follows `path` in the URL: final slashes and the query. Only `type: http` sends it. */
  readonly suffix: string;
}

/** Parses `host:port` or a URL. Returns null if it is neither, or has credentials or a fragment. */
export function registryEndpoint(written: string): RegistryEndpoint | null {
  const [base = ''] = written.split('?');
  const hasScheme = base.includes('://');
  if (/[\s\\#]/.test(written) || base.includes('@') || (!hasScheme && !/:\d+(?:\/|$)/.test(base))) return null;
  // Spring and ZooKeeper separate servers with commas. A second server must not be mistaken for part of the path.
  if (/,[\w.-]+:[\d/]/.test(base)) return null;
  const url = URL.parse(hasScheme ? written : `http://${written}`);
  if (url === null || !/^https?:$/.test(url.protocol) || url.port === '0') return null;
  const secure = url.protocol === 'https:';
  const port = url.port === '' ? (secure ? 443 : 80) : Number(url.port);
  const path = url.pathname.replace(/\/+$/, '');
  return { secure, host: unbracketed(url.hostname), port, path, suffix: url.pathname.slice(path.length) + url.search };
}

const endpointField = text('A URL or `host:port`.', 2048).refine((written) => registryEndpoint(written) !== null, {
  error: 'one `host:port` or URL, such as `http://consul:8500`; put user and password into `auth`',
});

const secretText = (description: string, max = 8192) => sourced(text(description, max).meta({ secret: true }));
const openText = (description: string, max: number) => sourced(text(description, max), { secrets: true });
const pemSize = 262_144;

const interval = (description: string) =>
  durationField(description).refine(
    (written) => {
      const ms = parseDuration(written);
      return ms === null || ms < 0 || (ms >= 50 && ms <= 3_600_000);
    },
    { error: 'a duration from `50ms` to `1h`' },
  );

const only = (name: string) => ({ description: `Settings for \`type: ${name}\`.` });

export const serviceRegistrySchema = z.strictObject({
  className: requiredText('Class of the gateway that uses this registry.', 253).default(defaultClassName),
  type: z.enum(registryTypes).meta({
    description:
      "Product that the registry runs. `dns` reads SRV records, and `http` a list in the format of Prometheus's HTTP discovery.",
  }),
  endpoints: list(endpointField, 32, 'Servers of the registry. One is used at a time, and the next if it fails.').min(
    1,
  ),
  syncInterval: interval('Interval between requests to a registry that does not push its changes.').default('10s'),
  timeout: interval('Timeout for connecting, and for a response that is due at once.').default('10s'),
  auth: z
    .strictObject({
      username: openText('User name. For Consul, that of a proxy with Basic authentication.', 1024).optional(),
      password: secretText('Password of that user.').optional(),
      token: secretText('ACL token for Consul, or bearer token for `type: http`.').optional(),
    })
    .meta({ description: 'Credentials for the registry.' })
    .optional(),
  tls: z
    .strictObject({
      ca: openText('Certificates to trust, as PEM. Default: those of the system.', pemSize).optional(),
      certificate: openText('Client certificate, as PEM.', pemSize).optional(),
      key: secretText('Private key of the client certificate, as PEM.', pemSize).optional(),
      serverName: text('Name that the certificate of the registry must have. Default: its host.', 253).optional(),
      insecureSkipVerify: flag('Accepts any certificate from the registry.').default(false),
    })
    .meta({ description: 'Turns on TLS for endpoints without a scheme, and configures it.', protects: true })
    .optional(),
  consul: consulSettings.meta(only('consul')).prefault({}),
  etcd: etcdSettings.meta(only('etcd')).prefault({}),
  eureka: eurekaSettings.meta(only('eureka')).prefault({}),
  http: httpSettings.meta(only('http')).prefault({}),
  nacos: nacosSettings.meta(only('nacos')).prefault({}),
  zookeeper: zookeeperSettings.meta(only('zookeeper')).prefault({}),
  announce: announceSettings.default([]).meta({ restricts: true }),
  announcerId: announcerIdSetting.optional(),
});

export type ServiceRegistrySpec = z.infer<typeof serviceRegistrySchema>;

export const serviceRegistryKind = {
  kind: 'ServiceRegistry',
  group: 'easegress.megaease.com',
  version: 'v1alpha1',
  plural: 'serviceregistries',
  singular: 'serviceregistry',
  shortNames: ['egsr'],
  body: 'spec',
  optional: 'pools get no servers from registries',
  feature: 'registries',
  status: 'conditions',
  statusSchema: z
    .strictObject({
      state: text('`syncing`, `live` or `stale`.', 32),
      services: integer('Services that pools use.', 0, 2_147_483_647),
    })
    .partial(),
  description: 'A Consul, etcd, Eureka, Nacos, ZooKeeper, DNS server or URL whose instances are servers of pools.',
  schema: serviceRegistrySchema,
  columns: [
    { name: 'Type', type: 'string', jsonPath: '.spec.type' },
    { name: 'Ready', type: 'string', jsonPath: '.status.conditions[?(@.type=="Ready")].status' },
    { name: 'Reason', type: 'string', jsonPath: '.status.conditions[?(@.type=="Ready")].reason' },
  ],
} as const satisfies ResourceKind;
