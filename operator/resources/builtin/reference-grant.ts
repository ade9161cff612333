// ReferenceGrant of the Gateway API: a namespace allows objects in another namespace to refer to some of its own. If the
// cluster lacks the kind, all references between namespaces are refused.

import { z } from 'zod';
import type { ResourceKind } from '../kind.ts';

const referenceGrantSchema = z.object({
  from: z
    .array(
      z.object({
        group: z.string().max(253).default(''),
        kind: z.string().max(63),
        namespace: z.string().max(63),
      }),
    )
    .max(64)
    .default([]),
  to: z
    .array(
      z.object({
        group: z.string().max(253).default(''),
        kind: z.string().max(63),
        /** Absent or `` means any name. */
        name: z.string().max(253).nullable().optional(),
      }),
    )
    .max(64)
    .default([]),
});

export type ReferenceGrantSpec = z.infer<typeof referenceGrantSchema>;

export const referenceGrantKind = {
  kind: 'ReferenceGrant',
  group: 'gateway.networking.k8s.io',
  version: 'v1beta1',
  otherVersions: ['v1'],
  plural: 'referencegrants',
  singular: 'referencegrant',
  shortNames: [],
  body: 'spec',
  optional: 'references to other namespaces are refused',
  description: 'Allows objects in other namespaces to refer to Services, Secrets and other objects in this one.',
  schema: referenceGrantSchema,
  columns: [],
} as const satisfies ResourceKind;
