// BackendTLSPolicy of the Gateway API: requires TLS to a Service, and says how to verify its certificate.

import { z } from 'zod';
import type { ResourceKind } from '#operator/resources/kind.ts';
import { type Faulty, gatewayApi, hostname, localRefSchema, name, texts } from './shared.ts';

export const policyTargetSchema = localRefSchema.extend({ sectionName: name.optional() });

export const backendTlsPolicySchema = z.strictObject({
  targetRefs: z.array(policyTargetSchema).min(1).max(64),
  validation: z.strictObject({
    caCertificateRefs: z.array(localRefSchema).max(64).default([]),
    wellKnownCACertificates: z.string().max(253).optional(),
    hostname,
    subjectAltNames: z
      .array(
        z.strictObject({
          type: z.enum(['Hostname', 'URI']),
          hostname: hostname.optional(),
          uri: z.string().max(253).optional(),
        }),
      )
      .max(64)
      .default([])
      .meta({ protects: true }),
  }),
  options: texts,
});

export type PolicyTarget = z.infer<typeof policyTargetSchema>;
/** With a `fault`, the policy keeps its readable targets and trusts no CA. */
export type BackendTlsPolicySpec = z.infer<typeof backendTlsPolicySchema> & Faulty;

export const backendTlsPolicyKind = {
  ...gatewayApi,
  kind: 'BackendTLSPolicy',
  otherVersions: ['v1alpha3', 'v1alpha2'],
  plural: 'backendtlspolicies',
  singular: 'backendtlspolicy',
  shortNames: ['btlspolicy'],
  annotations: 'unused',
  optional: 'BackendTLSPolicies have no effect',
  description: 'Makes routes of the Gateway API use TLS to a Service.',
  schema: backendTlsPolicySchema,
} as const satisfies ResourceKind;
