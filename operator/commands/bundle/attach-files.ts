// Replaces the files that an object names by references to ConfigMaps, or to Secrets where the field takes them.

import path from 'node:path';
import { locationOf } from '#operator/control/sources/field-lines.ts';
import type { Store } from '#operator/control/store.ts';
import { ownGroup } from '#operator/resources/index.ts';
import { type FileValue, namedFileKey } from '#operator/resources/named-file.ts';
import { keyOf, type RawObject } from '#operator/resources/object.ts';
import { formatPath } from '#operator/resources/validation/finding.ts';
import { kinds } from '#operator/startup/extensions.ts';
import { maxBundleBytes } from '#proxy/common/contract/bundled-code.ts';
import { diagnostic } from '#proxy/common/contract/diagnostics.ts';
import { shortDigest } from '#proxy/common/primitives/crypto/digest.ts';
import { type Mapping, setMember } from '#proxy/common/primitives/mapping.ts';
import type { SourceUse } from '#proxy/common/primitives/schema/sourced-text.ts';
import type { PlacedFinding } from '../input/placed-finding.ts';

interface Namespaces {
  /** The object's namespace. If it is empty, kubectl chooses one. */
  readonly namespace: string;
  readonly operatorNamespace: string;
}

interface Attached {
  readonly spec: Mapping;
  readonly manifests: readonly Mapping[];
  readonly findings: readonly PlacedFinding[];
}

/**
 * Puts the files that an object names into ConfigMaps or Secrets, and returns a spec that refers to those instead. Null if
 * the object names no file.
 */
export function attachFiles(object: RawObject, store: Pick<Store, 'get'>, namespaces: Namespaces): Attached | null {
  const uses = kinds.get(object.kind)?.sources?.(object.spec) ?? [];
  const spec = structuredClone(object.spec);
  const holders = new Map<string, readonly Mapping[]>();
  const findings: PlacedFinding[] = [];
  for (const use of uses) {
    const { file } = use.source;
    if (file === undefined) continue;
    // The file source stores a File object for each file that an object names.
    const value = store.get(keyOf(namedFileKey(keyOf(object), file)))?.spec as FileValue | undefined;
    const fault = faultOf(JSON.stringify(file), value, use);
    if (value !== undefined && 'data' in value && fault === '') {
      const { reference, manifests } = holderOf(object, { ...use, file, data: value.data }, namespaces);
      holders.set(JSON.stringify(reference), manifests);
      setMember(spec, use.path, reference);
    } else {
      const field = formatPath(['spec', ...use.path]);
      const location = locationOf(store.get(keyOf(object)) ?? object, field);
      findings.push({ ...diagnostic('ValueInvalid', object, field, fault), location });
    }
  }
  return holders.size + findings.length === 0 ? null : { spec, manifests: [...holders.values()].flat(), findings };
}

function faultOf(name: string, value: FileValue | undefined, { holder, byText }: SourceUse): string {
  if (value === undefined) return `${name} was not read, because the object is stated twice; remove one`;
  if ('fault' in value) return `${name} ${value.fault}; ${value.remedy}`;
  if (holder === undefined && byText !== true)
    return `a cluster cannot read ${name}; use \`certificateRefs\`, or write the content into the field`;
  if (holder === undefined) return `a cluster cannot read ${name}; use a field of this filter that takes \`valueFrom\``;
  const bytes = Buffer.byteLength(value.data, 'base64');
  if (bytes > maxBundleBytes) return `${name} has ${bytes} bytes, but a ${holder} holds 1 MiB; make it smaller`;
  return value.error ?? '';
}

function holderOf(
  { kind, name: owner }: RawObject,
  { file, data, code, holder }: SourceUse & { readonly file: string; readonly data: string },
  { namespace, operatorNamespace }: Namespaces,
): { readonly reference: Mapping; readonly manifests: readonly Mapping[] } {
  const from = namespace || 'default';
  const name = `${owner.slice(0, 200)}-${shortDigest(`${kind} ${from} ${file}`).slice(0, 8)}`;
  const key = (code === undefined ? path.basename(file) : `${path.parse(file).name}.js.gz`).replace(/[^\w.-]/g, '_');
  const home = code === 'filter' ? operatorNamespace : namespace;
  const metadata = { name, ...(home === '' ? {} : { namespace: home }) };
  const manifests: Mapping[] = [
    { apiVersion: 'v1', kind: holder, metadata, [holder === 'Secret' ? 'data' : 'binaryData']: { [key]: data } },
  ];
  if (code === 'function') return { reference: { configMapRef: { name, key } }, manifests };
  if (code === 'filter' && from !== home) {
    const spec = { from: [{ group: ownGroup, kind, namespace: from }], to: [{ group: '', kind: holder, name }] };
    manifests.push({ apiVersion: 'gateway.networking.k8s.io/v1beta1', kind: 'ReferenceGrant', metadata, spec });
  }
  const field = holder === 'Secret' ? 'secretKeyRef' : 'configMapKeyRef';
  return { reference: { valueFrom: { [field]: { ...metadata, key } } }, manifests };
}
