// Annotations of other controllers, which have no effect here. Some of them restrict access: by address, rate, password
// or client certificate. An Ingress with such an annotation answers 503 until a user confirms that it can be ignored.
// operator/dialects/foreign applies the same table to routes, Gateways and Services.

import { type Controller, controllers } from './foreign-controllers.ts';

type Annotations = Readonly<Record<string, string>>;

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
  [/snippet|-match-|\/(actions|conditions|headers)\./, 'unknown'],
  [/auth-tls|client.(ca|crt)|mutual-auth|\/ca-secret$/, 'certificate'],
  [/(white|allow|deny|black|block)-?list|inbound-cidrs|security-group|private-ip|[/-]scheme$/, 'addresses'],
  [/limit/, 'rate'],
  [/waf|web-acl|modsecurity|owasp|app-protect|security-policy/, 'firewall'],
  [/^ingress\.pomerium|^alb\..*\/auth-|oauth/, 'oidc'],
  [/auth-(url|signin)|global-auth/, 'external'],
  [/auth|jwt|access-control/, 'login'],
  [/methods?$/, 'rules'],
];

export function purposeOf(annotation: string): Purpose {
  return purposes.find(([pattern]) => pattern.test(annotation))?.[1] ?? 'unknown';
}

/** Whether the annotation may protect an object of this kind, and foreignAnnotations() does not already report it. */
export function mayProtect(kind: string, name: string, annotations: Annotations): boolean {
  const strength = strengthOf(name, annotations);
  if (kind === 'Ingress') return strength === 'protects';
  const found = controllerOf(name);
  return strength !== null && (kind !== 'Service' || found?.controller.onServices?.test(found.rest) === true);
}

/** Whether the annotation restricts access under its controller, regardless of the kind of object that has it. */
export function isProtection(name: string, annotations: Annotations): boolean {
  return strengthOf(name, annotations) !== null;
}

export function alwaysCloses(name: string, annotations: Annotations): boolean {
  return strengthOf(name, annotations) === 'alwaysCloses';
}

export interface ForeignAnnotations {
  readonly controllers: readonly string[];
  /**
   * The names of the annotations, except those that mayProtect() covers, because each of those gets a finding of its
   * own.
   */
  readonly names: readonly string[];
  /** The names of the annotations that always close their Ingress. */
  readonly protecting: readonly string[];
}

/** `all` may hold further annotations of the object, which can switch a protection off. */
export function foreignAnnotations(annotations: Annotations, all = annotations): ForeignAnnotations {
  const names = Object.keys(annotations)
    .filter(isForeign)
    .filter((name) => strengthOf(name, all) !== 'protects')
    .toSorted();
  return {
    controllers: [...new Set(names.flatMap((name) => controllerOf(name)?.controller.title ?? []))].toSorted(),
    names,
    protecting: names.filter((name) => strengthOf(name, all) === 'alwaysCloses'),
  };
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

/** Whether the annotation gets a warning on an Ingress. */
export function isForeign(name: string): boolean {
  const found = controllerOf(name);
  return found !== null && found.controller.isQuiet !== true;
}

/** Whether the annotation is a protection, or may switch one off. */
export function bearsOnProtection(name: string): boolean {
  const { controller, rest = '' } = controllerOf(name) ?? {};
  return [controller?.alwaysCloses, controller?.protects, /^allow_public_/].some((names) => names?.test(rest));
}

function controllerOf(name: string): { readonly controller: Controller; readonly rest: string } | null {
  for (const controller of controllers) {
    const prefix = controller.prefixes.find((each) => name.startsWith(each));
    if (prefix !== undefined) return { controller, rest: name.slice(prefix.length) };
  }
  return null;
}

/**
 * Returns which pattern of its controller the annotation matches. Returns null if the annotation protects nothing, or
 * is switched off.
 */
function strengthOf(name: string, annotations: Annotations): 'alwaysCloses' | 'protects' | null {
  const found = controllerOf(name);
  if (found === null) return null;
  const { controller, rest } = found;
  const strength = (['alwaysCloses', 'protects'] as const).find((list) => controller[list]?.test(rest));
  if (strength === undefined) return null;
  const valueOf = (other: string): string =>
    (annotations[name.slice(0, -rest.length) + other] ?? '').trim().toLowerCase();
  const value = valueOf(rest);
  if (/^(|false|off|none)$/.test(value) || controller.isOff?.(rest, value, valueOf) === true) return null;
  // An allow list with all addresses, as on the challenge Ingresses of cert-manager, protects nothing. In HAProxy,
  // however, such a list may have exceptions that begin with `!`.
  const allowsAll =
    /^((ip_)?(white|allow)-?list|inbound-cidrs)/.test(rest) && value.split(/[\s,]+/).includes('0.0.0.0/0');
  return allowsAll ? (value.includes('!') ? 'protects' : null) : strength;
}
