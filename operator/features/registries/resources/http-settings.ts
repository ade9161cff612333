// The fields of a ServiceRegistry that only Consul, Eureka or Nacos has.

import { z } from 'zod';
import { flag, integer, list, requiredText, text } from '#proxy/common/primitives/schema/fields.ts';

export const consulSettings = z.strictObject({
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

export const eurekaSettings = z.strictObject({
  preferIpAddress: flag('Connects to the IP address of an instance instead of its host name.').default(true),
});

export const nacosSettings = z.strictObject({
  namespace: text('ID of the namespace in Nacos.', 253).default('public'),
  group: text('Group of services whose name does not start with `<group>@@`.', 253).default('DEFAULT_GROUP'),
  clusters: list(
    requiredText('A cluster.', 253),
    64,
    'Uses only instances in these clusters, and announces in the first. Empty uses all.',
  ).default([]),
  grpcPort: integer('Port of the gRPC API. Default: the port of the endpoint plus 1000.', 1, 65_535).optional(),
});
