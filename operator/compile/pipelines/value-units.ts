// Units for long values, each created once however many filters refer to it. The name includes a digest of the content,
// so new content yields a new unit, and the filters that refer to it are rebuilt.

import { shortDigest } from '#proxy/common/primitives/crypto/digest.ts';
import { fileKind } from '#operator/resources/named-file.ts';
import type { TypedObject } from '#operator/resources/typed-object.ts';
import { unitName } from '#proxy/common/contract/units/names.ts';
import { emit, type Output, sameOutput, type Source } from '../engine/emit.ts';
import { type CellKind, type Reader, levels } from '../engine/graph.ts';
import { find, namedFiles } from '../engine/inputs.ts';

/** Key: `kind/namespace/name/key` of an entry of a Secret or ConfigMap, or the key of a referenced file. */
export const valueCell: CellKind<Output> = {
  name: 'value',
  level: levels.lookups,
  same: sameOutput,
  compute(key, read) {
    const found = contentOf(read, key);
    if (found === null) return { units: [], diagnostics: [] };
    const { base64, source } = found;
    const place = key.length > maxLocationLength ? shortDigest(key) : key;
    const unit = emit('value', unitName('value', place, shortDigest(base64)), { base64 }, [source]);
    return { units: [unit], diagnostics: [] };
  },
};

/** A unit's name has 1,024 characters at most. */
const maxLocationLength = 900;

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

/** The value of a key in a Secret or ConfigMap, as base64. Null if the object has no such key. */
export function valueIn(object: TypedObject<'Secret' | 'ConfigMap'>, key: string): string | null {
  const { text, encoded } =
    object.kind === 'Secret'
      ? { text: object.spec.stringData, encoded: object.spec.data }
      : { text: object.spec.data ?? {}, encoded: object.spec.binaryData ?? {} };
  if (Object.hasOwn(text, key)) return Buffer.from(text[key] ?? '').toString('base64');
  return Object.hasOwn(encoded, key) ? Buffer.from(encoded[key] ?? '', 'base64').toString('base64') : null;
}
