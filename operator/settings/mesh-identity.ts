// Flags for the certificates of the mesh.

import { z } from 'zod';
import { parseDuration } from '#proxy/primitives/duration.ts';

export const meshIdentityFields = {
  meshCertificateLifetime: z
    .string()
    .transform((text) => parseDuration(text) ?? 0)
    .refine((ms) => ms >= 1000 && ms <= 90 * 86_400_000, 'a duration from 1s to 2160h, such as 24h')
    .prefault('24h')
    .describe('how long certificates of the mesh are valid; they are renewed after two thirds of it'),
};
