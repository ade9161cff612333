// Findings, which become diagnostics later. Their path is a list, so that it can be prefixed. Also formats paths and values
// for messages.

import {
  diagnostic,
  diagnosticCodes,
  type Diagnostic,
  type DiagnosticCode,
  type Statement,
  type Closed,
  statementOf,
} from '#proxy/common/contract/diagnostics.ts';
import { withoutSecrets } from '#proxy/common/primitives/schema/redact.ts';
import { abridged } from '#proxy/common/primitives/text/wording.ts';
import type { ObjectKey } from '../object.ts';

export type FieldPath = readonly (string | number)[];

export interface Finding extends Statement {
  readonly code: DiagnosticCode;
  readonly path: FieldPath;
}

/** Maximum number per object. The last one contains the number of further findings. */
const maxFindings = 64;

/** These warnings refuse nothing, so they have a limit of their own and never displace a finding that does. */
function isAdvice({ code }: Finding): boolean {
  return code === 'FieldWithoutEffect' || code === 'UnsupportedSyntax';
}

export function toDiagnostics(object: ObjectKey, findings: readonly Finding[]): Diagnostic[] {
  if (findings.length <= maxFindings) return bounded(object, findings);
  return [...Map.groupBy(findings, isAdvice).values()].flatMap((some) => bounded(object, some));
}

function bounded(object: ObjectKey, findings: readonly Finding[]): Diagnostic[] {
  const { kind, namespace, name } = object;
  const origin = { kind, namespace, name };
  const shown = findings
    .slice(0, maxFindings)
    .map((finding) => diagnostic(finding.code, origin, formatPath(finding.path), finding));
  const rest = findings.slice(maxFindings);
  // Prefer an error from the remaining findings, because it decides whether the object is served.
  const worst = rest.find((finding) => isError(finding)) ?? rest[0];
  if (worst !== undefined) {
    const last = prefixed('', worst, ` (and ${rest.length - 1} more)`);
    shown.push(diagnostic(worst.code, origin, formatPath(worst.path), last));
  }
  return shown;
}

/** Kinds that other objects refer to, each before those that can refer to it. */
const referredKinds = [
  'Secret',
  'ConfigMap',
  'Service',
  'EndpointSlice',
  'ReferenceGrant',
  'ServiceRegistry',
  'Filter',
  'Pipeline',
  'GlobalFilter',
  'FunctionSpec',
  'MQTTProxy',
  'ServiceMesh',
  'BackendTLSPolicy',
  'IngressClass',
  'GatewayClass',
  'Gateway',
  'ListenerSet',
].toReversed();

/** Orders objects so that the findings of a cause come before those of its consequences. */
export function causesFirst(a: Pick<ObjectKey, 'kind'>, b: Pick<ObjectKey, 'kind'>): number {
  return referredKinds.indexOf(b.kind) - referredKinds.indexOf(a.kind);
}

/** Puts a text before the message, and optionally one after it. Keeps the facts. */
export function prefixed(prefix: string, what: string | Statement, suffix = ''): Statement {
  const { message, facts } = statementOf(what);
  const effect = facts?.effect && {
    ...facts.effect,
    before: prefix + facts.effect.before,
    after: facts.effect.after + suffix,
  };
  return statementOf({ message: prefix + message + suffix, facts: effect ? { ...facts, effect } : facts });
}

const effects: Readonly<Record<Closed, string>> = {
  hosts: ', so all of its hosts answer 503',
  paths: ', so the paths answer 503',
  unit: ', so it answers 503',
  pipeline: ', so the pipeline answers 503',
};

/** States a problem that makes something answer 503. `after` continues the sentence, as in `; correct it`. */
export function closing(closes: Closed, problem: string | Statement, after = ''): Statement {
  const { message: before, facts } = statementOf(problem);
  return { message: before + effects[closes] + after, facts: { ...facts, effect: { closes, before, after } } };
}

/** For a problem that closes nothing in this place, but has another effect or none. */
export function withOtherEffect<S extends Statement>(found: S, clause: string): S {
  const { effect, ...facts } = found.facts ?? {};
  return effect === undefined ? found : { ...found, message: effect.before + clause + effect.after, facts };
}

/** A refused edit closes no routes, because the previous version is still served. */
export function aboutRefusedEdit<S extends Statement>(found: S): S {
  return found.facts?.effect?.closes === 'pipeline' ? found : withOtherEffect(found, '');
}

export function isError(finding: Finding): boolean {
  return diagnosticCodes[finding.code].severity === 'error';
}

/** `spec.rules[0].setHeaders["a.b"]`. */
export function formatPath(path: FieldPath): string {
  let text = '';
  for (const step of path) {
    if (typeof step === 'number') text += `[${step}]`;
    else if (/^[\w$-]{1,128}$/.test(step)) text += text === '' ? step : `.${step}`;
    else text += `[${JSON.stringify(abridged(step, 64))}]`;
  }
  return text;
}

/** The reverse of `formatPath`, except that a long key stays truncated. */
export function parsePath(text: string): FieldPath {
  return Array.from(text.matchAll(/\[("(?:[^"\\]|\\["\\bfnrt]|\\u[\da-f]{4})*")\]|[^.[\]]+/g), ([step, quoted]) =>
    quoted === undefined || /\p{Cc}/u.test(quoted) ? step : String(JSON.parse(quoted)),
  );
}

/** Converts `spec.rules[0].host` to a list, for paths from the checks of filters. */
export function splitPath(path: string): (string | number)[] {
  return path
    .split(/[.[\]]+/)
    .filter((step) => step !== '')
    .map((step) => (/^\d+$/.test(step) ? Number(step) : step));
}

/** Formats a value for a message. Never shows mappings or secrets. */
export function showValue(value: unknown, secret: boolean): string {
  if (value === undefined) return 'is missing';
  if (value === null) return 'has no value';
  if (Array.isArray(value)) return `is a list of ${value.length}`;
  if (typeof value === 'object') return 'is a mapping';
  if (secret) return 'has a value (not shown)';
  const shown = typeof value === 'string' ? withoutSecrets(value) : value;
  return `is ${abridged(JSON.stringify(shown) ?? typeof value, 80)}`;
}

export interface Reading<T> {
  readonly value: T | null;
  readonly findings: readonly Finding[];
}

export function invalidField(path: FieldPath, message: string): Finding {
  return { code: 'InvalidField', path, message };
}

/** For a finding about a file. The message begins with the location, because the log has no other place for it. */
export function locatedAt(location: string, message: string): Statement {
  return { message: `${location}: ${message}`, facts: { inFile: { location, message } } };
}
