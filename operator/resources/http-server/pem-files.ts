// In a folder of manifests, the PEM fields of an HTTPServer take `{valueFrom: {file: …}}`. The files' contents replace the
// references before the object is validated. The CRD keeps plain strings, because a cluster has no files.

import { type Mapping, mappingOf, memberOf, ownValue, withMember } from '#proxy/common/primitives/mapping.ts';
import { isElsewhere, type SourceUse } from '#proxy/common/primitives/schema/sourced-text.ts';
import type { FileValue } from '../named-file.ts';
import type { RawObject } from '../object.ts';
import { type Finding, formatPath, type Reading } from '../validation/finding.ts';

export const pemFields = [['certBase64'], ['keyBase64'], ['caCertBase64'], ['tls', 'crlBase64']];
export const pemMaps = ['certs', 'keys'];

/**
 * Replaces a missing file. It is invalid PEM, so the previous certificate stays, and a missing client CA closes the
 * server.
 */
const unusable = 'AAAA';
const inCluster: FileValue = {
  fault: 'can only be named in a folder of manifests',
  remedy: 'use `certificateRefs`, or write the content into the field',
};

export function pemFileUses(spec: Mapping): SourceUse[] {
  const entries = pemMaps.flatMap((field) => Object.keys(mappingOf(spec[field])).map((label) => [field, label]));
  return [...pemFields, ...entries].flatMap((path) => {
    const value = path.reduce<unknown>(memberOf, spec);
    return isElsewhere(value) && value.valueFrom.file !== undefined ? [{ path, source: value.valueFrom }] : [];
  });
}

/** If the object has no `files` yet, as when an edit is checked, their contents are not judged. */
export function readWithPemFiles<T>({ spec, files }: RawObject, read: (spec: Mapping) => Reading<T>): Reading<T> {
  let resolved = spec;
  const unread = new Map<string, Finding[]>();
  for (const use of pemFileUses(spec)) {
    const { file = '' } = use.source;
    const value = ownValue(files, file) ?? inCluster;
    resolved = withMember(resolved, use.path, ('data' in value && value.data) || unusable);
    if ('data' in value) continue;
    const path = ['spec', ...use.path];
    const message = `${JSON.stringify(file)} ${value.fault}; ${value.remedy}`;
    unread.set(formatPath(path), files === undefined ? [] : [{ code: 'CertificateInvalid', path, message }]);
  }
  const { value, findings } = read(resolved);
  const explained = (one: Finding) =>
    one.code === 'CertificateInvalid' ? unread.get(formatPath(one.path)) : undefined;
  return { value, findings: findings.flatMap((one) => explained(one) ?? one) };
}
