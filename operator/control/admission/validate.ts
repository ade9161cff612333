// Validates an object at admission, reporting the findings that its conditions would show once stored. The work is
// bounded, so a review costs the same among ten thousand objects as among ten.
//
// - Our kinds: errors deny, and so do unknown fields, which on an object that is stored are a warning only.
// - An update is denied by errors that the object did not have before: one that became wrong by an upgrade of ours can
//   still be edited, scaled, labelled and mended step by step.
// - What depends on other objects never denies, because they may be created or corrected later. It is a warning.
// - Kinds that many controllers share, such as Ingress, are never denied: what is wrong with one of ours is a warning.

import type { Diagnostic, DiagnosticCode } from '#proxy/common/contract/diagnostics.ts';
import { visible } from '#proxy/common/primitives/text/control-characters.ts';
import { isMapping, type Mapping, mappingOf } from '#proxy/common/primitives/mapping.ts';
import { sameValue } from '#proxy/common/primitives/same-value.ts';
import type { Compiler } from '#operator/compile/compile.ts';
import { objects as objectInput } from '#operator/compile/engine/inputs.ts';
import type { CompilerOptions } from '#operator/compile/options.ts';
import { isOurs } from '#operator/resources/class-name.ts';
import { readDocument, texts } from '#operator/resources/documents.ts';
import { ownGroup } from '#operator/resources/index.ts';
import { isIgnoredField } from '#operator/resources/validation/inspect.ts';
import type { FindObject, Kinds, ResourceKind } from '#operator/resources/kind.ts';
import { newFindings } from '#operator/resources/validation/new-findings.ts';
import { keyOf, type RawObject } from '#operator/resources/object.ts';
import { type SortedFindings, sortFindings } from './own-findings.ts';
import { admitted, type AdmissionRequest, type Cause, type Verdict } from './review.ts';
import { warningOf } from './warning-text.ts';

export interface ValidationDeps {
  readonly find: (key: string) => RawObject | undefined;
  readonly compiler: CompilerOptions;
  /** The compiler that holds the stored objects. */
  readonly compiled: Pick<Compiler, 'lostHosts' | 'preview'>;
  /** Whether to report unresolved references. An untrusted caller could use them to learn which objects exist. */
  readonly mayRevealNames: boolean;
}

export function validateAdmission(request: AdmissionRequest, deps: ValidationDeps): Verdict {
  const { operation, subResource, object, oldObject } = request;
  if (subResource !== '' || (operation !== 'CREATE' && operation !== 'UPDATE')) return admitted;
  const kind = kindOf(request, deps.compiler.kinds);
  if (kind === null || object === null || object === undefined) return admitted;
  // Other gateways may have many objects, so read no further.
  if (!isReviewed(kind, object, deps)) return admitted;
  const before = operation === 'UPDATE' ? (oldObject ?? null) : null;
  const fault = sizeFault(validatedPart(object));
  const known = before === null ? null : sizeFault(validatedPart(before));
  if (fault !== null) return tooMuch(request, fault, kind.shared !== undefined || known !== null);
  // An object that could not be validated before may be fixed step by step, since its earlier errors are unknown.
  if (before !== null && known !== null) return admitted;
  if (before !== null && sameMeaning(kind, object, before)) return admitted;
  const read = readObject(request, object, deps.compiler.kinds);
  const found = findingsOf(read, deps);
  const { shared } = kind;
  if (shared !== undefined) {
    const { lead = '', impliedPrefix } = read.object === null ? {} : shared.warningStyle(read.object, deps.compiler);
    return { errors: [], warnings: warningsOf(read.object, found, deps, impliedPrefix).map((text) => lead + text) };
  }
  const denying = found.own.filter(denies);
  const earlier =
    before === null || denying.length === 0
      ? []
      : findingsOf(readObject(request, before, deps.compiler.kinds), deps).own;
  // Errors that an update may keep are still reported, as warnings.
  const errors = newFindings(denying, earlier.filter(denies));
  return { errors: errors.map(causeOf), warnings: warningsOf(read.object, { ...found, errors }, deps) };
}

/** The part of the object that is validated: everything except status and the API server's own metadata. */
function validatedPart({ metadata, status: _status, ...rest }: Mapping): Mapping {
  return { ...rest, annotations: isMapping(metadata) ? metadata['annotations'] : metadata };
}

/** The object's condition reports the same for the part that is served. */
function tooMuch({ kind, namespace, name }: AdmissionRequest, fault: string, mayCome: boolean): Verdict {
  const message = visible(`${kind.kind} ${namespace}/${name}: the object ${fault}`);
  return mayCome
    ? { errors: [], warnings: [message] }
    : { errors: [{ field: '', message, reason: 'InvalidField' }], warnings: [] };
}

/** Null if the webhook does not cover this kind or does not know its version. */
function kindOf({ kind: { group, version, kind: name } }: AdmissionRequest, kinds: Kinds): ResourceKind | null {
  const kind = kinds.get(name);
  if (kind?.group !== group || kind.version !== version) return null;
  return kind.group === ownGroup || kind.shared !== undefined ? kind : null;
}

/** Labels, owners and status cannot make an object invalid. The annotations of a shared kind affect what is served. */
function sameMeaning(kind: ResourceKind, after: Mapping, before: Mapping): boolean {
  return sameValue(meaning(kind, after), meaning(kind, before));
}

function meaning(kind: ResourceKind, object: Mapping): Mapping {
  const { metadata, status: _status, ...rest } = object;
  return kind.shared !== undefined && isMapping(metadata) ? { ...rest, annotations: metadata['annotations'] } : rest;
}

interface Reading {
  readonly object: RawObject | null;
  /** Findings about stray keys next to the object's own fields. */
  readonly strays: readonly Diagnostic[];
}

function readObject({ name, namespace }: AdmissionRequest, object: Mapping, kinds: Kinds): Reading {
  const meta = isMapping(object['metadata']) ? object['metadata'] : {};
  // With generateName, the object may not have a name yet.
  const declared = [meta['name'], name, meta['generateName']].filter((text) => typeof text === 'string');
  const known = declared.find((text) => text !== '') ?? 'unnamed';
  const named = { ...object, metadata: { ...meta, name: known, namespace } };
  const { objects, findings } = readDocument(named, '', kinds);
  const [raw = null] = objects;
  const strays = findings.map((found): Diagnostic => {
    const { code, kind, message } = found;
    const severity = isIgnoredField(code) ? 'warning' : 'error';
    return { severity, code, object: { kind, namespace, name: known }, path: '', message };
  });
  return { object: raw, strays };
}

interface Findings extends SortedFindings {
  /** These findings are also in `own`. */
  readonly strays: readonly Diagnostic[];
  /** The findings that deny the object. */
  readonly errors?: readonly Diagnostic[];
}

/** Compiled only once it is known to be ours. */
function findingsOf({ object, strays }: Reading, { find, compiler }: ValidationDeps): Findings {
  if (object === null) return { own: strays, dependent: new Map(), strays };
  const context = compiler.kinds.get(object.kind)?.shared?.context(object, find) ?? [];
  const { own, dependent } = sortFindings(object, compiler, context);
  return { own: [...strays, ...own], dependent, strays };
}

function isReviewed({ kind, shared }: ResourceKind, object: Mapping, { find, compiler }: ValidationDeps): boolean {
  const declared = {
    spec: mappingOf(object['spec']),
    annotations: texts(mappingOf(object['metadata'])['annotations']),
  };
  return shared?.isOurs(declared, find, compiler) ?? isOurs({ kind, ...declared }, compiler);
}

/** Findings about what an administrator can add later: settings of the chart, and objects that are used without a name. */
const notYet: ReadonlySet<DiagnosticCode> = new Set([
  'PortNotExposed',
  'UnsupportedRuntime',
  'ModuleNotAllowed',
  'ControllerNotFound',
  'AutoCertUnavailable',
  'HostNotGranted',
]);

/** Unknown fields are denied, because the author can fix them. Stored ones only warn, so that rollbacks work. */
function denies({ severity, code }: Diagnostic): boolean {
  return (severity === 'error' && !notYet.has(code)) || isIgnoredField(code);
}

/** Enough for about 150 Pipelines. Beyond it, only own findings, lost hosts and missing references are found. */
const maxPreviewSteps = 500;

function warningsOf(
  object: RawObject | null,
  found: Findings,
  { find, compiler, compiled, mayRevealNames }: ValidationDeps,
  impliedPrefix?: string,
): string[] {
  const { own, dependent, strays, errors = [] } = found;
  const texts = (all: readonly Diagnostic[]): string[] =>
    newFindings(all, errors).flatMap((one) => (one.severity === 'info' ? [] : [warningOf(one, impliedPrefix)]));
  if (object === null || !mayRevealNames) return texts(own);
  // The operator only knows the Secrets and ConfigMaps that are in use. Other missing objects get a milder message.
  const isKnown = ({ facts }: Diagnostic): boolean =>
    facts?.isMissing !== true || facts.cause !== undefined || !/^(?:Secret|ConfigMap)\//.test(facts.related ?? '');
  const stored = compiled.preview(object, maxPreviewSteps)?.filter(isKnown) ?? null;
  const absent = [...dependent].flatMap(([one, input]) => (input === objectInput.name ? [one] : []));
  const all = stored === null ? [...own, ...compiled.lostHosts(object)] : [...strays, ...newFindings(stored, absent)];
  return [...new Set(texts(all)), ...missingReferences(object, find, compiler.kinds).map(visible)];
}

function causeOf({ code, object, path, message }: Diagnostic): Cause {
  const { kind, namespace, name } = object;
  return { field: path, message: visible(`${kind} ${namespace}/${name}: ${message}`), reason: code };
}

/** Limits on the names looked up and on those reported. */
const maxNames = 10_000;
const maxReported = 8;

// Warns about references to objects that do not exist yet. They are legal, since objects may arrive in any order, but a
// typo looks the same. Each name costs one lookup. Secrets are skipped, because unreferenced ones are not known.
function missingReferences(object: RawObject, find: FindObject, kinds: Kinds): string[] {
  const { namespace } = object;
  const seen = new Set<string>();
  const missing: string[] = [];
  for (const { kind, name, path, result } of kinds.get(object.kind)?.namedObjects?.(object.spec) ?? []) {
    const key = keyOf({ kind, namespace, name });
    if (seen.has(key)) continue;
    seen.add(key);
    if (seen.size > maxNames || missing.length >= maxReported) break;
    if (find(key) !== undefined) continue;
    missing.push(`${path}: ${kind} ${namespace}/${name.slice(0, 253)} does not exist yet; ${result} until it does`);
  }
  return missing;
}

// Limits on the size of an object under validation. Its author controls the depth and the number of values, and parsing
// cost grows with both. Anything over these limits is not one of our kinds or is too large for one object. The walk is
// breadth-first and iterative, so no depth can overflow the stack.
const objectBounds = { levels: 256, values: 100_000 };
type ObjectBounds = typeof objectBounds;

/** Describes the exceeded limit as the end of a sentence; null if the object is within the limits. */
function sizeFault(object: unknown, { levels, values }: ObjectBounds = objectBounds): string | null {
  let level: unknown[] = [object];
  let seen = 1;
  for (let depth = 0; level.length > 0; depth++) {
    if (depth > levels) return `is nested more than ${levels} levels deep; remove the extra levels`;
    const below: unknown[] = [];
    for (const value of level) {
      if (typeof value !== 'object' || value === null) continue;
      const members: unknown[] = Array.isArray(value) ? value : Object.values(value);
      seen += members.length;
      if (seen > values) return `has more than ${values} values; split it into several objects`;
      for (const member of members) if (typeof member === 'object') below.push(member);
    }
    level = below;
  }
  return null;
}
