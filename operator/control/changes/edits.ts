// Describes the edit of one object by the paths of its changed fields. Values are never kept.

import { isMapping, type Mapping, memberOf } from '#proxy/common/primitives/mapping.ts';
import { sameValue } from '#proxy/common/primitives/same-value.ts';
import { redactedText } from '#proxy/common/primitives/schema/redact.ts';
import { truncated } from '#proxy/common/primitives/text/wording.ts';
import type { Kinds } from '#operator/resources/kind.ts';
import type { ObjectKey, RawObject } from '#operator/resources/object.ts';
import { redactedObject } from '#operator/resources/redacted.ts';

export interface Edit extends ObjectKey {
  readonly action: 'created' | 'changed' | 'deleted';
  /** The first few changed fields, such as `spec.rules[0].host`. */
  readonly fields: readonly string[];
  /** The field manager that made the edit, such as `helm`. Empty if that is not known, as for files and deletions. */
  readonly manager: string;
}

/** An object before and after one compile. At least one of the two versions exists. */
export interface Versions extends ObjectKey {
  readonly before: RawObject | undefined;
  readonly after: RawObject | undefined;
}

const maxFields = 10;
const maxPathLength = 200;

/** An edit without its fields and its manager. */
export function bareEditOf({ kind, namespace, name, before, after }: Versions): Edit {
  const action = after === undefined ? 'deleted' : before === undefined ? 'created' : 'changed';
  return { kind, namespace, name, action, fields: [], manager: '' };
}

export function editOf(versions: Versions, kinds: Kinds): Edit {
  const { kind, before, after } = versions;
  const edit = { ...bareEditOf(versions), manager: managerOf(versions) };
  if (before === undefined || after === undefined) return edit;
  const fields: string[] = [];
  const compare = (path: string, old: unknown, now: unknown, shown: unknown): void => {
    if (fields.length >= maxFields || sameValue(old, now)) return;
    // Below a redacted field, even the keys may be credentials.
    if (isMapping(old) && isMapping(now) && isMapping(shown) && !mayHoldSecrets(shown)) {
      for (const key of Object.keys({ ...old, ...now }))
        compare(path + stepOf(key), memberOf(old, key), memberOf(now, key), memberOf(shown, key));
    } else if (Array.isArray(old) && Array.isArray(now) && Array.isArray(shown) && old.length === now.length) {
      for (const index of now.keys()) compare(`${path}[${index}]`, old[index], now[index], shown[index]);
    } else fields.push(truncated(path, maxPathLength));
  };
  if (kinds.get(kind)?.body === 'spec')
    compare(
      'spec',
      before.spec,
      after.spec,
      memberOf(redactedObject({ ...after, spec: changedRules(before, after) }, kinds), 'spec'),
    );
  for (const part of ['annotations', 'labels'] as const)
    compare(`metadata.${part}`, before[part], after[part], { ...before[part], ...after[part] });
  return { ...edit, fields };
}

/**
 * A write that only removes fields leaves no trace in `managedFields`, whose latest entry is then that of an earlier
 * writer. The time alone does not tell, because `before` lacks earlier writes that changed nothing for the gateway.
 */
function managerOf({ before, after }: Versions): string {
  if (after?.lastWrite === undefined) return '';
  const { manager, time } = after.lastWrite;
  if (before === undefined) return manager;
  const setsField = (['spec', 'annotations', 'labels'] as const).some((part) => setsValue(before[part], after[part]));
  return setsField && time > (before.lastWrite?.time ?? '') ? manager : '';
}

function setsValue(old: unknown, now: unknown): boolean {
  if (sameValue(old, now)) return false;
  if (Array.isArray(old) && Array.isArray(now))
    return old.length === now.length ? now.some((item, index) => setsValue(old[index], item)) : now.length > old.length;
  return !isMapping(old) || !isMapping(now) || Object.keys(now).some((key) => setsValue(memberOf(old, key), now[key]));
}

/** Combines two edits of one object within the same change. */
export function joinEdits(first: Edit, second: Edit): Edit {
  if (second.action === 'deleted') return second;
  const manager = first.manager === second.manager ? first.manager : '';
  if (first.action === 'created') return { ...second, action: 'created', fields: [], manager: first.manager };
  const fields = [...new Set([...first.fields, ...second.fields])].slice(0, maxFields);
  return { ...second, action: 'changed', fields, manager };
}

/**
 * Returns the new spec with null in place of each unchanged rule, because redacting thousands of rules would slow down
 * every edit. If the number of rules has changed, the list is reported as a whole, so all rules become null.
 */
function changedRules({ spec: { rules: old } }: RawObject, { spec }: RawObject): RawObject['spec'] {
  const { rules } = spec;
  if (!Array.isArray(old) || !Array.isArray(rules)) return spec;
  const isShifted = old.length !== rules.length;
  return {
    ...spec,
    rules: rules.map((rule: unknown, index) => (isShifted || sameValue(old[index], rule) ? null : rule)),
  };
}

/**
 * Whether all values of a mapping are redacted. An empty mapping counts too, because its former members may have been
 * secrets.
 */
function mayHoldSecrets(shown: Mapping): boolean {
  return Object.values(shown).every((value) => value === redactedText);
}

function stepOf(key: string): string {
  return /^\w+$/.test(key) ? `.${key}` : `[${JSON.stringify(key)}]`;
}
