// IngressClass: which controller serves the Ingresses of that class. Parameters are not supported, so a class with
// parameters is not served at all.

import { z } from 'zod';
import type { ResourceKind } from '#operator/resources/kind.ts';

export const ingressController = 'megaease.com/ingress-controller';
export const defaultClassAnnotation = 'ingressclass.kubernetes.io/is-default-class';

const ingressClassSchema = z.object({
  controller: z.string().max(250).default(''),
  parameters: z
    .object({ kind: z.string().max(253).default(''), name: z.string().max(253).default('') })
    .nullable()
    .optional(),
});

export type IngressClassSpec = z.infer<typeof ingressClassSchema>;

export const ingressClassKind = {
  kind: 'IngressClass',
  group: 'networking.k8s.io',
  version: 'v1',
  plural: 'ingressclasses',
  singular: 'ingressclass',
  shortNames: [],
  scope: 'Cluster',
  body: 'spec',
  description: 'Selects the Ingresses that this gateway serves.',
  schema: ingressClassSchema,
  columns: [],
} as const satisfies ResourceKind;
