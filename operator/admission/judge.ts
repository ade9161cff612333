// Validates an object at admission, reporting the findings that its conditions would show once stored. The work is
// bounded, so a review costs the same among ten thousand objects as among ten.
//
// - Our kinds: errors deny, and so do unknown fields, which on an object that is stored are a warning only.
// - An update is denied by errors that the object did not have before: one that became wrong by an upgrade of ours can
//   still be edited, scaled, labelled and mended step by step.
// - What depends on other objects never denies, because they may be created or corrected later. It is a warning.
// - Ingresses, which many controllers share, are never denied: what is wrong with one of ours is a warning.

import type { Compiler, CompilerOptions } from '#operator/compile/compile.ts';
import { objects as objectInput } from '#operator/compile/inputs.ts';
import { isNginxClass, noNginxClass } from '#operator/nginx/options.ts';
import { isOfClass } from '#operator/resources/class-name.ts';
import { legacyClassAnnotation } from '#operator/resources/ingress/annotations.ts';
import { ownGroup, resourceKindsByName } from '#operator/resources/index.ts';
import type { ResourceKind } from '#operator/resources/kind.ts';
import { isIgnoredField } from '#operator/resources/inspect.ts';
import { newFindings } from '#operator/resources/new-findings.ts';
import { hasNginxClass } from '#operator/resources/ingress/nginx-class.ts';
import { keyOf, type RawObject } from '#operator/resources/object.ts';
import { readDocument } from '#operator/sources/documents.ts';
import { visible } from '#proxy/primitives/control-characters.ts';
import type { Diagnostic, DiagnosticCode } from '#proxy/contract/diagnostics.ts';
import { isMapping, type Mapping } from '#proxy/primitives/mapping.ts';
import { sameValue } from '#proxy/primitives/same-value.ts';
import { missingReferences } from './missing-references.ts';
import { type SortedFindings, sortFindings } from './own-findings.ts';
import { admitted, type AdmissionRequest, type Cause, type Verdict } from './review.ts';
import { sizeFault } from './size.ts';
import { aboutNginxClass, warningOf } from './warning-text.ts';

export interface JudgeKit {
  /** Looks up an object by its key. */
  readonly find: (key: string) => RawObject | undefined;
  /** The class of the HTTPServers that this operator handles. */
  readonly className: string;
  /** The class of the Ingresses that this operator handles, and that class's controller. */
  readonly ingressClass: string;
  readonly ingressController: string;
  /** That class needs no IngressClass object. */
  readonly classByName: boolean;
  readonly compiler: CompilerOptions;
  /** The compiler that has the stored objects. */
  readonly compiled: Pick<Compiler, 'lostHosts' | 'preview'>;
  /** Whether to report unresolved references. An untrusted caller could use them to learn which objects exist. */
  readonly tellsNames: boolean;
}

export function judge(request: AdmissionRequest, kit: JudgeKit): Verdict {
  const { operation, subResource, object, oldObject } = request;
  if (subResource !== '' || (operation !== 'CREATE' && operation !== 'UPDATE')) return admitted;
  const kind = kindOf(request);
  if (kind === null || object === null || object === undefined) return admitted;
  // Other gateways may have many objects, so read no further.
  if (!isOurs(kind, object, kit)) return admitted;
  const before = operation === 'UPDATE' ? (oldObject ?? null) : null;
  const fault = sizeFault(judged(object));
  const known = before === null ? null : sizeFault(judged(before));
  if (fault !== null) return tooMuch(request, fault, kind.kind === 'Ingress' || known !== null);
  // An object that could not be validated before may be fixed step by step, since its earlier errors are unknown.
  if (before !== null && known !== null) return admitted;
  if (before !== null && sameMeaning(kind, object, before)) return admitted;
  const read = readObject(request, object);
  const found = findingsOf(read, kit);
  if (kind.kind === 'Ingress') {
    const warnings = warningsOf(read.object, found, kit);
    const isNginx = read.object !== null && hasNginxClass(read.object, kit.compiler.ingress?.nginx);
    return { errors: [], warnings: isNginx ? warnings.map(aboutNginxClass) : warnings };
  }
  const denying = found.own.filter(denies);
  const earlier = before === null || denying.length === 0 ? [] : findingsOf(readObject(request, before), kit).own;
  // Errors that an update may keep are still reported, as warnings.
  const errors = newFindings(denying, earlier.filter(denies));
  return { errors: errors.map(causeOf), warnings: warningsOf(read.object, { ...found, errors }, kit) };
}

/** The part of the object that is validated: everything except status and the API server's own metadata. */
function judged({ metadata, status: _status, ...rest }: Mapping): Mapping {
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
function kindOf({ kind: { group, version, kind: name } }: AdmissionRequest): ResourceKind | null {
  const kind = resourceKindsByName.get(name);
  if (kind?.group !== group || kind.version !== version) return null;
  return kind.group === ownGroup || kind.kind === 'Ingress' ? kind : null;
}

/** Labels, owners and status cannot make an object invalid. An Ingress's annotations do affect what is served. */
function sameMeaning({ kind }: ResourceKind, after: Mapping, before: Mapping): boolean {
  return sameValue(meaning(kind, after), meaning(kind, before));
}

function meaning(kind: string, object: Mapping): Mapping {
  const { metadata, status: _status, ...rest } = object;
  return kind === 'Ingress' && isMapping(metadata) ? { ...rest, annotations: metadata['annotations'] } : rest;
}

interface Reading {
  readonly object: RawObject | null;
  /** Findings about stray keys next to the object's own fields. */
  readonly strays: readonly Diagnostic[];
}

function readObject({ name, namespace }: AdmissionRequest, object: Mapping): Reading {
  const meta = isMapping(object['metadata']) ? object['metadata'] : {};
  // With generateName, the object may not have a name yet.
  const stated = [meta['name'], name, meta['generateName']].filter((text) => typeof text === 'string');
  const known = stated.find((text) => text !== '') ?? 'unnamed';
  const named = { ...object, metadata: { ...meta, name: known, namespace } };
  const { objects, findings } = readDocument(named, '');
  const [raw = null] = objects;
  const strays = findings.map((found): Diagnostic => {
    const { code, kind, message } = found;
    const severity = isIgnoredField(code) ? 'warning' : 'error';
    return { severity, code, object: { kind, namespace, name: known }, path: '', message };
  });
  return { object: raw, strays };
}

interface Findings extends SortedFindings {
  /** They are also in `own`. */
  readonly strays: readonly Diagnostic[];
  /** Those that deny the object. */
  readonly errors?: readonly Diagnostic[];
}

/** Compiled only once it is known to be ours. */
function findingsOf({ object, strays }: Reading, { find, compiler }: JudgeKit): Findings {
  if (object === null) return { own: strays, dependent: new Map(), strays };
  const named = object.spec['ingressClassName'];
  const ingressClass =
    object.kind === 'Ingress' && typeof named === 'string'
      ? find(keyOf({ kind: 'IngressClass', namespace: '', name: named }))
      : undefined;
  const { own, dependent } = sortFindings(object, compiler, ingressClass === undefined ? [] : [ingressClass]);
  return { own: [...strays, ...own], dependent, strays };
}

function isOurs({ kind }: ResourceKind, object: Mapping, kit: JudgeKit): boolean {
  const spec = isMapping(object['spec']) ? object['spec'] : {};
  if (kind !== 'Ingress') return isOfClass({ kind, spec }, kit.className);
  const named = spec['ingressClassName'];
  const stated = [named, legacyClassOf(object)].find((name) => typeof name === 'string') ?? null;
  if (isNginxClass(kit.compiler.ingress?.nginx ?? noNginxClass, stated)) return true;
  // The API server has put the default class into the field of one that names none.
  if (typeof named !== 'string') return legacyClassOf(object) === kit.ingressClass;
  const known = kit.find(keyOf({ kind: 'IngressClass', namespace: '', name: named }));
  if (known === undefined) return kit.classByName && named === kit.ingressClass;
  return known.spec['controller'] === kit.ingressController;
}

function legacyClassOf({ metadata }: Mapping): unknown {
  const annotations = isMapping(metadata) ? metadata['annotations'] : null;
  return isMapping(annotations) ? annotations[legacyClassAnnotation] : undefined;
}

/** Findings about the gateway's settings, which an administrator can change in the chart later. */
const notYet: ReadonlySet<DiagnosticCode> = new Set([
  'PortNotExposed',
  'UnsupportedRuntime',
  'ModuleNotAllowed',
  'HostNotGranted',
]);

/**
 * An unknown field is a warning on a stored object, so that a rollback breaks nothing. At admission it is denied,
 * because the author can still fix it.
 */
function denies({ severity, code }: Diagnostic): boolean {
  return (severity === 'error' && !notYet.has(code)) || isIgnoredField(code);
}

/** About 150 Pipelines. An object that needs more only gets its own findings, its lost hosts and its missing references. */
const maxPreviewSteps = 500;

function warningsOf(object: RawObject | null, found: Findings, { find, compiled, tellsNames }: JudgeKit): string[] {
  const { own, dependent, strays, errors = [] } = found;
  const texts = (all: readonly Diagnostic[]): string[] =>
    newFindings(all, errors).flatMap((one) => (one.severity === 'info' ? [] : [warningOf(one)]));
  if (object === null || !tellsNames) return texts(own);
  // The operator only knows the Secrets and ConfigMaps that are in use. Other absent objects have a gentler message.
  const isKnown = ({ message }: Diagnostic): boolean => !/^(?:Secret|ConfigMap) \S+ does not exist/.test(message);
  const stored = compiled.preview(object, maxPreviewSteps)?.filter(isKnown) ?? null;
  const absent = [...dependent].flatMap(([one, input]) => (input === objectInput.name ? [one] : []));
  const all = stored === null ? [...own, ...compiled.lostHosts(object)] : [...strays, ...newFindings(stored, absent)];
  return [...new Set(texts(all)), ...missingReferences(object, find).map(visible)];
}

function causeOf({ code, object, path, message }: Diagnostic): Cause {
  const { kind, namespace, name } = object;
  return { field: path, message: visible(`${kind} ${namespace}/${name}: ${message}`), reason: code };
}
