// The administrator's settings for the Services of Gateways. The chart passes them as JSON in `--gateway-services`.

import { z } from 'zod';

const texts = z.record(z.string(), z.string());

const fleetSchema = z.strictObject({
  /** The labels of the fleet's Pods. */
  selector: texts.refine((labels) => Object.keys(labels).length > 0, 'at least one label'),
  type: z.enum(['LoadBalancer', 'NodePort', 'ClusterIP']).default('LoadBalancer'),
  labels: texts.default({}),
  annotations: texts.default({}),
  externalTrafficPolicy: z.enum(['Cluster', 'Local']).optional(),
  loadBalancerClass: z.string().default(''),
  loadBalancerSourceRanges: z.array(z.string()).default([]),
  ipFamilyPolicy: z.enum(['', 'SingleStack', 'PreferDualStack', 'RequireDualStack']).default(''),
});

export const serviceOptionsSchema = z.strictObject({
  /** By the name of the fleet; `default` is the release's own. */
  fleets: z.record(z.string(), fleetSchema),
  /** The addresses and networks that `spec.addresses` may name. */
  addresses: z.array(z.union([z.ipv4(), z.ipv6(), z.cidrv4(), z.cidrv6()])).default([]),
  /** The keys that `spec.infrastructure` may set. A trailing `*` matches any suffix. */
  infrastructureKeys: z.array(z.string()).default([]),
  /** Gateways in these namespaces also get a Service of type ExternalName beside them. */
  aliasNamespaces: z.array(z.string()).default([]),
  clusterDomain: z.string().default('cluster.local'),
});

export type ServiceOptions = z.infer<typeof serviceOptionsSchema>;
export type FleetOptions = z.infer<typeof fleetSchema>;
