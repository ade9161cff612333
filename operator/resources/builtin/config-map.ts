// The fields of a ConfigMap that the operator uses: values that filters refer to. The limits are those of the API server,
// which also apply to manifest files.

import { z } from 'zod';
import type { ResourceKind } from '../kind.ts';

const maxBytes = 1024 * 1024;
const key = z.string().max(253);

const configMapSchema = z.object({
  data: z.record(key, z.string().max(maxBytes)).nullable().default({}),
  /** Base64. */
  binaryData: z
    .record(key, z.string().max(Math.ceil(maxBytes / 3) * 4))
    .nullable()
    .default({}),
});

export type ConfigMapSpec = z.infer<typeof configMapSchema>;

export const configMapKind = {
  kind: 'ConfigMap',
  group: '',
  version: 'v1',
  plural: 'configmaps',
  singular: 'configmap',
  shortNames: [],
  body: 'whole',
  optional: 'filters that refer to ConfigMaps are refused',
  fetch: 'referenced',
  feature: 'configMaps',
  annotations: 'unused',
  description:
    'Values and code that other objects refer to. In a cluster they are read with `--config-maps=true` only.',
  schema: configMapSchema,
  columns: [],
} as const satisfies ResourceKind;
