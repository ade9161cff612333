// HTTPServer: a port and the rules that route its requests to pipelines. Fields and their meaning are those of
// Easegress, except `className`, `certificateRefs`, `tls` and `limits`, which are additions. http-server-places.ts keeps
// the routes of a spec with errors in the routing table.

import { z } from 'zod';
import { backendPoolSchema } from '#proxy/filters/schemas.ts';
import { durationField } from '#proxy/common/primitives/schema/duration.ts';
import { hostName } from '#proxy/common/primitives/net/host-name.ts';
import {
  base64Field,
  cidrField,
  flag,
  integer,
  list,
  map,
  methodList,
  regexpField,
  requiredText,
  text,
} from '#proxy/common/primitives/schema/fields.ts';
import { plainName, literalCondition, onlyVariables } from '#proxy/common/primitives/schema/syntax.ts';
import { accessLogSchema, logSyntax } from './access-log.ts';
import { defaultClassName } from '../class-name.ts';
import type { ResourceKind } from '../kind.ts';
import { portLimitsSchema } from './port-limits.ts';
import { celRules, together, withHttps, withTls } from '../validation/rule.ts';
import { tlsSchema, type UsableCertificate } from './tls.ts';
import { tracingSchema } from './tracing.ts';

/** Access control by client address. HTTPServer, its rules and its paths have one each. */
const ipFilterSchema = z
  .strictObject({
    blockByDefault: flag('Blocks addresses that are in neither list, or in both.')
      .meta({ protects: true })
      .default(false),
    allowIPs: list(cidrField('An IP address or network.'), 10_000, 'If not empty, only these addresses are allowed.')
      .meta({ protects: true })
      .default([]),
    blockIPs: list(cidrField('An IP address or network.'), 10_000, 'Addresses to block.')
      .meta({ protects: true })
      .default([]),
  })
  .meta({
    description: 'Allowed client addresses. Others get 403, unless an equal or narrower path accepts them.',
    protects: true,
  });

const bytes = Number.MAX_SAFE_INTEGER;

/** Longer than the 60 s of AWS load balancers. Closing first would lose requests already in flight. */
export const defaultKeepAlive = '75s';

const conditionSchema = z.strictObject({
  key: requiredText('Name of the header or query parameter.').meta(plainName),
  values: list(text('A value.', 4096), 1000, 'Accepted values.').default([]).meta(literalCondition('use `regexp`')),
  regexp: regexpField('Regular expression (RE2) for further accepted values.').default(''),
});

const slashPath = (description: string) =>
  text(description, 2048).refine((path) => path === '' || path.startsWith('/'), {
    error: 'a path that starts with `/`',
  });

const pathSchema = z
  .strictObject({
    ipFilter: ipFilterSchema.optional(),
    path: slashPath('Matches exactly this path.').default('').meta({ restricts: true }),
    pathPrefix: slashPath('Matches paths that start with this text; `/foo` also matches `/foobar`.')
      .default('')
      .meta({ restricts: true }),
    pathRegexp: regexpField('Regular expression (RE2) to search for in the path. It is not anchored.')
      .default('')
      .meta({ restricts: true }),
    methods: methodList('Methods to match; empty matches any.').default([]).meta({ restricts: true }),
    headers: list(
      conditionSchema,
      64,
      'Conditions on request headers. One match is enough unless `matchAllHeader` is set.',
    )
      .default([])
      .meta({ restricts: true }),
    matchAllHeader: flag('Requires all conditions in `headers` to match.').default(false).meta({ restricts: true }),
    queries: list(
      conditionSchema,
      64,
      'Conditions on query parameters. One match is enough unless `matchAllQuery` is set.',
    )
      .default([])
      .meta({ restricts: true }),
    matchAllQuery: flag('Requires all conditions in `queries` to match.').default(false).meta({ restricts: true }),
    rewriteTarget: text('Replacement for the part of the path that matched.', 2048).default(''),
    stripPrefix: flag(
      'Removes `pathPrefix` from the path, and sends it as `X-Forwarded-Prefix`. The prefix then only matches whole segments.',
    ).optional(),
    backend: text('Name of the pipeline that handles the request.', 253).default(''),
    backendPool: backendPoolSchema
      .meta({ description: 'Pool of servers to use instead of a pipeline. Set either `backend` or `backendPool`.' })
      .optional(),
    meshService: requiredText(
      'Service of a ServiceMesh in this namespace, to call instead of a pipeline.',
      63,
    ).optional(),
    mqttProxy: requiredText(
      'MQTTProxy in this namespace that serves MQTT over WebSocket, instead of a pipeline.',
      253,
    ).optional(),
    clientMaxBodySize: integer(
      'Maximum request body size in bytes. 0 uses the limit of the server; a negative value disables the limit.',
      -1 * bytes,
      bytes,
    )
      .default(0)
      .meta({ restricts: true }),
    setHeaders: map(
      text('Value; may contain variables such as `$remote_addr`. `""` removes the header.', 4096),
      64,
      'Request headers to set before the pipeline runs.',
    )
      .default({})
      .meta(onlyVariables),
    accessLogFormat: text('Format of access log lines. Default: that of the server.', 4096).optional().meta(logSyntax),
    accessLog: accessLogSchema
      .meta({ description: 'Which requests are logged, and with which fields. Defaults: those of the server.' })
      .optional(),
  })
  .meta({ description: 'A route: which requests it matches, and where they go.' });

const maxHostLength = 253;
export const maxRules = 1000;
/** The limit for all rules together. Each host is compared with all others and uses memory in every proxy. */
export const maxHosts = 2000;
/** Per rule, which is a single unit for proxies. */
const maxPaths = 2000;

const hostText = (description: string) =>
  text(description, maxHostLength).refine(isHostText, {
    error: 'a host name, with at most one `*` at its beginning or end',
  });

export function isHostText(host: string): boolean {
  if (host.length > maxHostLength || !/^[*]?[^*\s/]*$|^[^*\s/]+[*]$/.test(host)) return false;
  const name = hostName(host);
  return name.length <= maxHostLength && (name !== '' || host === '');
}

export const ruleSchema = z
  .strictObject({
    ipFilter: ipFilterSchema.optional(),
    host: hostText('Host name without port, Unicode allowed. `*.a.io` and `www.a.*` match any number of labels.')
      .default('')
      .meta({ restricts: true }),
    hostRegexp: regexpField('Regular expression (RE2) to search for in the host name. It is not anchored.')
      .default('')
      .meta({ restricts: true }),
    hosts: list(
      z
        .strictObject({
          isRegexp: flag('Treats `value` as a regular expression.').default(false),
          value: text('Host name or regular expression.', 4096),
        })
        .superRefine((entry, ctx) => {
          const form = entry.isRegexp ? regexpField('') : hostText('');
          for (const issue of form.safeParse(entry.value).error?.issues ?? []) {
            ctx.addIssue({ code: 'custom', path: ['value'], message: issue.message });
          }
        }),
      maxHosts,
      'Host names to match, in addition to `host` and `hostRegexp`. If all three are empty, the rule matches any host.',
    )
      .default([])
      .meta({ restricts: true }),
    paths: list(
      pathSchema,
      maxPaths,
      'Routes, tried in order. The first one whose conditions all match is used.',
    ).default([]),
  })
  .meta({ description: 'Routes for a set of host names.' });

/** Maximum number of certificates from Secrets, and of those in the object itself. */
const maxCertificates = 1000;

const fields = z.strictObject({
  className: text('Class of the gateway that serves this object. Default: `easegress`.', 253).default(defaultClassName),
  address: text('Address to listen on; empty listens on all addresses.', 253).default('').meta({ restricts: true }),
  port: integer('Port to listen on. 0 picks a free port, for tests.', 0, 65_535),
  http3: flag('Also serves HTTP/3, on the same port number of UDP. Requires `https`.').default(false),
  https: flag('Enables TLS, and HTTP/2 with it.').meta({ protects: true }).default(false),
  keepAlive: flag('If false, the connection is closed after every response.').default(true),
  keepAliveTimeout: durationField(
    'Idle timeout of client connections. It must be longer than that of a load balancer in front of the gateway.',
  ).default(defaultKeepAlive),
  maxConnections: integer('Maximum number of concurrent connections; further ones wait.', 1, 4_294_967_295)
    .default(10_240)
    .meta({ restricts: true }),
  clientMaxBodySize: integer(
    'Maximum request body size in bytes. 0 means 4 MiB, and no limit for gRPC; a negative value disables the limit.',
    -1 * bytes,
    bytes,
  )
    .default(0)
    .meta({ restricts: true }),
  certBase64: base64Field(
    'Certificate chain as base64-encoded PEM. In a folder, all PEM fields also take `valueFrom.file`.',
  )
    .meta({ protects: true })
    .optional(),
  keyBase64: base64Field('Private key of the certificate as base64-encoded PEM.')
    .meta({ secret: true, protects: true })
    .optional(),
  certs: map(
    text('PEM, plain or base64-encoded.', 262_144),
    maxCertificates,
    'Certificates by label. Clients get the one that matches the server name they request (SNI).',
  )
    .meta({ protects: true })
    .default({}),
  keys: map(
    text('PEM, plain or base64-encoded.', 262_144).meta({ secret: true }),
    maxCertificates,
    'Private keys, under the same labels as their certificates.',
  )
    .meta({ secret: true, protects: true })
    .default({}),
  certificateRefs: list(
    z.strictObject({
      name: requiredText('Name of a Secret of type kubernetes.io/tls.', 253),
      namespace: text('Namespace of the Secret. Default: the namespace of this object.', 253).optional(),
    }),
    maxCertificates,
    'Secrets that contain certificates, at most 1,000.',
  )
    .meta({ protects: true })
    .default([]),
  autoCert: flag('Gets certificates for the hosts of the rules from an AutoCertManager.')
    .meta({ protects: true })
    .default(false),
  caCertBase64: base64Field('CA as base64-encoded PEM. Clients must present a certificate that it has issued.')
    .meta({ protects: true })
    .optional(),
  tls: tlsSchema.meta({ protects: true, restricts: true }).optional(),
  xForwardedFor: flag(
    'Has no effect: the gateway always sets `X-Forwarded-For`, `-Proto`, `-Host`, `-Port` and `Forwarded`.',
  ).default(false),
  trustedPeers: list(
    cidrField('An IP address or network.'),
    1000,
    'Peers whose forwarding headers and request IDs are trusted. They only get 421 for a host that checks client certificates differently. Default: the setting of the proxy.',
  )
    .optional()
    .meta({ restricts: true }),
  proxyProtocolFrom: list(
    cidrField('An IP address or network.'),
    1000,
    'Peers that start connections with a PROXY protocol header, version 1 or 2. Default: the setting of the proxy.',
  )
    .optional()
    .meta({ restricts: true }),
  optionalProxyProtocolFrom: list(
    cidrField('An IP address or network.'),
    1000,
    'Peers that may start connections with a PROXY protocol header, or omit it. Default: the setting of the proxy.',
  )
    .optional()
    .meta({ restricts: true }),
  realIpFrom: list(
    cidrField('An IP address or network.'),
    1000,
    "Peers that may state the client's address in `X-Forwarded-For`, and are not trusted otherwise. Default: the setting of the proxy.",
  )
    .optional()
    .meta({ restricts: true }),
  trustedHops: integer(
    "With `realIpFrom`: the client's position in `X-Forwarded-For`, from the right. Default, or 0: the nearest address outside `realIpFrom`.",
    0,
    16,
  )
    .optional()
    .meta({ restricts: true }),
  trustForwardedProto: flag(
    "With `realIpFrom` of the same port: those peers may also state the client's protocol in `X-Forwarded-Proto`.",
  ).optional(),
  limits: portLimitsSchema.optional(),
  cacheSize: integer('Has no effect: routing needs no cache.', 0, 4_294_967_295).default(0),
  tracing: tracingSchema.optional(),
  ipFilter: ipFilterSchema.optional(),
  // Protects: without the rules, requests for these hosts would go to a server that matches any host.
  rules: list(ruleSchema, maxRules, 'Rules, tried in order.').meta({ protects: true }).default([]),
  globalFilter: text('Name of a GlobalFilter, whose pipelines run before and after that of the route.', 253)
    .meta({ protects: true })
    .default(''),
  routerKind: z
    .enum(['Ordered', 'RadixTree', ''])
    .meta({ description: '`Ordered` uses the first path that matches, `RadixTree` the most specific one.' })
    .default('Ordered'),
  pathMatching: z
    .enum(['Normalized', 'AsSent'])
    .meta({
      description:
        '`Normalized`, the default, normalises a path such as `//admin` if its spelling changes the route or the decision of a filter. With `AsSent`, such a path can avoid the protection of `/admin`.',
    })
    .optional(),
  grpcNoMatchStatus: z
    .enum(['UNIMPLEMENTED', 'NOT_FOUND'])
    .meta({ description: 'Status of gRPC calls that match no rule. Default: `UNIMPLEMENTED`.' })
    .optional(),
  accessLogFormat: text('Format of access log lines, with variables such as `{{Time}}`.', 4096)
    .default('')
    .meta(logSyntax),
  accessLog: accessLogSchema
    .meta({ description: 'Which requests are logged, and with which fields. Defaults: the settings of the proxy.' })
    .optional(),
});

export const httpServerSchema = fields.meta(
  celRules(
    together('text', 'certBase64', 'keyBase64'),
    together('many', 'certs', 'keys'),
    withHttps('text', 'certBase64'),
    withHttps('many', 'certs'),
    withTls('text', 'caCertBase64'),
    withTls('object', 'tls'),
    withTls('many', 'certificateRefs'),
  ),
);

export type HttpServerFields = z.infer<typeof httpServerSchema>;
type PathFields = z.infer<typeof pathSchema>;
export type RuleFields = z.infer<typeof ruleSchema>;

/** `refused`: a field is invalid, or restricts access but is not supported yet. The route answers 503. */
export type PathSpec = PathFields & { readonly index: number; readonly refused: boolean };
/** `index`: position in the object. Rules and paths without a usable condition are missing here. */
export type RuleSpec = Omit<RuleFields, 'paths'> & { readonly index: number; readonly paths: readonly PathSpec[] };
/** `refused`: the server serves no path; all of its paths are refused as well. */
export type HttpServerSpec = Omit<HttpServerFields, 'rules'> & {
  readonly refused: boolean;
  /** Valid certificates, the default one first. */
  readonly certificates: readonly UsableCertificate[];
  readonly unusableCertificates: readonly string[];
  /** CA and revocation list for client certificates as PEM; `` if missing or unreadable. */
  readonly clientCa: string;
  readonly clientCrl: string;
  readonly rules: readonly RuleSpec[];
};

export const httpServerKind = {
  kind: 'HTTPServer',
  group: 'easegress.megaease.com',
  version: 'v1alpha1',
  plural: 'httpservers',
  singular: 'httpserver',
  shortNames: ['eghs'],
  body: 'spec',
  status: 'conditions',
  description: 'A port, and the rules that route its requests to pipelines.',
  schema: httpServerSchema,
  columns: [
    { name: 'Listener', type: 'integer', jsonPath: '.spec.port' },
    { name: 'Hosts', type: 'string', jsonPath: '.spec.rules[*].host' },
  ],
} as const satisfies ResourceKind;
