// The field `compression` of the filters that forward requests. Only `minLength` has its default here, so that a unit
// only has the other fields if the user has set them.

import { z } from 'zod';
import { integer, list, requiredText } from '#proxy/common/primitives/schema/fields.ts';

export const contentTypePattern = requiredText('A media type or a pattern.', 256).refine(
  (text) => /^(?:\*|\*\/\*|\*\+[\w.-]+|[\w.+-]+\/(?:\*|[\w!#$&^.+-]+))(?: *;.*)?$/.test(text),
  { error: 'a media type such as `application/json`, or a pattern such as `text/*`, `*+json` or `*/*`' },
);

/** `defaults` are only shown in the documentation. */
export function compressionSchema(defaults: { readonly encodings: string; readonly contentTypes: string }) {
  return z
    .strictObject({
      minLength: integer(
        'Minimum size in bytes of a response to compress. Responses of unknown size are always compressed.',
        0,
        Number.MAX_SAFE_INTEGER,
      ).default(0),
      encodings: list(
        z.enum(['zstd', 'br', 'gzip']),
        3,
        `Encodings to offer, in order of preference. Default: ${defaults.encodings}.`,
      )
        .min(1)
        .optional(),
      contentTypes: list(
        contentTypePattern,
        256,
        `Content types to compress, such as \`application/json\`, \`text/*\` or \`*+xml\`. Default: ${defaults.contentTypes}.`,
      )
        .min(1)
        .optional(),
      excludedContentTypes: list(contentTypePattern, 256, 'Content types that are never compressed.').optional(),
      levels: z
        .strictObject({
          gzip: integer('Level of gzip. Default: 4.', 1, 9).optional(),
          br: integer('Level of brotli. Default: 4.', 1, 6).optional(),
          zstd: integer('Level of zstd. Default: 3.', 1, 9).optional(),
        })
        .meta({ description: 'Higher levels make responses smaller and take more CPU.' })
        .optional(),
    })
    .meta({ description: 'Compresses responses for clients that accept it.' });
}

export const proxyCompressionSchema = compressionSchema({
  encodings: '`zstd`, `br`, `gzip`',
  contentTypes: 'text formats',
});

export type CompressionSpec = z.infer<ReturnType<typeof compressionSchema>>;

export const compressionEvents = ['zstd', 'br', 'gzip', 'encoders_exhausted'] as const;
