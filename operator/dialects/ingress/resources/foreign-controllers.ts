// Lists the annotations by which other ingress controllers restrict access. The names are those that each controller's
// source code reads. foreign-annotations.ts applies this table. Patterns match the name of an annotation without its
// prefix.

export interface Controller {
  readonly title: string;
  readonly prefixes: readonly string[];
  /** Annotations that close their own Ingress, even with `--foreign-protections warn` or a login of ours. */
  readonly alwaysCloses?: RegExp;
  /** Annotations that are judged by their purpose, like the foreign policies of a route. */
  readonly protects?: RegExp;
  /** The protections that the controller also reads from the Services behind its routes. */
  readonly onServices?: RegExp;
  /** Whether a protection is switched off by its value or by another annotation. `other` looks up that annotation. */
  readonly isOff?: (name: string, value: string, other: (name: string) => string) => boolean;
  /** The controller's other annotations get no warning, because other programs read them too. */
  readonly isQuiet?: true;
}

const nginxLike =
  /^(auth-.*|enable-global-auth|satisfy|(white|allow|deny|black|block)list-source-range|limit-.*|global-rate-limit.*|enable-modsecurity|enable-owasp-core-rules|modsecurity-.*|(configuration|server|stream|auth)-snippet|waf.*)$/;

const haproxyLike =
  /^(auth-.*|oauth.*|(white|allow|deny|black)-?list.*|rate-limit-.*|limit-.*|client-ca|client-crt-optional|waf.*|(config|backend-config|frontend-config)-.*|.*-snippet)$/;

const haproxy = {
  title: 'an HAProxy controller',
  protects: new RegExp(`${haproxyLike.source}|^(route-acl|cr-backend|http-header-match.*)$`),
  onServices: /./,
  isOff: (name, _, other) =>
    (name.startsWith('waf') && other('waf-mode') === 'detect') ||
    (name.startsWith('auth-tls-') && other('auth-tls-verify-client') === 'off'),
} satisfies Partial<Controller>;

export const controllers: readonly Controller[] = [
  { title: 'ingress-nginx', prefixes: ['nginx.ingress.kubernetes.io/'], alwaysCloses: nginxLike },
  {
    title: 'Higress',
    prefixes: ['higress.io/', 'mse.ingress.kubernetes.io/'],
    alwaysCloses: nginxLike,
    protects: /^(route-limit-rp[sm]|match-method|(exact|prefix|regex)-match-.*)$/,
  },
  {
    title: 'the NGINX controller',
    prefixes: ['nginx.org/', 'nginx.com/', 'appprotect.f5.com/', 'appprotectdos.f5.com/'],
    alwaysCloses: /^(basic-auth-.*|jwt-.*|policies|limit-req-.*|(server|location)-snippets|app-protect.*)$/,
    isOff: (name, _, other) =>
      (name.startsWith('limit-req-') && other('limit-req-dry-run') === 'true') ||
      (name.startsWith('app-protect-') && other('app-protect-enable') === 'false'),
  },
  {
    ...haproxy,
    prefixes: ['haproxy.org/', 'haproxy-ingress.github.io/', 'ingress.kubernetes.io/'],
    alwaysCloses: haproxyLike,
  },
  { ...haproxy, prefixes: ['haproxy.com/'] },
  {
    title: 'Traefik',
    prefixes: ['traefik.ingress.kubernetes.io/'],
    alwaysCloses: /^(router\.middlewares|router\.tls\.options|auth-.*|whitelist-source-range|rate-limit)$/,
    protects: /^(service\.middlewares|router\.entrypoints)$/,
    onServices: /^service\./,
    // An entry point with an unusual name may be a port that only internal clients reach.
    isOff: (name, value) =>
      name === 'router.entrypoints' && value.split(',').every((one) => /^(web(-?secure)?|https?)$/.test(one.trim())),
  },
  {
    title: 'Kong',
    prefixes: ['konghq.com/'],
    alwaysCloses: /^(plugins?|methods|snis)$/,
    protects: /^headers\./,
    onServices: /^plugin/,
  },
  // Contour only protects through its own kind HTTPProxy.
  { title: 'Contour', prefixes: ['projectcontour.io/'] },
  {
    title: 'the AWS load balancer controller',
    prefixes: ['alb.ingress.kubernetes.io/'],
    alwaysCloses:
      /^(auth-.*|inbound-cidrs|security-groups?.*|waf.*|web-acl-id|mutual-authentication|scheme|conditions\..*|actions\..*)$/,
    protects: /^(jwt-validation|frontend-nlb-security-groups|shield-.*)$/,
    onServices: /^auth-/,
    isOff: (name, value, other) =>
      (name === 'scheme' && value === 'internet-facing') ||
      (name.startsWith('auth-') && other('auth-type') === 'none') ||
      (name === 'mutual-authentication' && /"(off|passthrough)"/.test(value) && !value.includes('"verify"')) ||
      (name.startsWith('actions.') && isHarmlessAction(value)),
  },
  {
    title: 'the Azure application gateway',
    prefixes: ['appgw.ingress.kubernetes.io/'],
    alwaysCloses: /^(waf-.*|use-private-ip|appgw-ssl-profile)$/,
  },
  {
    title: 'APISIX',
    prefixes: ['k8s.apisix.apache.org/'],
    alwaysCloses:
      /^(auth-.*|(allow|block)list-source-range|enable-csrf|plugin-config-name|http-(allow|block)-methods)$/,
  },
  {
    title: "OpenShift's router",
    prefixes: ['haproxy.router.openshift.io/'],
    alwaysCloses: /^(ip_(white|allow)list|rate-limit-connections.*)$/,
    isOff: (name, _, other) => name.startsWith('rate-limit-') && other('rate-limit-connections') === 'false',
  },
  {
    title: 'Skipper',
    prefixes: ['zalando.org/'],
    // Skipper's filters can do anything, like a snippet.
    alwaysCloses: /^(skipper-(filter|predicate|routes)|ratelimit)$/,
    protects: /^aws-(waf-web-acl-id|load-balancer-(scheme|security-group))$/,
    isOff: (_, value) => value === 'internet-facing',
  },
  { title: 'GKE', prefixes: ['networking.gke.io/', 'ingress.gcp.kubernetes.io/'] },
  {
    title: 'GKE',
    prefixes: ['cloud.google.com/', 'beta.cloud.google.com/'],
    protects: /^backend-config$/,
    onServices: /./,
    isQuiet: true,
  },
  { title: 'Emissary', prefixes: ['getambassador.io/'] },
  {
    title: 'Citrix',
    prefixes: ['ingress.citrix.com/'],
    alwaysCloses: /^(.*auth.*|.*acl.*|.*policies.*|.*rate.*|waf.*)$/,
    protects: /^(ca-secret|bot_crd|rewrite-responder.*)$/,
  },
  {
    title: 'Pomerium',
    prefixes: ['ingress.pomerium.io/'],
    protects: /^(policy|allowed_.*|allow_any_authenticated_user|tls_downstream_client_ca.*)$/,
    isOff: (name, _, other) => name.startsWith('allow') && other('allow_public_unauthenticated_access') === 'true',
    isQuiet: true,
  },
  {
    title: 'ngrok',
    prefixes: ['ngrok.com/', 'k8s.ngrok.com/'],
    protects: /^(modules|traffic-policy|bindings)$/,
    isOff: (name, value) => name === 'bindings' && value === 'public',
    isQuiet: true,
  },
  { title: 'Traefik Hub', prefixes: ['hub.traefik.io/'], protects: /^access-control-policy$/, isQuiet: true },
];

/**
 * Whether an action of the AWS load balancer forwards, or only redirects to HTTPS. Other actions may keep clients from
 * a path.
 */
function isHarmlessAction(json: string): boolean {
  if (/"type"\s*:\s*"forward"/.test(json)) return true;
  return (
    /"type"\s*:\s*"redirect"/.test(json) && json.includes('"https"') && !/"(host|path)"\s*:\s*"(?!\/?#)/.test(json)
  );
}
