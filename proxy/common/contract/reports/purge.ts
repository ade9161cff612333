// The question `purge`, with which an operator makes a proxy remove the cached responses of one pipeline.

import { z } from 'zod';

const location = z
  .string()
  .max(16_384)
  .refine((text) => text.startsWith('/') || (/^https?:\/\//i.test(text) && URL.canParse(text)), {
    error: 'expected a URL such as `https://shop.example/items`, or a path such as `/items`',
  });

export const purgeRequest = z
  .strictObject({
    /** Name of the unit without `pipeline/`, such as `default/shop`. */
    pipeline: z.string().min(1).max(1024),
    /** The URL as clients request it. The scheme is ignored, and a path matches all hosts. */
    url: location.optional(),
    prefix: location.optional(),
    tag: z.string().min(1).max(1024).optional(),
    all: z.literal(true).optional(),
    /** Operators repeat recent purges after each reconnect. A proxy applies equal requests with an id only once. */
    id: z.string().max(64).optional(),
  })
  .refine(({ url, prefix, tag, all }) => [url, prefix, tag, all].filter((one) => one !== undefined).length === 1, {
    error: 'expected exactly one of `url`, `prefix`, `tag` and `all`',
  });
export type PurgeRequest = z.infer<typeof purgeRequest>;

export const purgeAnswer = z.object({ purged: z.int().nonnegative() });
export type PurgeAnswer = z.infer<typeof purgeAnswer>;
