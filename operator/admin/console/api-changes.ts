// The response of /api/changes: which objects were edited, and how each change affected the traffic of the hosts that it
// concerns. `easegress changes -o json` prints this response.

import type { Listing, ObjectRef } from './api-parts.ts';

/** The edits of one namespace that followed each other within five seconds. */
export interface ChangeRow {
  /** Each operator replica has its own history and its own IDs. */
  readonly id: string;
  /** Empty for cluster-scoped objects. */
  readonly namespace: string;
  /** When the operator saw the first and the last edit. */
  readonly time: number;
  readonly lastEdit: number;
  readonly objects: readonly ChangedObject[];
  /** Edited objects that are not listed, because there are too many or the user may not read them. */
  readonly moreObjects: number;
  /** The affected hosts as they are configured, such as `shop.example` or `*.shop.example`. `*:8080` means any host on that port. */
  readonly hosts: readonly string[];
  readonly moreHosts: number;
  /** `watching`: no verdict yet. `unknown`: the change cannot be judged, which does not mean that it is harmless. */
  readonly verdict: 'watching' | 'good' | 'bad' | 'unknown';
  /** The verdict in complete sentences. Names of filters are in backticks. */
  readonly text: string;
  /** The object whose edit probably caused the errors of a bad verdict. The object may have been deleted. */
  readonly blamed: ObjectRef | null;
  /** The verdict is bad, less than 15 minutes old, and the errors have not stopped. */
  readonly isProblem: boolean;
  /** The errors have lasted longer than the host's usual bursts, and have not stopped. */
  readonly isLasting: boolean;
  /** The change touches a protection or removes a route. Refused requests may be intended, so never advise a rollback. */
  readonly isProtective: boolean;
}

export interface ChangedObject extends ObjectRef {
  readonly action: 'created' | 'changed' | 'deleted';
  /** The first few changed fields, such as `spec.rules[0].host`. Values are never kept. */
  readonly fields: readonly string[];
  /** The field manager that made the edit, such as `helm`. Empty if that is not known, as for files and deletions. */
  readonly manager: string;
}

/** Newest first. */
export interface ChangeListing extends Listing<ChangeRow> {
  readonly now: number;
  /** When this operator replica started. The history has no changes from before that time. */
  readonly historySince: number;
  /** Changes that were last edited up to this time may be missing, because the history is full. */
  readonly droppedUntil?: number;
}
