// The operator's flags for the mesh.

import { z } from 'zod';
import { parseDuration } from '#proxy/common/primitives/schema/duration.ts';
import { offFlag } from '#proxy/common/process/flags.ts';
import { sidecarOptionsSchema } from './injection/options.ts';
import type { FlagFault, Settings } from '#operator/extension.ts';
import { jsonField } from '#operator/resources/json-flag.ts';

export const meshFields = {
  mesh: offFlag.describe('in a cluster: read ServiceMeshes and the labels of their Pods; a folder always has the mesh'),
};

export const meshOperatorFields = {
  meshSidecar: jsonField(sidecarOptionsSchema, '{"image":"easegress:1","operator":"operator.example:9443"}').describe(
    'the sidecar that the webhook adds to Pods, as JSON; default: none is added',
  ),
  meshCertificateLifetime: z
    .string()
    .transform((text) => parseDuration(text) ?? 0)
    .refine((ms) => ms >= 1000 && ms <= 90 * 86_400_000, 'a duration from 1s to 2160h, such as 24h')
    .prefault('24h')
    .describe('how long certificates of the mesh are valid; they are renewed after two thirds of it'),
};

declare module '#operator/extension.ts' {
  interface Settings extends z.infer<z.ZodObject<typeof meshFields & typeof meshOperatorFields>> {}
}

export function injectionFault(settings: Settings): FlagFault | null {
  const { kubernetes, webhookListen, mesh, meshSidecar } = settings;
  if (meshSidecar === null || (kubernetes && mesh && webhookListen !== null)) return null;
  return { path: ['meshSidecar'], message: 'together with --kubernetes, --mesh and --webhook-listen only' };
}
