// The Ingress of Knative Serving, which it creates for each Route and DomainMapping. Its kind is `Ingress` too, so it is
// called KnativeIngress in keys, unit names and messages. The schema only checks types; operator/dialects/knative checks the values
// path by path, so that an invalid path affects no other one.

import { z } from 'zod';
import type { ResourceKind } from '#operator/resources/kind.ts';
import type { RawObject } from '#operator/resources/object.ts';

const texts = z.array(z.string()).default([]);
const headers = z.record(z.string(), z.string()).default({});

const splitSchema = z.object({
  serviceNamespace: z.string().default(''),
  serviceName: z.string().default(''),
  servicePort: z.union([z.int(), z.string()]).default(0),
  percent: z.int().default(0),
  appendHeaders: headers,
});

const pathSchema = z.object({
  path: z.string().default(''),
  rewriteHost: z.string().default(''),
  headers: z.record(z.string(), z.object({ exact: z.string().default('') })).default({}),
  splits: z.array(splitSchema).optional(),
  appendHeaders: headers,
});

export const knativeIngressSchema = z.object({
  tls: z
    .array(z.object({ hosts: texts, secretName: z.string().default(''), secretNamespace: z.string().default('') }))
    .default([]),
  rules: z
    .array(
      z.object({
        hosts: texts,
        visibility: z.string().default(''),
        http: z.object({ paths: z.array(pathSchema).optional() }).optional(),
      }),
    )
    .default([]),
  httpOption: z.string().default(''),
});

export type KnativeIngressSpec = z.infer<typeof knativeIngressSchema>;
export type KnativePathSpec = z.infer<typeof pathSchema>;
export type KnativeSplitSpec = z.infer<typeof splitSchema>;

export const knativeIngressKind = {
  kind: 'KnativeIngress',
  apiKind: 'Ingress',
  group: 'networking.internal.knative.dev',
  version: 'v1alpha1',
  plural: 'ingresses',
  singular: 'ingress',
  shortNames: ['kingress', 'king'],
  body: 'spec',
  status: 'custom',
  feature: 'knative',
  optional: 'Knative Services are not served',
  description: 'The kind `Ingress` of Knative Serving: the routes of a Knative Service or DomainMapping.',
  schema: knativeIngressSchema,
  columns: [],
} as const satisfies ResourceKind;

export const knativeClassAnnotation = 'networking.knative.dev/ingress.class';

/** Knative accepts both spellings, and the one with a dot has precedence. `` if the object has no class. */
export function knativeClassOf(annotations: RawObject['annotations']): string {
  return annotations[knativeClassAnnotation] ?? annotations['networking.knative.dev/ingress-class'] ?? '';
}
