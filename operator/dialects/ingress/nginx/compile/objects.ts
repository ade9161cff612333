import type { Origin } from '#proxy/common/contract/units/units.ts';
import { pemText } from '#proxy/common/primitives/crypto/pem.ts';
import { EncodingError, listText } from '#proxy/common/primitives/text/file-text.ts';
import type { Lookup } from '../annotations/keys.ts';
import { refusal } from '#operator/compile/tenancy/grants.ts';
import type { Reader } from '#operator/compile/engine/graph.ts';
import { find } from '#operator/compile/engine/inputs.ts';
import { valueIn } from '#operator/compile/pipelines/value-units.ts';
import { missingRemedies } from '#operator/compile/pipelines/values.ts';
import { placeholderFor } from '#operator/compile/unread.ts';
import { notFound } from '#operator/compile/tenancy/references.ts';

export function lookupFor(read: Reader, ingress: Origin): Lookup {
  return (kind, { name, namespace = ingress.namespace }, trusted) => {
    const refused = trusted ? null : refusal(read, ingress, { kind, namespace, name }, { object: ingress, path: '' });
    if (refused !== null) return { code: refused.code, message: refused.message, facts: refused.facts };
    const placeholder = placeholderFor(read, ingress, { kind, namespace, name });
    if (placeholder !== null) return { entries: { [placeholder]: placeholder } };
    const object = find(read, kind, namespace, name)?.object ?? null;
    if (object === null) {
      return {
        code: 'ValueNotFound',
        ...notFound(`${kind}/${namespace}/${name}`, { closes: 'paths', remedy: missingRemedies[kind] }),
      };
    }
    const others = object.kind === 'Secret' ? object.spec.stringData : object.spec.binaryData;
    const keys = Object.keys({ ...object.spec.data, ...others }).toSorted();
    return {
      entries: Object.fromEntries(
        keys.map((key) => [key, entryText(Buffer.from(valueIn(object, key) ?? '', 'base64'))]),
      ),
    };
  };
}

/**
 * A line that is not UTF-8 becomes a zero byte, which is neither a user nor the value of a header, so that the annotation
 * reports it. A binary value keeps its bytes, by which the annotation names the format of a certificate.
 */
function entryText(bytes: Buffer): string {
  try {
    return listText(bytes, { standIn: '\0' }).text;
  } catch (error) {
    if (error instanceof EncodingError) return pemText(bytes);
    throw error;
  }
}
