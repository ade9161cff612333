// The operator's flag for Gateways with addresses of their own.

import { serviceOptionsSchema, type ServiceOptions } from '#operator/gateways/options.ts';
import { jsonField } from './json-field.ts';

export const gatewayServiceFields = {
  gatewayServices: jsonField(serviceOptionsSchema, '{"fleets":{"default":{"selector":{"app":"proxy"}}}}').describe(
    'how to create a Service for each Gateway of a separate class, as JSON; default: none is created',
  ),
};

interface GatewayServiceSettings {
  readonly kubernetes: boolean;
  readonly namespace: readonly string[];
  readonly podNamespace: string;
  readonly gatewayServices: ServiceOptions | null;
}

/** Compile must see the Services, which are in the operator's namespace. */
export function gatewayServicesFault(settings: GatewayServiceSettings): { path: string[]; message: string } | null {
  const { kubernetes, namespace: watched, podNamespace, gatewayServices } = settings;
  if (gatewayServices === null) return null;
  const path = ['gatewayServices'];
  if (!kubernetes || podNamespace === '')
    return { path, message: 'together with --kubernetes and --pod-namespace only' };
  if (watched.length === 0 || watched.includes(podNamespace)) return null;
  return { path, message: `together with a --namespace that includes ${podNamespace}` };
}
