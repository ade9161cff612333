// Flags for what the operator reads from a cluster only on request, because it needs more permissions.

import { z } from 'zod';
import { inGroup, offFlag } from '#proxy/common/process/flags.ts';
import type { FlagFault } from '#operator/extension.ts';

export const referenceFields = inGroup('reach', {
  configMaps: offFlag.describe('read the ConfigMaps of the cluster that filters refer to'),
  customFiltersFrom: z
    .string()
    .regex(/^([a-z0-9][-a-z0-9]{0,62})?$/, 'the name of one namespace')
    .prefault('')
    .describe(
      "the operator's namespace, to run custom filters from its ConfigMaps; needs --config-maps; default: none",
    ),
});

export function customFiltersFault(settings: {
  readonly customFiltersFrom: string;
  readonly configMaps: boolean;
  readonly podNamespace: string;
}): FlagFault | null {
  const { customFiltersFrom, configMaps, podNamespace } = settings;
  const path = ['customFiltersFrom'];
  if (customFiltersFrom === '') return null;
  if (!configMaps) return { path, message: 'together with --config-maps=true only' };
  if (podNamespace === '' || podNamespace === customFiltersFrom) return null;
  return { path, message: `the operator's own namespace, ${podNamespace}` };
}
