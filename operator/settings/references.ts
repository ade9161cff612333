// What the operator reads from a cluster only if it is told to, because that needs more permissions.

import { z } from 'zod';
import { oneOf } from '#proxy/process/flags.ts';

export const referenceFields = {
  configMaps: oneOf('true', 'false')
    .transform((text) => text === 'true')
    .prefault('false')
    .describe('read the ConfigMaps of the cluster that filters refer to'),
  mesh: oneOf('true', 'false')
    .transform((text) => text === 'true')
    .prefault('false')
    .describe('in a cluster: read ServiceMeshes and the labels of their Pods; a folder always has the mesh'),
  gatewayApi: oneOf('true', 'false')
    .transform((text) => text === 'true')
    .prefault('false')
    .describe("read the cluster's Gateways, routes and BackendTLSPolicies; those in files are always read"),
  customFiltersFrom: z
    .string()
    .regex(/^([a-z0-9][-a-z0-9]{0,62})?$/, 'the name of one namespace')
    .prefault('')
    .describe(
      "the operator's namespace, to run custom filters from its ConfigMaps; needs --config-maps; default: none",
    ),
};

export function customFiltersFault(settings: {
  readonly customFiltersFrom: string;
  readonly configMaps: boolean;
  readonly podNamespace: string;
}): { path: string[]; message: string } | null {
  const { customFiltersFrom, configMaps, podNamespace } = settings;
  const path = ['customFiltersFrom'];
  if (customFiltersFrom === '') return null;
  if (!configMaps) return { path, message: 'together with --config-maps=true only' };
  if (podNamespace === '' || podNamespace === customFiltersFrom) return null;
  return { path, message: `the operator's own namespace, ${podNamespace}` };
}
