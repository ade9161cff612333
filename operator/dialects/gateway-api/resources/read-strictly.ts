// Reads a part of a Gateway API object. The CRDs may be newer than these schemas, so an unknown field may be real. Where
// ignoring it could accept more requests or skip a check, it is an error.

import type { z } from 'zod';
import { isMapping, memberOf } from '#proxy/common/primitives/mapping.ts';
import { type FieldPath, type Finding, formatPath, isError } from '#operator/resources/validation/finding.ts';
import { isIgnoredField, isUnknownField, isWithoutValue } from '#operator/resources/validation/inspect.ts';
import { readFields } from '#operator/resources/validation/read-fields.ts';

export interface StrictRead<T> {
  /** Null if there is an error. */
  readonly value: T | null;
  /** The value without its unknown fields, even if they are errors. Null if a known field is invalid. */
  readonly known: T | null;
  readonly findings: readonly Finding[];
}

/** Unknown fields below these are errors. */
const restricting: ReadonlySet<unknown> = new Set([
  'allowedListeners',
  'allowedRoutes',
  'filters',
  'matches',
  'parentRef',
  'parentRefs',
  'tls',
  'validation',
]);

/**
 * An unknown field is also an error if its own name contains one of these words. The Gateway API reuses such names in
 * new places: for example, version 1.7 added `filters` to listeners.
 */
const restrictingWord =
  /\b(?:filters?|auth[nz]?|oauth2?|authenticat\w+|authoriz\w+|jwt|oidc|login|m?tls|certificates?|validation|verif\w+|allow\w*|deny\w*|denied|block\w*|(?:white|black)list|access|acl|rbac|security|rate ?limits?|waf|firewall|csrf|routability|visibility)\b(?! log)/;

export function readStrictly<S extends z.ZodType>(schema: S, written: unknown, at: FieldPath): StrictRead<z.infer<S>> {
  const read = readFields(schema, written, { at });
  const findings = withoutNulls(read.findings).map((finding): Finding => {
    const { code, path } = finding;
    if (!isIgnoredField(code) || !mayRestrict(path, path.slice(at.length).reduce(memberOf, written))) return finding;
    const remedy = finding.facts?.remedy ?? 'do its job with a supported field or filter, then remove it';
    const message = `there is no field \`${formatPath(path.slice(-1))}\` here, and it could be meant to restrict access; ${remedy}`;
    return { ...finding, code: 'UnknownProtectingField', message };
  });
  return { value: findings.some(isError) ? null : read.value, known: read.value, findings };
}

function mayRestrict(path: FieldPath, value: unknown): boolean {
  if (path.slice(0, -1).some((step) => restricting.has(step))) return true;
  const isEmpty = value === '' || (typeof value === 'object' && Object.keys(value ?? {}).length === 0);
  const name = String(path.at(-1));
  const words = name.replaceAll(/(?<=[a-z])(?=[A-Z])|(?<=[A-Z])(?=[A-Z][a-z])|[_-]/g, ' ').toLowerCase();
  // An empty mapping may switch a protection on with its defaults, but an empty list of filters does nothing.
  const isOff = isEmpty && (!isMapping(value) || name === 'filters');
  return !isOff && (restricting.has(name) || restrictingWord.test(words));
}

/** These fields exist only to verify certificates, so an empty one means that the content of a check was lost. */
const neverEmpty: ReadonlySet<unknown> = new Set(['frontend', 'validation']);

/**
 * Helm charts render empty fields, and the API server drops them. Next to an unknown field, an empty one stays an error:
 * its content is probably indented wrongly.
 */
function withoutNulls(findings: readonly Finding[]): readonly Finding[] {
  const above = ({ path }: Finding): string => formatPath(path.slice(0, -1));
  const doubtful = new Set(findings.filter(({ code }) => isUnknownField(code)).map(above));
  return findings.filter(
    (finding) => !isWithoutValue(finding) || neverEmpty.has(finding.path.at(-1)) || doubtful.has(above(finding)),
  );
}

/** The first error, for a condition. */
export function faultOf(findings: readonly Finding[]): string | null {
  const first = findings.find(isError);
  return first === undefined ? null : `${formatPath(first.path)}: ${first.message}`;
}

/** The entries of a list that are valid, without their unknown fields. */
export function readableEntries<S extends z.ZodType>(schema: S, written: unknown): z.infer<S>[] {
  if (!Array.isArray(written)) return [];
  return written.slice(0, 64).flatMap((entry: unknown) => readFields(schema, entry, { at: [] }).value ?? []);
}
