// Verdicts on the options of the controller's ConfigMap that do not become a chart value.

import { catalogue } from '#operator/dialects/ingress/nginx/annotations/catalogue.ts';
import { configOptions } from '#operator/dialects/ingress/nginx/annotations/config.ts';
import { differs, meaningless, unsupported, works } from '#operator/dialects/ingress/nginx/annotations/feature.ts';
import type { KeyFacts } from '#operator/dialects/ingress/nginx/annotations/keys.ts';
import { parseFlag } from '#operator/dialects/ingress/nginx/annotations/values.ts';
import { nearest } from '#proxy/common/primitives/text/nearest.ts';

const protects = { protects: true } as const;

/** The first match counts. With `sameIf`, that value asks for what the gateway does anyway. */
const table: readonly (readonly [names: RegExp, facts: KeyFacts, sameIf?: boolean | string])[] = [
  [
    /^(main|http)-snippet$/,
    unsupported('it may restrict access; move its directives to `server-snippet` in `nginxClass.config`', protects),
  ],
  [
    /^stream-snippet$/,
    unsupported(
      'its ports are not served, and it may restrict TCP and UDP services; replace it with TCPRoutes or UDPRoutes',
      protects,
    ),
  ],
  [/^global-(auth|rate-limit)-/, unsupported('set the corresponding annotations on the Ingresses', protects)],
  [
    /^forwarded-for-header$/,
    unsupported('address lists and limits use X-Forwarded-For; make sure that your load balancer sets it', protects),
    'x-forwarded-for',
  ],
  [
    /^limit-conn-zone-variable$/,
    unsupported('limits count by client address; for other keys use a RateLimiter', protects),
    '$binary_remote_addr',
  ],
  [
    /^(bind-address(-ipv[46])?|disable-ipv6)$/,
    unsupported('proxies listen on all addresses; set `address` in `proxy.ports`', protects),
    false,
  ],
  [/^ssl-reject-handshake$/, differs('unknown hosts get the default certificate and 404'), false],
  [
    /^allow-cross-namespace-resources$/,
    differs('Secrets and ConfigMaps of other namespaces need a ReferenceGrant'),
    false,
  ],
  [
    /^(annotations-risk-level|annotation-value-word-blocklist|strict-validate-path-type|global-allowed-response-headers)$/,
    differs('it is not enforced; annotations and paths are parsed, and only affect their own Ingress'),
  ],
  [
    /^(proxy-stream-.*|stream-.*|log-format-stream|disable-stream-access-log)$/,
    differs('TCP and UDP services use the access log of HTTP, and close after 10 minutes and 1 minute without traffic'),
  ],
  [
    /^(enable-open(telemetry|tracing)$|(opentelemetry|opentracing|otel|otlp|jaeger|zipkin|datadog)-)/,
    unsupported('set the collector and its options in `proxy.tracing`; see `easegress docs tracing`'),
    false,
  ],
  [/geoip/, unsupported('there are no GeoIP variables; let a CDN or the backend look up addresses'), false],
  [/syslog|-log-path$|^access-log-params$/, differs('logs go to the output of the container'), false],
  [
    /^log-format-/,
    differs('the access log has other variables; use `proxy.accessLogTemplate` or `proxy.accessLogFields`'),
  ],
  [/^enable-access-log-for-default-backend$/, differs('requests for unknown hosts are logged'), true],
  [/^enable-auth-access-log$/, differs('requests to authentication servers have no lines of their own'), false],
  [/^use-http2$/, differs('ports with TLS always offer HTTP/2'), true],
  [/^server-tokens$/, differs('the gateway does not reveal its version'), false],
  [/^generate-request-id$/, differs('requests always get an ID'), true],
  [/^forwarded-(host|for-proxy-protocol)-header$/, unsupported('only the standard forwarding headers are used')],
  [/^(enable-ocsp|ssl-early-data)$/, unsupported('clients connect without this TLS extension'), false],
  [/^ssl-session-/, differs('sessions resume with tickets, whose keys the operator rotates')],
  [/^ssl-dh-param$/, meaningless('key exchange uses elliptic curves')],
  [
    /^no-tls-redirect-locations$/,
    unsupported('give these paths an Ingress with `ssl-redirect: "false"`'),
    '/.well-known/acme-challenge',
  ],
  [/^proxy-ssl-location-only$/, differs('`proxy-ssl-*` always applies to its own Ingress only'), true],
  [/^default-type$/, unsupported('set the content type where the response is generated'), 'text/html'],
  [/^gzip-disable$/, unsupported('all clients that accept gzip get it')],
  [/^nginx-status-/, meaningless('there is no status page; `networkPolicy.adminFrom` restricts access to metrics')],
  [
    /^(http2-max-|large-client-header-|upstream-keepalive-|keep-alive-requests$|proxy-protocol-header-timeout$)/,
    differs('the gateway has its own limits; see `easegress docs limits`'),
  ],
  [
    /worker-|-hash-(max|bucket)-size$|buffer-size|^(enable-(multi-accept|aio-write|serial-reloads)|reuse-port|lua-shared-dicts|debug-connections|disable-ipv6-dns)$/,
    meaningless('it tunes internals of nginx'),
  ],
];

export function otherOption(name: string, value: string): KeyFacts {
  const [, facts, sameIf] = table.find(([names]) => names.test(name)) ?? [];
  if (facts !== undefined)
    return sameIf === (parseFlag(value) ?? value.toLowerCase()) ? works('needs no value') : facts;
  const annotation = catalogue.keys.get(name);
  if (annotation?.support === 'meaningless' || annotation?.support === 'unsupported') return annotation;
  if (annotation !== undefined) return { ...annotation, ...unsupported('set it as an annotation on the Ingresses') };
  const near = nearest(name, configOptions);
  const note = `the last version of ingress-nginx has no such option${near === null ? '' : `; the nearest is \`${near}\``}`;
  return unsupported(note, /auth|block|source-range|limit|security|plugins/.test(near ?? name) ? protects : {});
}
