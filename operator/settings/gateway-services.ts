// The operator's flag for Gateways with addresses of their own.

import { z } from 'zod';
import { serviceOptionsSchema, type ServiceOptions } from '#operator/gateways/options.ts';
import { formatPath } from '#operator/resources/finding.ts';

export const gatewayServiceFields = {
  gatewayServices: z
    .string()
    .transform((text, context): ServiceOptions | null => {
      if (text === '') return null;
      const { data, error } = serviceOptionsSchema.safeParse(parsed(text));
      for (const { path, message } of error?.issues ?? []) {
        const at = formatPath(path.filter((step) => typeof step !== 'symbol'));
        const example = 'JSON such as {"fleets":{"default":{"selector":{"app":"proxy"}}}}';
        context.addIssue({ code: 'custom', message: path.length === 0 ? example : `${at}: ${message}` });
      }
      return data ?? null;
    })
    .prefault('')
    .describe('how to create a Service for each Gateway of a separate class, as JSON; default: none is created'),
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

function parsed(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return undefined;
  }
}
