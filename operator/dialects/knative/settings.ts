import { z } from 'zod';
import { inGroup, offFlag } from '#proxy/common/process/flags.ts';
import type { FlagFault, Settings } from '#operator/extension.ts';
import { knativeClassFor, type KnativeGateway } from './options.ts';

export const knativeFields = inGroup('gatewayApi', {
  knative: offFlag.describe("read the cluster's Knative Ingresses; needs --private-port and --private-host"),
  knativeClass: z
    .string()
    .max(253)
    .default('')
    .describe('class of the Knative Ingresses to serve; default: <--ingress-class>.ingress.networking.knative.dev'),
  knativePublicHost: z
    .string()
    .regex(/^[-a-z0-9.]{0,253}$/, 'a name such as edge-proxy.gateway.svc.cluster.local')
    .default('')
    .describe(
      'DNS name of the public Service of the proxies, for the status of Knative Ingresses; default: --private-host',
    ),
});

declare module '#operator/extension.ts' {
  interface Settings extends z.infer<z.ZodObject<typeof knativeFields>> {}
}

/** Null if no Knative Ingress is served. Ingresses in files need no flag, because reading them needs no permission. */
export function servedKnativeClass({ kubernetes, knative, knativeClass, ingressClass }: Settings): string | null {
  return kubernetes && !knative ? null : knativeClass || knativeClassFor(ingressClass);
}

export function knativeGatewayOf(settings: Settings): KnativeGateway | null {
  const className = servedKnativeClass(settings);
  const { privateHost, knativePublicHost } = settings;
  return className === null ? null : { className, privateHost, publicHost: knativePublicHost || privateHost };
}

/** Every Knative Service has a host inside the cluster. Returns null if the settings are consistent. */
export function knativeFault(settings: Settings): FlagFault | null {
  const { kubernetes, knative, privatePort, privateHost } = settings;
  if (!kubernetes || !knative || (privatePort !== 0 && privateHost !== '')) return null;
  return { path: ['knative'], message: 'together with --private-port and --private-host only' };
}
