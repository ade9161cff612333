// The revisions of a function, and how its `traffic` divides requests among them.

import { functionLabel, readyLabel, revisionName } from '../resources/revision.ts';
import type { FunctionSpec } from '../resources/spec.ts';
import type { FunctionRuntime } from '../resources/template.ts';
import type { TypedObject } from '#operator/resources/typed-object.ts';
import type { InputKind, Reader } from '#operator/compile/engine/graph.ts';
import type { Group } from '#operator/compile/engine/group.ts';

export interface RevisionClaim {
  readonly name: string;
  readonly runtime: FunctionRuntime;
  /** Whether the revision has ever been ready. */
  readonly ready: boolean;
}

/** Oldest first. Key: `namespace/name` of the function. */
export const functionRevisions: InputKind<Group<RevisionClaim> | null> = {
  name: 'function-revisions',
  level: 0,
  absent: null,
};

/** Assigns a ControllerRevision to its function. Null if the object is not a revision of a function. */
export function revisionClaim({ namespace, name, labels, spec }: TypedObject<'ControllerRevision'>) {
  const owner = labels[functionLabel];
  if (owner === undefined || name !== revisionName(owner, spec.revision)) return null;
  const value: RevisionClaim = { name, runtime: spec.data.runtime, ready: labels[readyLabel] === 'true' };
  return { key: `${namespace}/${owner}`, member: String(spec.revision).padStart(16, '0'), value };
}

/** Oldest first. Revisions of another runtime are left over from an earlier function with this name. */
export function revisionsOf(read: Reader, { namespace, name, spec }: TypedObject<'FunctionSpec'>): RevisionClaim[] {
  const all = Array.from(read.get(functionRevisions, `${namespace}/${name}`)?.entries() ?? [], ([, claim]) => claim);
  return all.filter(({ runtime }) => runtime === spec.runtime);
}

export interface Share {
  readonly name: string;
  readonly percent: number;
  readonly tags: readonly string[];
  /** Set if `traffic` names a revision that does not exist. The requests of this share get 503. */
  readonly lost?: true;
}

const allToLatest: FunctionSpec['traffic'] = [{ latest: true, percent: 100 }];

/**
 * Returns one entry for each revision with a share or a tag. `latest` means the newest revision that has been ready;
 * until there is one, requests wait for the newest. The latest revision also gets the share of a newer revision that
 * has never been ready, including the `upcoming` one, which is about to be created. It never gets the share of an older
 * or a lost revision, because that would undo a rollback.
 */
export function sharesOf(
  traffic: FunctionSpec['traffic'],
  revisions: readonly Pick<RevisionClaim, 'name' | 'ready'>[],
  upcoming?: string,
): Share[] {
  const names = revisions.map(({ name }) => name);
  const latest = (revisions.findLast(({ ready }) => ready) ?? revisions.at(-1))?.name;
  const newer = [...names.slice(names.indexOf(latest ?? '') + 1), upcoming];
  const shares = new Map(names.map((name) => [name, { name, percent: 0, tags: new Array<string>() }]));
  const shareOf = (name: string) => shares.getOrInsertComputed(name, () => ({ name, percent: 0, tags: [] }));
  for (const { revision = latest, percent, tag } of traffic.length === 0 ? allToLatest : traffic) {
    if (revision === undefined) continue;
    shareOf(newer.includes(revision) ? (latest ?? revision) : revision).percent += percent;
    if (tag !== undefined && revision !== upcoming) shareOf(revision).tags.push(tag);
  }
  return [...shares.values()]
    .filter(({ percent, tags }) => percent > 0 || tags.length > 0)
    .map((share) => (names.includes(share.name) ? share : { ...share, lost: true }));
}
