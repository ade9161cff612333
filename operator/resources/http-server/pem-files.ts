// In a folder of manifests, the PEM fields of an HTTPServer take `{valueFrom: {file: …}}`. The files' contents replace the
// references before the object is validated. The CRD keeps plain strings, because a cluster has no files.

import { type Mapping, mappingOf, memberOf, ownValue } from '#proxy/common/primitives/mapping.ts';
import { isElsewhere, type SourceUse } from '#proxy/common/primitives/schema/sourced-text.ts';
import { fileText } from '#proxy/common/primitives/text/file-text.ts';
import type { FileValue } from '../named-file.ts';
import type { RawObject } from '../object.ts';
import { type FieldPath, type Finding, formatPath, type Reading } from '../validation/finding.ts';

export const pemFields = [['certBase64'], ['keyBase64'], ['caCertBase64'], ['tls', 'crlBase64']];
export const pemMaps = ['certs', 'keys'];

/**
 * Replaces a missing file. It is invalid PEM, so the previous certificate stays, and a missing client CA closes the
 * server.
 */
const unusable = 'AAAA';
const privateKeys = /-----BEGIN [A-Z ]*PRIVATE KEY-----[^]*?(?:PRIVATE KEY-----|$)/g;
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
    const isKey = String(use.path[0]).startsWith('key');
    resolved = replaced(resolved, use.path, ('data' in value && pemIn(value.data, isKey)) || unusable);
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

/** One file may hold both key and chain. The key must stay out of the other fields, which are not redacted. */
function pemIn(base64: string, isKey: boolean): string {
  const text = fileText(Buffer.from(base64, 'base64'));
  return Buffer.from(isKey ? text : text.replaceAll(privateKeys, '')).toString('base64');
}

function replaced(holder: Mapping, [field = '', ...below]: FieldPath, text: string): Mapping {
  return { ...holder, [field]: below.length === 0 ? text : replaced(mappingOf(holder[field]), below, text) };
}
