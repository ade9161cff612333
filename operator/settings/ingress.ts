// The operator's Ingress flags and the compile options derived from them. Per-Ingress settings belong in the Ingress.

import { z } from 'zod';
import { oneOf, takeSettings } from '#proxy/process/flags.ts';
import { configOptions } from '#operator/nginx/config.ts';
import type { NginxOptions } from '#operator/nginx/options.ts';
import { easegressGatewayController } from '#operator/resources/gateway/gateway-class.ts';
import { ingressController } from '#operator/resources/ingress/class.ts';
import { ingressOfFiles, type IngressOptions } from '#operator/compile/ingress/options.ts';
import { knativeFields, servedKnativeClass } from './knative.ts';

const off = oneOf('true', 'false')
  .transform((text) => text === 'true')
  .prefault('false');

function jsonOf(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    // The schema says what is expected.
    return text;
  }
}

export const ingressFields = {
  ingressPorts: z
    .string()
    .regex(/^$|^\d{1,5},\d{1,5}$/, 'two ports such as 8080,8443')
    .transform((text) => (text === '' ? [] : text.split(',').map(Number)))
    .refine((ports) => ports.every((port) => port > 0 && port <= 65_535), 'two ports up to 65535')
    .prefault('')
    .describe('ports that serve Ingresses: plain HTTP, TLS; default: 8080,8443, in a cluster 80,443'),
  ingressPublicPort: z
    .string()
    .regex(/^\d{0,5}$/, 'a port up to 65535')
    .transform(Number)
    .refine((port) => port <= 65_535, 'a port up to 65535')
    .prefault('')
    .describe('public number of the TLS port, for redirects; default: the port itself'),
  privatePort: z
    .string()
    .regex(/^\d{0,5}$/, 'a port up to 65535')
    .transform(Number)
    .refine((port) => port <= 65_535, 'a port up to 65535')
    .prefault('')
    .describe(
      'port for routes that only clients in the cluster may use; without a cluster, on loopback; default: none',
    ),
  privateHost: z
    .string()
    .regex(/^$|^[-a-z0-9]+\.[-a-z0-9]+\.svc\.[-a-z0-9.]+$/, 'a name such as edge-private.gateway.svc.cluster.local')
    .default('')
    .describe('DNS name of the Service whose port 80 leads to --private-port'),
  ingressClass: z.string().min(1).default('easegress').describe('class of the Ingresses to serve'),
  ingressController: z
    .string()
    .min(1)
    .prefault(ingressController)
    .describe('`spec.controller` of the IngressClasses to serve'),
  easegressGatewayClasses: off.describe(`in a cluster, also serve the GatewayClasses of ${easegressGatewayController}`),
  externalNames: off.describe('allow Services of type ExternalName as backends of Ingresses'),
  nginxClass: z
    .string()
    .max(253)
    // A flag without a value arrives as `true`.
    .transform((name) => (name === 'true' ? 'nginx' : name))
    .default('')
    .describe('also serve the Ingresses of these classes of ingress-nginx (a,b); without a value: nginx'),
  nginxClassless: off.describe('count Ingresses without a class as those of --nginx-class'),
  nginxSnippets: off.describe('translate the snippet annotations of ingress-nginx'),
  nginxConfig: z
    .string()
    .transform(jsonOf)
    .pipe(z.record(z.string(), z.coerce.string(), 'a JSON object such as {"proxy-body-size":"8m"}'))
    .superRefine((config, context) => {
      const others = Object.keys(config).filter((name) => !configOptions.has(name));
      if (others.length === 0) return;
      const message = `only options that docs/nginx-annotations.md lists, not ${others.join(', ')}; \`easegress migrate nginx --configmap\` says what replaces them`;
      context.addIssue({ code: 'custom', message });
    })
    .prefault('{}')
    .describe('options of the ConfigMap of ingress-nginx for --nginx-class, as a JSON object'),
  ...knativeFields,
  defaultCertificate: z
    .string()
    .regex(/^$|^[^/]+\/[^/]+$/, 'a namespace and a name such as default/tls')
    .default('')
    .describe('Secret with the certificate for hosts that have none, as namespace/name'),
};

type IngressSettings = z.infer<z.ZodObject<typeof ingressFields>>;

/** Options for a folder or a cluster. In a cluster, IngressClasses are read unless only some namespaces are watched. */
export function ingressOptionsOf(
  settings: IngressSettings & { readonly kubernetes: boolean; readonly namespace: readonly string[] },
): IngressOptions {
  const { kubernetes, namespace, ingressPorts, ingressPublicPort, externalNames, defaultCertificate } = settings;
  const { http: usualHttp, https: usualHttps } = kubernetes ? { http: 80, https: 443 } : ingressOfFiles;
  const [http = usualHttp, https = usualHttps] = ingressPorts;
  return {
    ...ingressOfFiles,
    http,
    https,
    private: settings.privatePort === 0 ? null : settings.privatePort,
    privateHost: settings.privateHost,
    publicHttps: ingressPublicPort === 0 ? https : ingressPublicPort,
    alwaysOpen: kubernetes,
    controller: settings.ingressController,
    adoptedController: !kubernetes || settings.easegressGatewayClasses ? easegressGatewayController : null,
    className: settings.ingressClass,
    classByName: !kubernetes || namespace.length > 0,
    classless: !kubernetes,
    externalNames,
    nginx: nginxOptionsOf(settings),
    knativeClass: servedKnativeClass(settings),
    namespaces: kubernetes ? namespace : [],
    defaultCertificate: defaultCertificate === '' ? null : defaultCertificate,
  };
}

export function nginxOptionsOf(settings: IngressSettings): NginxOptions {
  return {
    className: settings.nginxClass,
    classless: settings.nginxClassless,
    snippets: settings.nginxSnippets,
    config: settings.nginxConfig,
  };
}

export const ingressSettingsSchema = z.strictObject(ingressFields);

/** For `easegress run`, whose other flags are the proxy's. */
export function takeIngressFlags(
  argv: readonly string[],
  env: Readonly<Record<string, string | undefined>>,
): { readonly ingress: IngressOptions; readonly rest: readonly string[] } {
  const { settings, rest } = takeSettings(ingressSettingsSchema, argv, env);
  return { ingress: ingressOptionsOf({ ...settings, kubernetes: false, namespace: [] }), rest };
}
