// Annotations of other controllers, which have no effect here. Some of them restrict access: by address, rate, password
// or client certificate. An Ingress with such an annotation answers 503 until a user confirms that it can be ignored.
// operator/dialects/foreign applies the same table to routes, Gateways and Services.

interface Controller {
  readonly title: string;
  readonly prefixes: readonly string[];
  /** Matches the name without the prefix. */
  readonly protects: RegExp;
  /** The controller also reads them from the Services behind its routes. */
  readonly onServices?: true;
}

const nginxLike =
  /^(auth-.*|enable-global-auth|satisfy|(white|allow|deny|black|block)list-source-range|limit-.*|global-rate-limit.*|enable-modsecurity|enable-owasp-core-rules|modsecurity-.*|(configuration|server|stream|auth)-snippet|waf.*)$/;

const controllers: readonly Controller[] = [
  { title: 'ingress-nginx', prefixes: ['nginx.ingress.kubernetes.io/'], protects: nginxLike },
  { title: 'Higress', prefixes: ['higress.io/', 'mse.ingress.kubernetes.io/'], protects: nginxLike },
  {
    title: 'the NGINX controller',
    prefixes: ['nginx.org/', 'nginx.com/', 'appprotect.f5.com/', 'appprotectdos.f5.com/'],
    protects: /^(basic-auth-.*|jwt-.*|policies|limit-req-.*|(server|location)-snippets|app-protect.*)$/,
  },
  {
    title: 'an HAProxy controller',
    onServices: true,
    prefixes: ['haproxy.org/', 'haproxy-ingress.github.io/', 'ingress.kubernetes.io/'],
    protects:
      /^(auth-.*|oauth.*|(white|allow|deny|black)-?list.*|rate-limit-.*|limit-.*|client-ca|client-crt-optional|waf.*|(config|backend-config|frontend-config)-.*|.*-snippet)$/,
  },
  {
    title: 'Traefik',
    prefixes: ['traefik.ingress.kubernetes.io/'],
    protects: /^(router\.middlewares|router\.tls\.options|auth-.*|whitelist-source-range|rate-limit)$/,
  },
  { title: 'Kong', onServices: true, prefixes: ['konghq.com/'], protects: /^(plugins?|methods|snis)$/ },
  { title: 'Contour', prefixes: ['projectcontour.io/'], protects: /^(auth-.*|.*rate-limit.*)$/ },
  {
    title: 'the AWS load balancer controller',
    onServices: true,
    prefixes: ['alb.ingress.kubernetes.io/'],
    protects:
      /^(auth-.*|inbound-cidrs|security-groups?.*|waf.*|web-acl-id|mutual-authentication|shield-.*|scheme|conditions\..*|actions\..*)$/,
  },
  {
    title: 'the Azure application gateway',
    prefixes: ['appgw.ingress.kubernetes.io/'],
    protects: /^(waf-.*|use-private-ip|appgw-ssl-profile)$/,
  },
  {
    title: 'APISIX',
    prefixes: ['k8s.apisix.apache.org/'],
    protects: /^(auth-.*|(allow|block)list-source-range|enable-csrf|plugin-config-name|http-(allow|block)-methods)$/,
  },
  {
    title: "OpenShift's router",
    prefixes: ['haproxy.router.openshift.io/'],
    protects: /^(ip_(white|allow)list|rate-limit-connections.*)$/,
  },
  // Skipper filters can do anything, like a snippet.
  { title: 'Skipper', prefixes: ['zalando.org/'], protects: /^(skipper-(filter|predicate|routes)|ratelimit)$/ },
  { title: 'GKE', prefixes: ['networking.gke.io/', 'ingress.gcp.kubernetes.io/'], protects: /^(security-policy)$/ },
  { title: 'Emissary', prefixes: ['getambassador.io/'], protects: /^$/ },
  { title: 'Citrix', prefixes: ['ingress.citrix.com/'], protects: /^(.*auth.*|.*acl.*|.*policies.*|.*rate.*|waf.*)$/ },
];

/**
 * Controllers whose annotations do not always close an Ingress. Like a route of the Gateway API, the Ingress keeps
 * serving if it has one of our logins, or if the annotation may be harmless.
 */
const accessProxies: readonly Controller[] = [
  {
    title: 'Pomerium',
    prefixes: ['ingress.pomerium.io/'],
    protects: /^(policy|allowed_.*|allow_any_authenticated_user|tls_downstream_client_ca.*)$/,
  },
  { title: 'ngrok', prefixes: ['k8s.ngrok.com/'], protects: /^(modules|traffic-policy)$/ },
  { title: 'Traefik Hub', prefixes: ['hub.traefik.io/'], protects: /^access-control-policy$/ },
  {
    title: 'GKE',
    prefixes: ['cloud.google.com/', 'beta.cloud.google.com/'],
    protects: /^backend-config$/,
    onServices: true,
  },
];

/** The purposes of foreign protections, each with our equivalent. A plug-in or snippet has the purpose `unknown`. */
export const replacements = {
  login: 'a `Validator`',
  oidc: 'an `OIDCAdaptor`',
  external: 'a `ForwardAuth`',
  rules: 'an `OPAFilter`, or a `Validator` with `claims`',
  addresses: 'a `Rewriter` with `within`',
  rate: 'a `RateLimiter`',
  certificate: 'a listener that verifies client certificates',
  firewall: 'a `WAF`',
  unknown: 'a filter such as `Validator` or `RateLimiter`',
} as const;

export type Purpose = keyof typeof replacements;

/** Derives the purpose of a protecting annotation from its name. The first match decides. */
const purposes: readonly (readonly [RegExp, Purpose])[] = [
  [/snippet|\/(actions|conditions)\./, 'unknown'],
  [/auth-tls|client.(ca|crt)|mutual-auth/, 'certificate'],
  [/(white|allow|deny|black|block)-?list|inbound-cidrs|security-group|private-ip/, 'addresses'],
  [/limit/, 'rate'],
  [/waf|web-acl|modsecurity|owasp|app-protect|security-policy/, 'firewall'],
  [/^ingress\.pomerium|^alb\..*\/auth-|oauth/, 'oidc'],
  [/auth-(url|signin)|global-auth/, 'external'],
  [/auth|jwt|access-control/, 'login'],
  [/methods$/, 'rules'],
];

export function purposeOf(annotation: string): Purpose {
  return purposes.find(([pattern]) => pattern.test(annotation))?.[1] ?? 'unknown';
}

/** Whether the annotation may protect an object of this kind, and foreignAnnotations() does not already report it. */
export function mayProtect(kind: string, name: string, value: string): boolean {
  const found = controllerOf(name, accessProxies) ?? (kind === 'Ingress' ? null : controllerOf(name));
  if (found === null || (kind === 'Service' && found.controller.onServices !== true)) return false;
  const isDisabled = /^(|false|none|internet-facing)$/i.test(value.trim()) || isOff(found.rest, value);
  return found.controller.protects.test(found.rest) && !isDisabled;
}

export interface ForeignAnnotations {
  readonly controllers: readonly string[];
  readonly names: readonly string[];
  readonly protecting: readonly string[];
}

export function foreignAnnotations(annotations: Readonly<Record<string, string>>): ForeignAnnotations {
  const titles = new Set<string>();
  const names: string[] = [];
  const protecting: string[] = [];
  for (const name of Object.keys(annotations).toSorted()) {
    const found = controllerOf(name);
    if (found === null) continue;
    titles.add(found.controller.title);
    names.push(name);
    if (found.controller.protects.test(found.rest) && !isOff(found.rest, annotations[name] ?? ''))
      protecting.push(name);
  }
  return { controllers: [...titles].toSorted(), names, protecting };
}

/**
 * The annotation that makes an Ingress a canary, or null. A canary gets a share of the requests for its stable Ingress and
 * must not claim hosts itself: it would get all requests as soon as it is the older one.
 */
export function canaryAnnotation(annotations: Readonly<Record<string, string>>): string | null {
  for (const name of canaries) if (truths.has(annotations[name] ?? '')) return name;
  return null;
}

/** The canary annotations of ingress-nginx, Higress (both prefixes) and Alibaba's ALB controller. */
const canaries = [
  'nginx.ingress.kubernetes.io/canary',
  'higress.io/canary',
  'mse.ingress.kubernetes.io/canary',
  'alb.ingress.kubernetes.io/canary',
];

/** Values that ingress-nginx accepts as true (strconv.ParseBool). */
const truths: ReadonlySet<string> = new Set(['1', 't', 'T', 'true', 'True', 'TRUE']);

export function isForeign(name: string): boolean {
  return controllerOf(name) !== null;
}

function controllerOf(
  name: string,
  among = controllers,
): { readonly controller: Controller; readonly rest: string } | null {
  for (const controller of among) {
    const prefix = controller.prefixes.find((each) => name.startsWith(each));
    if (prefix !== undefined) return { controller, rest: name.slice(prefix.length) };
  }
  return null;
}

/** The restriction is disabled or allows all clients. cert-manager sets the latter on its challenge Ingresses. */
function isOff(name: string, value: string): boolean {
  if (/^enable-|^auth-tls-verify-client$|^waf$/.test(name)) return value === 'false' || value === 'off';
  if (!/^(white|allow)-?list/.test(name)) return false;
  return value.split(',').some((each) => each.trim() === '0.0.0.0/0');
}
