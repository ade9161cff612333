import { z } from 'zod';
import { harmless } from '#proxy/common/contract/access.ts';
import { defineFilterSchema } from '#proxy/common/contract/filter-schema.ts';
import { flag, list, requiredText, text } from '#proxy/common/primitives/schema/fields.ts';
import { onlyVariablesInBody, lacks } from '#proxy/common/primitives/schema/syntax.ts';
import { compressionEvents, compressionSchema } from '#proxy/toolkit/compression/compression-schema.ts';

const replacement = z
  .strictObject({
    text: requiredText('Text to find, in any case of ASCII letters. It may have variables.', 4096).meta(
      lacks([/\(\.[*+]\??\)/], 'is searched as plain text, not as a regular expression; list each text in full'),
    ),
    with: text('Text to write instead. It may have variables.', 16_384).meta(onlyVariablesInBody),
  })
  .meta({ description: 'A replacement.' });

export const bodyReplacerSchema = defineFilterSchema({
  kind: 'BodyReplacer',
  description: 'Replaces texts in response bodies while they stream.',
  spec: z.strictObject({
    replacements: list(replacement, 256, 'If several texts start at the same place, the first one wins.').min(1),
    once: flag('Replaces only the first occurrence of each text.').default(false),
    contentTypes: list(
      requiredText('A media type or a pattern.', 256),
      256,
      'Content types to change, such as `text/css`, `text/*` or `*/*`.',
    ).default(['text/html']),
    compression: compressionSchema({ encodings: '`zstd`, `br`, `gzip`', contentTypes: 'text formats' }).optional(),
  }),
  results: [],
  events: ['encoded', ...compressionEvents],
  role: 'adaptor',
  placement: () => ({ afterCall: 'servers may compress their responses, which then stay unchanged' }),
  access: harmless('replacements', 'once', 'contentTypes', 'compression'),
  status: 'stable',
  untrusted: 'yes',
});
