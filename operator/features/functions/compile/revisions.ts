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

/** Null if the object is not a revision of a function. */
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
}

const allToLatest: FunctionSpec['traffic'] = [{ latest: true, percent: 100 }];

/**
 * One entry for each revision with a share or a tag. `latest` is the newest revision that has been ready; until there is one,
 * requests wait for the newest. It also gets the share of a revision that is missing or has never been ready.
 */
export function sharesOf(
  traffic: FunctionSpec['traffic'],
  revisions: readonly Pick<RevisionClaim, 'name' | 'ready'>[],
): Share[] {
  const latest = revisions.findLast(({ ready }) => ready) ?? revisions.at(-1);
  if (latest === undefined) return [];
  const shares = new Map(revisions.map(({ name }) => [name, { name, percent: 0, tags: new Array<string>() }]));
  for (const { revision, percent, tag } of traffic.length === 0 ? allToLatest : traffic) {
    const named = revision === undefined ? latest : revisions.find(({ name }) => name === revision);
    const serving = shares.get((named?.ready === true ? named : latest).name);
    if (serving !== undefined) serving.percent += percent;
    if (named !== undefined && tag !== undefined) shares.get(named.name)?.tags.push(tag);
  }
  return [...shares.values()].filter(({ percent, tags }) => percent > 0 || tags.length > 0);
}
