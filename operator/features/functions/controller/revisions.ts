// Which revisions a function should have, and which of them get its requests. Pure; folder.ts and cluster.ts carry out the
// steps.

import { sameValue } from '#proxy/common/primitives/same-value.ts';
import { sharesOf } from '../compile/revisions.ts';
import { functionLabel, revisionName, revisionNumber } from '../resources/revision.ts';
import type { FunctionSpec } from '../resources/spec.ts';
import type { FunctionTemplate } from '../resources/template.ts';
import type { Problem } from './backend.ts';
import type { KnownFunction, Revision } from './table.ts';

export interface NewRevision {
  readonly name: string;
  readonly labels: Readonly<Record<string, string>>;
  readonly body: { readonly revision: number; readonly data: FunctionTemplate };
}

export type RevisionStep =
  | { readonly type: 'create'; readonly revision: NewRevision }
  | { readonly type: 'mark' | 'delete'; readonly revision: Revision };

export interface TrafficShare {
  readonly revision: string;
  readonly latest: boolean;
  readonly percent: number;
  readonly tag?: string;
}

/** The maximum that the CRD allows in `status.traffic`. */
export const maxShares = 16;

/** `isUp`: whether an instance of the revision is ready now. */
export function revisionSteps(known: KnownFunction, isUp: (revision: Revision) => boolean): RevisionStep[] {
  const { name, spec, template, revisions } = known;
  if (spec === null || spec.refused) return [];
  const steps: RevisionStep[] = [];
  if (template !== null && currentRevision(known) === undefined && awaitedRevision(known) === null) {
    const number = nextNumber(known);
    const body = { revision: number, data: template };
    steps.push({
      type: 'create',
      revision: { name: revisionName(name, number), labels: { [functionLabel]: name }, body },
    });
  }
  for (const revision of revisions) if (!revision.ready && isUp(revision)) steps.push({ type: 'mark', revision });
  // The revision before the latest may still have requests in flight.
  const inUse = new Set([...revisions.slice(0, 1), ...revisions.filter(({ ready }) => ready).slice(0, 2)]);
  const old = revisions.filter((each) => !inUse.has(each) && !spec.traffic.some((to) => to.revision === each.name));
  for (const revision of old.slice(spec.revisionHistoryLimit)) steps.push({ type: 'delete', revision });
  return steps;
}

/** The next revision number. Numbers are never reused, because `traffic` may still name a revision that was lost. */
function nextNumber(known: KnownFunction): number {
  const {
    name,
    lastRevision,
    revisions: [newest],
  } = known;
  const used = newest === undefined ? pinnedNames(known).map((each) => revisionNumber(name, each)) : [newest.number];
  return Math.max(lastRevision, ...used) + 1;
}

/** With Knative, `traffic` names Knative's own revisions. */
function pinnedNames({ spec }: KnownFunction): string[] {
  return spec === null || spec.runtime === 'knative' ? [] : spec.traffic.flatMap(({ revision }) => revision ?? []);
}

/**
 * Set if a function that pins revisions was restored before them. Creating a revision now would send the pinned traffic
 * to the latest code.
 */
export function awaitedRevision(known: KnownFunction): Problem | null {
  const [pinned] = known.lastRevision > 0 && known.revisions.length === 0 ? pinnedNames(known) : [];
  if (pinned === undefined) return null;
  const message = `revision ${pinned} is lost; restore its ControllerRevision, or remove it from \`traffic\` to serve the current code`;
  return { reason: 'RevisionNotFound', message };
}

/** The newest revision, if it matches the current spec. */
export function currentRevision({ template, revisions: [newest] }: KnownFunction): Revision | undefined {
  return template !== null && sameValue(newest?.template, template) ? newest : undefined;
}

export function latestReady(revisions: readonly Revision[]): Revision | undefined {
  return revisions.find(({ ready }) => ready);
}

export function trafficOf({ traffic }: FunctionSpec, revisions: readonly Revision[]): TrafficShare[] {
  const configured: FunctionSpec['traffic'] = traffic.length === 0 ? [{ latest: true, percent: 100 }] : traffic;
  const shares = configured.flatMap((entry) =>
    sharesOf([entry], revisions.toReversed()).map(({ name, percent, tags: [tag] }) => ({
      revision: name,
      latest: name !== entry.revision,
      percent,
      ...(tag === undefined ? {} : { tag }),
    })),
  );
  return shares.slice(0, maxShares);
}

/** Names of the revisions that requests can reach. */
export function routedRevisions({ traffic }: FunctionSpec, revisions: readonly Revision[]): ReadonlySet<string> {
  return new Set(sharesOf(traffic, revisions.toReversed()).map(({ name }) => name));
}
