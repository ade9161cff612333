// Fields of the Custom filter, which runs a user's module.

import { z } from 'zod';
import { each, harmless, noDirection } from '#proxy/common/contract/access.ts';
import { defineFilterSchema } from '#proxy/common/contract/filter-schema.ts';
import { durationField } from '#proxy/common/primitives/schema/duration.ts';
import { map, requiredText } from '#proxy/common/primitives/schema/fields.ts';
import {
  namesSource,
  sourced,
  sourcedOrAny,
  type SourcedText,
  type ValueSource,
} from '#proxy/common/primitives/schema/sourced-text.ts';

export function moduleSource(module: SourcedText): ValueSource {
  return typeof module === 'string' ? { file: module } : module.valueFrom;
}

/** The path of the file, or `name/key` of the ConfigMap. */
export function moduleName(module: SourcedText): string {
  const { file = '', configMapKeyRef } = moduleSource(module);
  return configMapKeyRef === undefined ? file : `${configMapKeyRef.name}/${configMapKeyRef.key}`;
}

const spec = z.strictObject({
  module: namesSource(
    sourced(
      requiredText(
        'Path of a TypeScript or JavaScript file, relative to the manifest, or `valueFrom` with a ConfigMap. Its default export is the filter.',
        4096,
      ),
    ),
    moduleSource,
  ),
  spec: map(
    sourcedOrAny('Any value.'),
    256,
    'Fields that the module declares. Only those with `secret: true` take `valueFrom`.',
  ).default({}),
  timeout: durationField('How long the filter may take for a request; then the client gets 500.').default('30s'),
});

export const customSchema = defineFilterSchema({
  kind: 'Custom',
  description: 'Runs a filter of your own, from a TypeScript or JavaScript file.',
  spec,
  // A module declares further results, which are checked when it returns them.
  results: ['responded'] as string[],
  answers: ['responded'],
  runsModule: true,
  seesErrors: true,
  checkedOnLoad: () => 'that the module of a Custom filter loads and accepts its `spec`',
  access: { ...harmless('timeout'), ...each(noDirection, 'module', 'spec') },
  guesses: { typescript: 'module', javascript: 'module', script: 'module', lua: 'module', plugin: 'module' },
  status: 'stable',
  identifies: true,
  untrusted: 'yes',
  check: ({ module }) =>
    /\.(?:m?[jt]s|js\.gz)$/.test(moduleName(module))
      ? []
      : [
          [
            'module',
            `\`module\` must end in .ts, .mts, .js or .mjs, unlike ${JSON.stringify(moduleName(module).slice(-80))}`,
          ],
        ],
});
