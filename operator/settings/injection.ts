// The operator's flag for adding sidecars to Pods.

import { sidecarOptionsSchema, type SidecarOptions } from '#operator/admission/injection/options.ts';
import { jsonField } from './json-field.ts';

export const injectionFields = {
  meshSidecar: jsonField(sidecarOptionsSchema, '{"image":"easegress:1","operator":"operator.example:9443"}').describe(
    'the sidecar that the webhook adds to Pods, as JSON; default: none is added',
  ),
};

interface InjectionSettings {
  readonly kubernetes: boolean;
  readonly webhookListen: unknown;
  readonly mesh: boolean;
  readonly meshSidecar: SidecarOptions | null;
}

export function injectionFault(settings: InjectionSettings): { path: string[]; message: string } | null {
  const { kubernetes, webhookListen, mesh, meshSidecar } = settings;
  if (meshSidecar === null || (kubernetes && mesh && webhookListen !== null)) return null;
  return { path: ['meshSidecar'], message: 'together with --kubernetes, --mesh and --webhook-listen only' };
}
