// The administrator's settings for injected sidecars. Parts in Kubernetes format are validated by the API server.

import { z } from 'zod';
import { areNetworks } from '#proxy/common/primitives/net/ip.ts';

const mapping = z.record(z.string(), z.unknown());

export const sidecarOptionsSchema = z.strictObject({
  /** `host:port` at which sidecars reach the operator. */
  operator: z.string().min(1),
  /** The webhook also gets the Pods of labelled namespaces. Those without a `mesh-service` are then intercepted. */
  intercept: z.boolean().default(false),
  /**
   * The networks of Pods and Services. Only connections to these networks are intercepted, or all connections if the
   * list is empty.
   */
  networks: z.array(z.string()).max(100).refine(areNetworks, 'expected CIDR networks').default([]),
  image: z.string().min(1),
  imagePullPolicy: z.enum(['Always', 'IfNotPresent', 'Never']).default('IfNotPresent'),
  /** Names of Secrets in the namespace of each Pod. */
  imagePullSecrets: z.array(z.string()).default([]),
  resources: z.looseObject({ requests: mapping.nullish(), limits: mapping.nullish() }).default({}),
  /** In a Pod of the QoS class Guaranteed, the sidecar uses these amounts as both its requests and its limits. */
  guaranteedResources: z.strictObject({ cpu: z.unknown(), memory: z.unknown() }).partial().default({}),
  securityContext: mapping.default({}),
  logLevel: z.enum(['error', 'warn', 'info', 'debug']).default('info'),
  args: z.array(z.string()).default([]),
  env: z.array(mapping).default([]),
});

export type SidecarOptions = z.infer<typeof sidecarOptionsSchema>;
