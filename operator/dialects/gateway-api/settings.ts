import { z } from 'zod';
import { inGroup, offFlag } from '#proxy/common/process/flags.ts';
import type { GatewayOptions } from './compile/options.ts';
import type { FlagFault, Settings } from '#operator/extension.ts';
import { serviceOptionsSchema } from './services/options.ts';
import { easegressGatewayController } from './resources/gateway-class.ts';
import { jsonField } from '#operator/resources/json-flag.ts';

export const gatewayFolderFields = inGroup('gatewayApi', {
  easegressGatewayClasses: offFlag.describe(
    `in a cluster, also serve the GatewayClasses of ${easegressGatewayController}`,
  ),
});

export const gatewayFields = inGroup('gatewayApi', {
  gatewayApi: offFlag.describe(
    "read the cluster's Gateways, routes and BackendTLSPolicies; those in files are always read",
  ),
  copyAllAuthHeaders: offFlag.describe(
    'an ExternalAuth filter without allowedResponseHeaders copies all headers, also with CRDs of Gateway API 1.7.1 or later',
  ),
  gatewayServices: jsonField(serviceOptionsSchema, '{"fleets":{"default":{"selector":{"app":"proxy"}}}}').describe(
    'how to create a Service for each Gateway of a separate class, as JSON; default: none is created',
  ),
});

declare module '#operator/extension.ts' {
  interface Settings extends z.infer<z.ZodObject<typeof gatewayFolderFields & typeof gatewayFields>> {}
}

/** Compile must see the Services, which are in the operator's namespace. */
export function gatewayServicesFault(settings: Settings): FlagFault | null {
  const { kubernetes, namespace: watched, podNamespace, gatewayServices } = settings;
  if (gatewayServices === null) return null;
  const path = ['gatewayServices'];
  if (!kubernetes || podNamespace === '')
    return { path, message: 'together with --kubernetes and --pod-namespace only' };
  if (watched.length === 0 || watched.includes(podNamespace)) return null;
  return { path, message: `together with a --namespace that includes ${podNamespace}` };
}

export function gatewayOptionsOf(settings: Settings): GatewayOptions {
  const { kubernetes, gatewayApi, gatewayServices, easegressGatewayClasses, podNamespace } = settings;
  return {
    servicesIn: kubernetes && gatewayServices !== null ? podNamespace : null,
    enabled: gatewayApi,
    copiesAllAuthHeaders: settings.copyAllAuthHeaders,
    adoptsEasegress: !kubernetes || easegressGatewayClasses,
  };
}
