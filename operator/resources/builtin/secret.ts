// The fields of a Secret that the operator uses. Manifest files may use `stringData`, which the API server would convert to
// `data`.

import { z } from 'zod';
import type { ResourceKind } from '../kind.ts';

const secretSchema = z.object({
  type: z.string().max(253).default('Opaque'),
  data: z.record(z.string().max(253), z.string().max(2_000_000)).default({}).meta({ secret: true }),
  stringData: z.record(z.string().max(253), z.string().max(2_000_000)).default({}).meta({ secret: true }),
});

export type SecretSpec = z.infer<typeof secretSchema>;

export const secretKind = {
  kind: 'Secret',
  group: '',
  version: 'v1',
  plural: 'secrets',
  singular: 'secret',
  shortNames: [],
  body: 'whole',
  fetch: 'referenced',
  annotations: 'unused',
  description: 'Certificates, keys and credentials that other objects refer to.',
  schema: secretSchema,
  columns: [],
} as const satisfies ResourceKind;
