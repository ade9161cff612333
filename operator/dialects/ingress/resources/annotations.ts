// Annotations of this controller, with the names that Easegress uses. An invalid value makes the Ingress answer 503, like an
// invalid field. So does an unknown name that was meant to restrict access. Other unknown names, and invalid settings of the
// access log, cause a warning.

import type { AccessLogContent } from '#proxy/common/contract/units/access-log.ts';
import { balancingPolicies } from '#proxy/filters/schemas.ts';
import { parseDuration } from '#proxy/common/primitives/schema/duration.ts';
import { nearest } from '#proxy/common/primitives/text/nearest.ts';
import { isOn } from '#proxy/common/primitives/schema/dependency.ts';
import { firstOf, literalUrl, plainName, withoutQuery } from '#proxy/common/primitives/schema/syntax.ts';
import { autoCertAnnotation } from '#operator/resources/auto-cert.ts';
import { catalogue, nginxPrefix } from '../nginx/annotations/catalogue.ts';
import type { Translation } from '../nginx/annotations/translate.ts';
import { accessLogAnnotations } from '#operator/resources/http-server/access-log.ts';
import { type Finding, isError, closing } from '#operator/resources/validation/finding.ts';
import { canaryAnnotation, foreignAnnotations, isForeign, purposeOf, replacements } from './foreign-annotations.ts';
import { counterpartsOf, withoutGroups } from './foreign-counterparts.ts';
import { resemblesFilters } from './filters-annotation.ts';
import { isOff, misplacedRestriction, restrictionOfNginx, splitAnnotation } from './misspelt-annotations.ts';
import { syntaxComplaint } from '#operator/resources/validation/field-warnings.ts';

export const ingressPrefix = 'easegress.ingress.kubernetes.io/';
export const legacyClassAnnotation = 'kubernetes.io/ingress.class';
/** GKE and Contour serve no plain HTTP if this annotation is `false`. */
const allowHttp = 'kubernetes.io/ingress.allow-http';

export interface IngressSettings {
  /** `` means that paths are not changed. */
  readonly rewriteTarget: string;
  readonly loadBalance?: (typeof balancingPolicies)[number];
  readonly headerHashKey?: string;
  /** Maximum response body size in bytes; a negative value disables the limit. */
  readonly serverMaxBodySize: number;
  /** As written in the annotation; `` for the default. */
  readonly timeout: string;
  readonly sslRedirect: boolean;
  readonly mesh?: boolean;
  readonly accessLog?: AccessLogContent;
}

/** Annotations that make cert-manager create the Secrets of `tls`. */
const issuers: ReadonlySet<string> = new Set([
  'cert-manager.io/issuer',
  'cert-manager.io/cluster-issuer',
  'certmanager.k8s.io/issuer',
  'certmanager.k8s.io/cluster-issuer',
  'kubernetes.io/tls-acme',
]);

export function isIssued(annotations: Readonly<Record<string, string>>): boolean {
  return Object.entries(annotations).some(([name, value]) => issuers.has(name) && value !== '' && value !== 'false');
}

/** Annotations that matter here. Others may change every minute, which must not count as a change of the object. */
export function readableAnnotations(annotations: Readonly<Record<string, string>>): Record<string, string> {
  return Object.fromEntries(
    Object.entries(annotations).filter(
      ([name, value]) =>
        name === legacyClassAnnotation ||
        name === allowHttp ||
        name === autoCertAnnotation ||
        name.startsWith(ingressPrefix) ||
        resemblesFilters(name) ||
        isForeign(name) ||
        misplacedRestriction('Ingress', name, value) !== null ||
        meantAnnotation(name) !== null ||
        issuers.has(name),
    ),
  );
}

const nothingIgnored: ReadonlySet<string> = new Set();

/** The full names that `ignore` lists. Those of ingress-nginx may be written without their prefix. */
export function ignoredAnnotations(annotations: Readonly<Record<string, string>>): ReadonlySet<string> {
  const names = annotations[`${ingressPrefix}ignore`]?.split(/[\s,]+/);
  return names === undefined
    ? nothingIgnored
    : new Set(names.map((name) => (name.includes('/') ? name : nginxPrefix + name)));
}

export interface AnnotationReading {
  readonly settings: IngressSettings;
  readonly closed: boolean;
  /** The Ingress is a canary, which claims no hosts itself. */
  readonly canary: boolean;
  readonly findings: readonly Finding[];
}

interface Complaint {
  readonly code: Finding['code'];
  readonly why: string;
}

type Verdict = { readonly settings: Partial<IngressSettings>; readonly but?: Complaint } | Complaint;

const inert: Verdict = { settings: {} };

export function readIngressAnnotations(
  annotations: Readonly<Record<string, string>>,
  nginx: Translation | null = null,
): AnnotationReading {
  let settings: IngressSettings = {
    rewriteTarget: '',
    serverMaxBodySize: -1,
    timeout: '',
    sslRedirect: true,
  };
  let closed = false;
  const findings: Finding[] = [];
  for (const name of Object.keys(annotations).toSorted()) {
    if (resemblesFilters(name)) continue;
    const short = name.startsWith(ingressPrefix) ? name.slice(ingressPrefix.length) : '';
    const verdict = Object.hasOwn(readers, short)
      ? (readers[short]?.(annotations[name] ?? '') ?? inert)
      : unknown(name, annotations, nginx);
    if ('settings' in verdict) settings = merged(settings, verdict.settings);
    const complaint = 'settings' in verdict ? verdict.but : verdict;
    if (complaint === undefined) continue;
    const finding: Finding = { code: complaint.code, path: at(name), message: complaint.why };
    closed ||= isError(finding);
    findings.push(finding);
  }
  if (settings.loadBalance === 'headerHash' && (settings.headerHashKey ?? '') === '') {
    settings = { ...settings, loadBalance: 'roundRobin' };
    const message = `is \`headerHash\` without a header, so \`roundRobin\` is used; set \`${ingressPrefix}proxy-header-hash-key\``;
    findings.push({ code: 'PoolSettingIgnored', path: at(`${ingressPrefix}proxy-load-balance`), message });
  }
  // Without the annotation for the policy, a BackendPolicy may select one that hashes.
  if (isOn(settings.headerHashKey) && ![undefined, 'headerHash', 'consistentHash'].includes(settings.loadBalance)) {
    const message = `has no effect without a policy that hashes it; set \`${ingressPrefix}proxy-load-balance: consistentHash\``;
    findings.push({ code: 'FieldWithoutEffect', path: at(`${ingressPrefix}proxy-header-hash-key`), message });
  }
  if (settings.mesh === true) findings.push(...idleInMesh(annotations));
  if (nginx !== null && nginx.route.canary !== null) return { settings, closed, canary: true, findings };
  const canary = canaryAnnotation(annotations);
  // Other annotations of a canary do not matter, because it is not served.
  const foreign = canary === null ? foreignFinding(annotations, nginx) : canaryFinding(canary);
  if (foreign !== null) findings.push(foreign);
  findings.push(...allowHttpFindings(annotations, nginx));
  return { settings, closed: closed || foreign?.code === 'ForeignProtection', canary: canary !== null, findings };
}

function idleInMesh(annotations: Readonly<Record<string, string>>): Finding[] {
  const message = 'has no effect, because the ServiceMesh says how its services are called; set it there';
  return Object.keys(annotations)
    .filter((name) => name.startsWith(`${ingressPrefix}proxy-`))
    .toSorted()
    .map((name) => ({ code: 'PoolSettingIgnored', path: at(name), message }));
}

/** Several annotations make up `accessLog`. */
function merged(settings: IngressSettings, more: Partial<IngressSettings>): IngressSettings {
  if (more.accessLog === undefined) return { ...settings, ...more };
  return { ...settings, accessLog: { ...settings.accessLog, ...more.accessLog } };
}

function allowHttpFindings(annotations: Readonly<Record<string, string>>, nginx: Translation | null): Finding[] {
  if (!/^(false|f|0)$/i.test(annotations[allowHttp] ?? '') || ignoredAnnotations(annotations).has(allowHttp)) return [];
  const path = at(allowHttp);
  if (nginx?.isNginxClass === true)
    return [{ code: 'AnnotationWithoutMeaning', path, message: 'has no effect, as in ingress-nginx' }];
  if (annotations[`${ingressPrefix}ignore-foreign`] === 'true') return [];
  const message = `has no effect, so plain HTTP is not refused; to redirect it to HTTPS, list all hosts in \`spec.tls\` and keep \`ssl-redirect\` on; then remove the annotation`;
  return [{ code: 'ForeignAnnotation', path, message }];
}

/** Also reported with `ignore-foreign`, which must not turn a canary into a normal Ingress. */
function canaryFinding(annotation: string): Finding {
  const message = `${annotation} makes this a canary Ingress, but is not applied: all requests go to the stable Ingress with the same hosts; to split them, use \`${nginxPrefix}canary\` without \`ignore-foreign\``;
  return { code: 'CanaryNotServed', path: at(annotation), message };
}

const rewriteSyntax = firstOf(literalUrl('write a fixed path, which replaces `path` and keeps the rest'), withoutQuery);

const readers: Readonly<Record<string, (value: string) => Verdict>> = {
  'rewrite-target': (value) => {
    if (!value.startsWith('/')) return wrong(value, 'a path that starts with `/`');
    const settings = { rewriteTarget: value };
    const meant = withoutGroups(value);
    if (meant === value) return { settings, ...syntaxComplaint(rewriteSyntax, value) };
    const why = `is ${JSON.stringify(value.slice(0, 80))}, but \`$\` has no special meaning here; use \`${meant.slice(0, 80)}\`, which replaces \`path\` and keeps the rest`;
    return { settings, but: { code: 'LiteralPattern', why } };
  },
  'ssl-redirect': (value) => truth(value, (sslRedirect) => ({ settings: { sslRedirect } })),
  mesh: (value) => truth(value, (mesh) => ({ settings: { mesh } })),
  ...accessLogAnnotations,
  ignore: () => inert,
  'ignore-foreign': (value) => truth(value, () => inert),
  'proxy-load-balance': (value) => {
    const loadBalance = balancingPolicies.find((policy) => policy === value);
    if (loadBalance !== undefined) return { settings: { loadBalance } };
    return value === 'forward' ? onlyForGrpc : wrong(value, `one of \`${balancingPolicies.join('`, `')}\``);
  },
  'proxy-header-hash-key': (value) => ({
    settings: { headerHashKey: value.trim().slice(0, 1024) },
    ...syntaxComplaint(plainName, value),
  }),
  'proxy-forward-key': () => onlyForGrpc,
  'proxy-server-max-size': (value) =>
    /^-?\d{1,15}$/.test(value) ? { settings: { serverMaxBodySize: Number(value) } } : wrong(value, 'a number of bytes'),
  'proxy-timeout': (value) =>
    parseDuration(value) === null ? wrong(value, 'a duration such as `30s`') : { settings: { timeout: value } },
  // No effect: WebSockets always work, and certificates of Services are never verified (dialects/ingress/compile/backends.ts).
  websocket: (value) => truth(value, () => inert),
  'websocket-insecure-skip-verify': (value) => truth(value, () => inert),
  'websocket-client-max-msg-size': () => later('is not supported yet; the size of messages is not limited'),
  'websocket-server-max-msg-size': () => later('is not supported yet; the size of messages is not limited'),
  'websocket-origin-patterns': () => ({
    code: 'ProtectionNotActive',
    why: 'restricts who may open a WebSocket, but is not supported yet; let the Service check `Origin`, then remove the annotation',
  }),
};

/** Without the prefix. annotations.yaml describes them for the reference. */
export const ownAnnotationKeys: readonly string[] = Object.keys(readers);

const onlyForGrpc: Verdict = {
  code: 'PoolSettingIgnored',
  why: 'has no effect, because an Ingress has no policy `forward`; use a Pipeline with a `GRPCProxy`',
};

function truth(value: string, then: (value: boolean) => Verdict): Verdict {
  return value === 'true' || value === 'false' ? then(value === 'true') : wrong(value, '`"true"` or `"false"`');
}

function wrong(value: string, expected: string): Verdict {
  return { code: 'InvalidAnnotation', why: `is ${JSON.stringify(value.slice(0, 80))}; expected ${expected}` };
}

function later(why: string): Verdict {
  return { code: 'NotYetActive', why };
}

/** Judges a name that is not one of ours. */
function unknown(name: string, annotations: Readonly<Record<string, string>>, nginx: Translation | null): Verdict {
  const ignored = ignoredAnnotations(annotations);
  if (name.startsWith(nginxPrefix) || ignored.has(name.includes('/') ? name : nginxPrefix + name)) return inert;
  const isOwn = name.startsWith(ingressPrefix);
  const meant = meantAnnotation(name);
  const remedy = lostRestriction(name, annotations, nginx);
  if (remedy !== null) {
    const why = `has no effect, but is meant to restrict access; ${remedy}, or remove it to leave the paths open`;
    return { code: 'InvalidAnnotation', why };
  }
  if (meant === null && !isOwn) return inert;
  const hint = meant === null ? 'remove it' : `did you mean \`${meant}\`?`;
  return { code: 'UnknownAnnotation', why: `does not exist and has no effect; ${hint}` };
}

/** What to write instead of an annotation that was meant to restrict access. Null if no restriction is lost. */
function lostRestriction(
  name: string,
  annotations: Readonly<Record<string, string>>,
  nginx: Translation | null,
): string | null {
  const value = annotations[name] ?? '';
  const { key } = splitAnnotation(name);
  // An Ingress may repeat an annotation for a second controller.
  if (annotations[nginxPrefix + key] !== undefined || isOff(name, value)) return null;
  if (meantAnnotation(name) === `${ingressPrefix}websocket-origin-patterns`) return 'let the Service check `Origin`';
  const isNginxClass = nginx?.isNginxClass === true;
  const skipsForeign = !isNginxClass && annotations[`${ingressPrefix}ignore-foreign`] === 'true';
  if (skipsForeign && !name.startsWith('easegress')) return null;
  // This class disregards the annotations of other controllers. But ingress-nginx may have run with such a prefix.
  if (isNginxClass && isForeign(name) && restrictionOfNginx(key, false) !== null) return `use \`${nginxPrefix}${key}\``;
  return misplacedRestriction('Ingress', name, value);
}

/** The known annotation that `name` nearly is, or null. */
function meantAnnotation(name: string): string | null {
  const { key, isMeantForUs } = splitAnnotation(name);
  if (!isMeantForUs || name === autoCertAnnotation) return null;
  const [own, ofNginx] = [nearest(key, ownAnnotationKeys), nearest(key, catalogue.keys.keys())];
  const prefersOwn = ofNginx === null || (own !== null && nearest(name.split('.')[0] ?? '', ['easegress']) !== null);
  if (prefersOwn) return own === null ? null : ingressPrefix + own;
  return nginxPrefix + ofNginx;
}

/** Maximum number of names in a message. */
const maxNamesShown = 8;

function foreignFinding(annotations: Readonly<Record<string, string>>, nginx: Translation | null): Finding | null {
  if (nginx?.isNginxClass === true) return null;
  const ignored = ignoredAnnotations(annotations);
  const others = Object.entries(annotations).filter(([name]) => !name.startsWith(nginxPrefix) && !ignored.has(name));
  const { controllers, names, protecting } = foreignAnnotations(Object.fromEntries(others), annotations);
  const [first] = names;
  if (first === undefined || annotations[`${ingressPrefix}ignore-foreign`] === 'true') return null;
  const of = controllers.join(' and ');
  const [guard] = protecting;
  // `ignore-foreign` would also switch off the annotations of ingress-nginx.
  const ignore = nginx === null ? 'ignore-foreign: "true"' : `ignore: ${guard ?? first}`;
  if (guard !== undefined) {
    const problem = `${list(protecting)} ${protecting.length === 1 ? 'restricts' : 'restrict'} access under another controller, but not here`;
    const statement = closing('paths', problem, `; ${protectionFor(guard)} \`${ingressPrefix}${ignore}\``);
    return { code: 'ForeignProtection', path: at(guard), ...statement };
  }
  const remove = `remove ${names.length === 1 ? 'it' : 'them'}, or set \`${ingressPrefix}${ignore}\``;
  const remedies = [remove, ...counterpartsOf(names, annotations, ingressPrefix)].join('; ');
  const message = `${list(names)} of ${of} ${haveNoEffect(names)} here; ${remedies}`;
  return { code: 'ForeignAnnotation', path: at(first), message };
}

/** Suggests a supported equivalent of the access restriction. */
function protectionFor(annotation: string): string {
  const name = annotation.slice(annotation.indexOf('/') + 1);
  const otherwise = 'or protect the Service itself and set';
  if (/(white|allow|deny|black|block)-?list|inbound-cidrs/.test(name))
    return `use \`ipFilter\` of an HTTPServer, ${otherwise}`;
  if (/limit-(rps|rpm|req)|rate-?limit/.test(name)) return `use a \`RateLimiter\` in a Pipeline, ${otherwise}`;
  return `use ${replacements[purposeOf(annotation)]}, ${otherwise}`;
}

function haveNoEffect({ length }: readonly string[]): string {
  return length === 1 ? 'has no effect' : 'have no effect';
}

function list(names: readonly string[]): string {
  const shown = names.slice(0, maxNamesShown).join(', ');
  return names.length > maxNamesShown ? `${shown} and ${names.length - maxNamesShown} more` : shown;
}

function at(name: string): Finding['path'] {
  return ['metadata', 'annotations', name];
}
