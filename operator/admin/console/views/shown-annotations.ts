// The annotations whose values the console and `easegress explain` show. Any other value may hold a secret: a snippet can
// set a header, a URL can have a key in its query, and kubectl copies the whole object into an annotation. Debug pages and
// reports show no values.

import { redactedText } from '#proxy/common/primitives/schema/redact.ts';

/** By prefix, the names of annotations that hold only switches, numbers, addresses, paths and names. */
const namesByPrefix: Readonly<Record<string, string>> = {
  'nginx.ingress.kubernetes.io': `
    affinity affinity-canary-behavior affinity-mode allowlist-source-range app-root auth-always-set-cookie
    auth-cache-duration auth-keepalive auth-keepalive-requests auth-keepalive-share-vars auth-keepalive-timeout
    auth-method auth-proxy-set-headers auth-realm auth-response-headers auth-secret auth-secret-type
    auth-signin-redirect-param auth-tls-match-cn auth-tls-pass-certificate-to-upstream auth-tls-secret
    auth-tls-verify-client auth-tls-verify-depth auth-type backend-protocol canary canary-by-cookie canary-by-header
    canary-weight canary-weight-total client-body-buffer-size connection-proxy-header cors-allow-credentials
    cors-allow-headers cors-allow-methods cors-allow-origin cors-expose-headers cors-max-age custom-headers
    custom-http-errors default-backend denylist-source-range disable-proxy-intercept-errors enable-access-log enable-cors
    enable-global-auth enable-modsecurity enable-opentelemetry enable-owasp-core-rules enable-rewrite-log fastcgi-index
    fastcgi-params-configmap force-ssl-redirect from-to-www-redirect http2-push-preload limit-allowlist
    limit-burst-multiplier limit-connections limit-rate limit-rate-after limit-rpm limit-rps limit-whitelist load-balance
    mirror-host mirror-request-body opentelemetry-operation-name opentelemetry-trust-incoming-span
    permanent-redirect-code preserve-trailing-slash proxy-body-size proxy-buffer-size proxy-buffering
    proxy-buffers-number proxy-busy-buffers-size proxy-connect-timeout proxy-cookie-domain proxy-cookie-path
    proxy-http-version proxy-max-temp-file-size proxy-next-upstream proxy-next-upstream-timeout
    proxy-next-upstream-tries proxy-read-timeout proxy-request-buffering proxy-send-timeout proxy-ssl-ciphers
    proxy-ssl-name proxy-ssl-protocols proxy-ssl-secret proxy-ssl-server-name proxy-ssl-verify proxy-ssl-verify-depth
    relative-redirects rewrite-target satisfy server-alias service-upstream session-cookie-change-on-failure
    session-cookie-conditional-samesite-none session-cookie-domain session-cookie-expires session-cookie-max-age
    session-cookie-name session-cookie-path session-cookie-samesite session-cookie-secure ssl-ciphers ssl-passthrough
    ssl-prefer-server-ciphers ssl-redirect temporal-redirect-code upstream-hash-by upstream-hash-by-subset
    upstream-hash-by-subset-size upstream-vhost use-port-in-redirects use-regex whitelist-source-range x-forwarded-prefix`,
  'easegress.ingress.kubernetes.io': `
    access-log access-log-fields access-log-keep-slower-than access-log-keep-statuses access-log-sample-rate filters
    ignore ignore-foreign mesh proxy-header-hash-key proxy-load-balance proxy-server-max-size proxy-timeout
    rewrite-target ssl-redirect websocket websocket-client-max-msg-size websocket-insecure-skip-verify
    websocket-origin-patterns websocket-server-max-msg-size`,
  'easegress.megaease.com': `
    allow-ips auto-cert block-ips converted-from fleet idle-timeout last-revision match-order max-connections mesh-class
    mesh-client-address mesh-skip-incoming-ports mesh-skip-outgoing-networks mesh-skip-outgoing-ports placement
    proxy-protocol required-filters`,
  'cert-manager.io': 'cluster-issuer issuer issuer-group issuer-kind',
  'ingressclass.kubernetes.io': 'is-default-class',
  'kubernetes.io': 'ingress.allow-http ingress.class tls-acme',
  'networking.knative.dev': 'ingress.class',
  'service.kubernetes.io': 'topology-aware-hints topology-mode',
};

const shownNames: ReadonlySet<string> = new Set(
  Object.entries(namesByPrefix).flatMap(([prefix, names]) =>
    (names.match(/\S+/g) ?? []).map((name) => `${prefix}/${name}`),
  ),
);

/** Matches values that may contain a secret: a query, a user name, or a URL with a path. A plain origin does not match. */
const mayHoldKey = /[?@]|:\/\/[^\s,/]*\/[^\s,]/;

export function shownAnnotations(annotations: Readonly<Record<string, string>>): Record<string, string> {
  return Object.fromEntries(
    Object.entries(annotations).map(([name, value]) => [
      name,
      shownNames.has(name) && !mayHoldKey.test(value) ? value : redactedText,
    ]),
  );
}
