// Compiles around inputs that the source could not read (proxy/common/contract/units/unread.ts).
//
// An unread Secret or ConfigMap has no parsed value, so a step that ignores this file fails closed. A step that calls
// placeholderFor() emits the units that it would emit with the content, and proxies keep their builds of them.
// fleet/publish/views/unread-marks.ts turns the references that are recorded here into stamps and marks.

import { keyOf, type ObjectKey, type RawObject, titleOf } from '#operator/resources/object.ts';
import { placeholderOf, type UnreadPolicies } from '#proxy/common/contract/units/unread.ts';
import { sameValue } from '#proxy/common/primitives/same-value.ts';
import { type CellChange, type CellKind, type InputKind, levels, type Reader } from './engine/graph.ts';
import { objects, withMetadata } from './engine/inputs.ts';
import type { CompileDelta, ContentReference } from './result.ts';

/**
 * Returns the text that stands for the content of `target` while it is unread, and otherwise null. Call it for readable
 * objects too, after the check of grants: the stamp of `referrer` covers exactly the references that were passed here.
 */
export function placeholderFor(read: Reader, referrer: ObjectKey, target: ObjectKey): string | null {
  const raw = read.get(objects, keyOf(target))?.raw;
  if (raw?.version === undefined) return null;
  read.hold(referenceCell, `${keyOf(referrer)} ${keyOf(target)}`);
  return isUnreadFor(read, keyOf(referrer), raw) ? placeholderOf(keyOf(referrer)) : null;
}

/** Content is also unread for a single referrer that was created or edited while the content was outdated. */
function isUnreadFor(read: Reader, referrer: string, target: RawObject): boolean {
  return target.unread === true || read.get(objects, referrer)?.raw?.unreadInputs?.includes(keyOf(target)) === true;
}

/** The end of a message that begins with the title of an unread object. */
export const unreadFault = "cannot be read from the API server at the moment; the operator's log has the cause";

/** For a certificate. Proxies keep it even if its Secret has changed, so a readable Secret needs no stamp. */
export function certificatePlaceholder(read: Reader, secret: string): string | null {
  const raw = read.get(objects, `Secret/${secret}`)?.raw;
  return raw?.unread === true ? placeholderFor(read, raw, raw) : null;
}

/** Key: the object keys of the referrer and of the Secret or ConfigMap, with a space between them. */
const referenceCell: CellKind<ContentReference | null> = {
  name: 'reference',
  level: levels.lookups,
  same: sameValue,
  compute(key, read) {
    const [referrer = '', target = ''] = key.split(' ');
    const raw = withMetadata(read, target)?.raw;
    if (raw === undefined) return null;
    // The spec of an unread object is unknown, so an object that is its own referrer is stamped by its version alone.
    const inputs = referrer === target ? '' : (read.get(objects, referrer)?.source.inputs ?? '');
    return {
      referrer,
      inputs,
      target,
      title: titleOf(raw),
      version: raw.version ?? '',
      isUnread: isUnreadFor(read, referrer, raw),
      isOutdated: raw.outdated === true,
    };
  },
};

/** The internal object by which the source reports the kinds of policies that it could not list. Its spec is UnreadPolicies. */
export const unreadPoliciesKey = { kind: 'UnreadPolicies', namespace: '', name: 'all' } as const;

/** Key: ``. */
export const unreadPolicies: InputKind<UnreadPolicies | null> = { name: 'unread-policies', level: 0, absent: null };

/** Passes the input on to the result of compile. Key: ``. */
export const unreadPoliciesCell: CellKind<UnreadPolicies | null> = {
  name: 'unread-policies-output',
  level: levels.lookups,
  same: sameValue,
  compute: (_, read) => read.get(unreadPolicies, ''),
};

export function unreadChanges(changes: readonly CellChange[]): Pick<CompileDelta, 'references' | 'unreadPolicies'> {
  const references = new Map<string, ContentReference | null>();
  let policies: Pick<CompileDelta, 'unreadPolicies'> = {};
  // Type-safe because each kind of cell has one type of value.
  for (const { kind, key, before, after = null } of changes) {
    if (kind === referenceCell.name) references.set(key, after as ContentReference | null);
    if (kind === unreadPoliciesCell.name && (before ?? null) !== after)
      policies = { unreadPolicies: after as UnreadPolicies | null };
  }
  return { ...(references.size > 0 && { references }), ...policies };
}
