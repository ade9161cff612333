// The operator's Ingress flags and the compile options derived from them. Per-Ingress settings belong in the Ingress.

import { z } from 'zod';
import { inGroup, offFlag, optionalValue } from '#proxy/common/process/flags.ts';
import { isHttpPort } from '#operator/resources/http-server/fleet-port.ts';
import { ingressOfFiles, type IngressOptions } from './compile/options.ts';
import type { FlagFault, Settings } from '#operator/extension.ts';
import { configOptions } from './nginx/annotations/config.ts';
import type { NginxOptions } from './nginx/annotations/options.ts';
import { ingressController } from './resources/class.ts';
import { readRequirements } from '#operator/resources/required-filters.ts';
import { isObjectName } from '#proxy/common/primitives/text/names.ts';

function jsonOf(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    // The schema reports the expected format.
    return text;
  }
}

const configMapName = z
  .string()
  .regex(/^$|^[a-z\d-]+\/[a-z\d.-]+$/, 'namespace/name')
  .default('');

const ownFields = inGroup('ingress', {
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
  requiredFilters: z
    .string()
    .transform((text) => readRequirements(text))
    .refine(
      (all) => all.every(({ scope, name }) => isObjectName(name) && (scope === '' || isObjectName(scope))),
      'names of GlobalFilters without their namespace, such as login or login,nginx=firewall',
    )
    .prefault('')
    .describe('GlobalFilters without which Ingresses answer 503 (a,b); CLASS=NAME requires one for a single class'),
  externalNames: offFlag.describe('allow Services of type ExternalName as backends of Ingresses'),
});

const nginxFields = inGroup('nginx', {
  // The value is optional. A next argument with a dot or slash is a file or URL, not a class name.
  nginxClass: optionalValue(/^(\w[\w,-]*)?$/, z.string().max(253))
    .transform((name) => (name === 'true' ? 'nginx' : name))
    .default('')
    .describe('also serve the Ingresses of these classes of ingress-nginx (a,b); without a value: nginx'),
  nginxClassless: offFlag.describe('count Ingresses without a class as those of --nginx-class'),
  nginxSnippets: offFlag.describe('translate the snippet annotations of ingress-nginx'),
  nginxConfig: z
    .string()
    .transform(jsonOf)
    .pipe(z.record(z.string(), z.coerce.string(), 'a JSON object such as {"proxy-body-size":"8m"}'))
    .superRefine((config, context) => {
      const others = Object.keys(config).filter((name) => !configOptions.has(name));
      if (others.length === 0) return;
      const message = `only options that \`easegress docs nginx-annotations\` lists, not ${others.join(', ')}; \`easegress migrate nginx --configmap\` says what replaces them`;
      context.addIssue({ code: 'custom', message });
    })
    .prefault('{}')
    .describe('options of the ConfigMap of ingress-nginx for --nginx-class, as a JSON object'),
  tcpServicesConfigmap: configMapName.describe('ConfigMap with the TCP services of ingress-nginx, as namespace/name'),
  udpServicesConfigmap: configMapName.describe('ConfigMap with the UDP services of ingress-nginx, as namespace/name'),
});

export const ingressFields = { ...ownFields, ...nginxFields };

export const ingressPublishFields = inGroup('nginx', {
  nginxPublish: offFlag.describe('also write the address to the Ingresses of --nginx-class'),
});

declare module '#operator/extension.ts' {
  interface Settings extends z.infer<z.ZodObject<typeof ingressFields & typeof ingressPublishFields>> {}
}

/** Options for a folder or a cluster. In a cluster, IngressClasses are read unless only some namespaces are watched. */
export function ingressOptionsOf(settings: Settings): IngressOptions {
  const { kubernetes, namespace, ingressPorts, ingressPublicPort, externalNames } = settings;
  const { http: usualHttp, https: usualHttps } = kubernetes ? { http: 80, https: 443 } : ingressOfFiles;
  const [http = usualHttp, https = usualHttps] = ingressPorts;
  return {
    ...ingressOfFiles,
    http,
    https,
    http3: settings.http3,
    private: settings.privatePort === 0 ? null : settings.privatePort,
    privateHost: settings.privateHost,
    publicHttps: ingressPublicPort === 0 ? https : ingressPublicPort,
    alwaysOpen: kubernetes,
    controller: settings.ingressController,
    className: settings.ingressClass,
    classByName: !kubernetes || namespace.length > 0,
    classless: !kubernetes,
    externalNames,
    requiredFilters: settings.requiredFilters,
    nginx: nginxOptionsOf(settings),
    streamServices: streamServicesOf(settings),
  };
}

export function streamServicesOf({ tcpServicesConfigmap: tcp, udpServicesConfigmap: udp }: Settings) {
  return { tcp: tcp && `ConfigMap/${tcp}`, udp: udp && `ConfigMap/${udp}` };
}

export function streamServicesFault(settings: Settings): FlagFault | null {
  const flag = (['tcpServicesConfigmap', 'udpServicesConfigmap'] as const).find((name) => settings[name] !== '');
  if (flag === undefined || !settings.kubernetes || settings.configMaps) return null;
  return { path: [flag], message: 'together with --config-maps only' };
}

function nginxOptionsOf(settings: Settings): NginxOptions {
  return {
    className: settings.nginxClass,
    classless: settings.nginxClassless,
    snippets: settings.nginxSnippets,
    waf: settings.waf,
    config: settings.nginxConfig,
  };
}

/** Ingresses can be served only on the fleet's ports. Returns null if the settings are consistent. */
export function ingressPortFault(settings: Settings): FlagFault | null {
  if (!settings.kubernetes || settings.fleetPorts.length === 0) return null;
  const [http = 80, https = 443] = settings.ingressPorts;
  for (const [number, tls] of [
    [http, false],
    [https, true],
  ] as const) {
    const port = settings.fleetPorts.find((each) => each.port === number && isHttpPort(each));
    if (port?.https === tls) continue;
    const is = port === undefined ? 'is not among them' : tls ? 'has no `https`' : 'has `https`';
    const wanted = `{"name":"${tls ? 'https' : 'http'}","port":${number}${tls ? ',"https":true' : ''}}`;
    const message = `port ${number} of --ingress-ports, which ${is}; add ${wanted} or use other --ingress-ports`;
    return { path: ['fleetPorts'], message };
  }
  return null;
}

/** Private routes on a public port would be open to everyone. Returns null if the settings are consistent. */
export function privatePortFault(settings: Settings): FlagFault | null {
  const { kubernetes, fleetPorts, ingressPorts, privatePort } = settings;
  if (privatePort === 0) return null;
  const path = ['privatePort'];
  const usual = kubernetes ? [80, 443] : [8080, 8443];
  if ((ingressPorts.length > 0 ? ingressPorts : usual).includes(privatePort)) {
    return { path, message: 'a port other than those of --ingress-ports, which are public' };
  }
  if (!kubernetes || fleetPorts.some((each) => each.port === privatePort && !each.https && isHttpPort(each)))
    return null;
  return {
    path,
    message: `a port of --fleet-ports without \`https\`; add {"name":"private","port":${privatePort}} there`,
  };
}
