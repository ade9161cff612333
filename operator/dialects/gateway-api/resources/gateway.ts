// Gateway of the Gateway API: listeners that routes attach to. Values for which the specification names a condition,
// such as `protocol`, are plain strings here; compile validates them for each listener.

import { z } from 'zod';
import { selectorSchema } from '#operator/resources/builtin/label-selector.ts';
import type { ResourceKind } from '#operator/resources/kind.ts';
import { type ListenerFilterFault, listenerFiltersSchema } from './listener-filters.ts';
import {
  type Faulty,
  gatewayApi,
  gatewayGroup,
  group,
  hostname,
  localRefSchema,
  name,
  objectRefSchema,
  port,
  secretRefSchema,
  texts,
} from './shared.ts';
import type { Requirement } from '#operator/resources/required-filters.ts';

export const listenerSchema = z.strictObject({
  name,
  hostname: hostname.optional().meta({ protects: true }),
  port,
  protocol: z.string().min(1).max(255),
  tls: z
    .strictObject({
      mode: z.enum(['Terminate', 'Passthrough']).default('Terminate'),
      certificateRefs: z.array(secretRefSchema).max(64).default([]),
      options: texts,
    })
    .optional()
    .meta({ protects: true }),
  allowedRoutes: z
    .strictObject({
      namespaces: z
        .strictObject({
          from: z.enum(['Same', 'All', 'Selector']).default('Same'),
          selector: selectorSchema.optional(),
        })
        .prefault({}),
      kinds: z
        .array(z.strictObject({ group: group.default(gatewayGroup), kind: name }))
        .max(64)
        .default([]),
    })
    .prefault({}),
  filters: listenerFiltersSchema.optional().meta({ protects: true }),
});

const clientTlsSchema = z.strictObject({
  validation: z
    .strictObject({
      caCertificateRefs: z.array(objectRefSchema).min(1).max(64),
      mode: z.enum(['AllowValidOnly', 'AllowInsecureFallback']).default('AllowValidOnly'),
    })
    .optional()
    .meta({ protects: true }),
});

export const gatewaySchema = z.strictObject({
  gatewayClassName: name,
  listeners: z.array(listenerSchema).min(1).max(256),
  addresses: z
    .array(
      z.strictObject({
        type: name.default('IPAddress'),
        value: z.string().max(253).default(''),
        routability: z.string().max(253).optional(),
      }),
    )
    .max(64)
    .default([]),
  infrastructure: z
    .strictObject({ labels: texts, annotations: texts, parametersRef: localRefSchema.optional() })
    .optional(),
  allowedListeners: z
    .strictObject({
      namespaces: z
        .strictObject({
          from: z.enum(['None', 'Same', 'All', 'Selector']).default('None'),
          selector: selectorSchema.optional(),
        })
        .prefault({}),
    })
    .optional(),
  tls: z
    .strictObject({
      backend: z.strictObject({ clientCertificateRef: secretRefSchema.optional() }).optional(),
      frontend: z
        .strictObject({
          default: clientTlsSchema.prefault({}),
          perPort: z
            .array(z.strictObject({ port, tls: clientTlsSchema }))
            .max(256)
            .default([]),
        })
        .optional()
        .meta({ protects: true }),
    })
    .optional()
    .meta({ protects: true }),
  defaultScope: z
    .string()
    .optional()
    .meta({ inactiveValues: ['All'] }),
});

export type GatewayListener = z.infer<typeof listenerSchema> & {
  /** The path of an unknown field that may restrict access. The listener is not served then. */
  readonly unknownField?: string;
  /** Set instead of `filters` if the filters are invalid. The listener is not served then. */
  readonly filterFault?: ListenerFilterFault;
};
/** With a `fault`, the Gateway keeps its class and has no listeners. */
export interface GatewaySpec extends Omit<z.infer<typeof gatewaySchema>, 'listeners'>, Faulty {
  readonly listeners: GatewayListener[];
  readonly hasEnvoyOrder?: true;
  readonly requiredFilters?: readonly Requirement[];
}

/** On a Gateway: `default`, or `envoy-gateway` to order the matches of its routes as Envoy Gateway does. */
export const matchOrderAnnotation = 'easegress.megaease.com/match-order';

export const gatewayKind = {
  ...gatewayApi,
  kind: 'Gateway',
  otherVersions: ['v1beta1'],
  plural: 'gateways',
  singular: 'gateway',
  shortNames: ['gtw'],
  optional: 'Gateways are not served',
  description: 'Listeners of the Gateway API, with their ports, hostnames and certificates.',
  schema: gatewaySchema,
} as const satisfies ResourceKind;
