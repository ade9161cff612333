// Units of long values, each made once however many filters name it. The name has a digest of the content, so a new
// content is another unit, and filters that name it are built again.

import { shortDigest } from '#proxy/primitives/crypto/digest.ts';
import { fileKind } from '#operator/resources/named-file.ts';
import type { TypedObject } from '#operator/resources/typed-object.ts';
import { emit, type Output, sameOutput, type Source } from './emit.ts';
import { type CellKind, type Reader, levels } from './graph.ts';
import { find, namedFiles } from './inputs.ts';

/** Key: `kind/namespace/name/key` of an entry of a Secret or ConfigMap, or the key of a file that is named. */
export const valueCell: CellKind<Output> = {
  name: 'value',
  level: levels.lookups,
  same: sameOutput,
  compute(key, read) {
    const found = contentOf(read, key);
    if (found === null) return { units: [], diagnostics: [] };
    const { base64, source } = found;
    const place = key.length > longestPlace ? shortDigest(key) : key;
    const unit = emit('value', `value/${place}/${shortDigest(base64)}`, { base64 }, [source]);
    return { units: [unit], diagnostics: [] };
  },
};

/** A unit's name has 1,024 characters at most. */
const longestPlace = 900;

function contentOf(read: Reader, place: string): { readonly base64: string; readonly source: Source } | null {
  const [kind = '', namespace = '', name = '', ...key] = place.split('/');
  if (kind === fileKind) {
    const data = read.get(namedFiles, place)?.['data'];
    const origin = { kind, namespace, name: place.slice(`${kind}//`.length) };
    return typeof data === 'string' ? { base64: data, source: { origin, inputs: shortDigest(data) } } : null;
  }
  const found = find(read, kind === 'Secret' ? kind : 'ConfigMap', namespace, name);
  const base64 = found === null || found.object === null ? null : valueIn(found.object, key.join('/'));
  return found === null || base64 === null ? null : { base64, source: found.source };
}

/** Null = it has no such key. */
export function valueIn(object: TypedObject<'Secret' | 'ConfigMap'>, key: string): string | null {
  const { text, encoded } =
    object.kind === 'Secret'
      ? { text: object.spec.stringData, encoded: object.spec.data }
      : { text: object.spec.data ?? {}, encoded: object.spec.binaryData ?? {} };
  if (Object.hasOwn(text, key)) return Buffer.from(text[key] ?? '').toString('base64');
  return Object.hasOwn(encoded, key) ? Buffer.from(encoded[key] ?? '', 'base64').toString('base64') : null;
}
