// Decides what a session sends next, from its position and the current view. It uses no sockets, clock or units.
// Sessions call it after every event, so a call at the wrong moment is harmless.
//
//   lost ──▶ needTable        the history does not reach back to where the proxy stands
//   live ──▶ at once          also while a change is under way; new endpoints arrive before the units that use them
//   change ─▶ one at a time   the next is worked out when this one was acknowledged, so a slow proxy skips versions;
//                             an empty one asks whether first endpoints have arrived
//   gone ──▶ when quiet       live units that left are removed after the units that used them

import type { Changed } from '../views/history.ts';

export interface Position {
  /** False before hello and while waiting for a table. */
  readonly open: boolean;
  /** The outlet is applying backpressure. */
  readonly full: boolean;
  /** A change has started and is not acknowledged yet. */
  readonly changing: boolean;
  /** Nothing was acknowledged on this connection yet, so a change is due even if it is empty. */
  readonly first: boolean;
  /** Endpoints got their first addresses after the last change, so its ack does not confirm that they arrived. */
  readonly unconfirmed: boolean;
  /** Names to send in addition to those from the history, found by comparing tables. */
  readonly owed: Changed;
  /** Live names that left the view. */
  readonly gone: ReadonlySet<string>;
}

export interface ViewNews {
  /** The view's changes since such units were last sent; null = the history is too short. */
  readonly versioned: ReadonlySet<string> | null;
  readonly live: ReadonlySet<string> | null;
}

export type NextStep =
  | { readonly kind: 'wait' }
  | { readonly kind: 'needTable' }
  | { readonly kind: 'live'; readonly names: ReadonlySet<string> }
  | { readonly kind: 'change'; readonly names: ReadonlySet<string> }
  | { readonly kind: 'removeLive'; readonly names: ReadonlySet<string> };

const wait: NextStep = { kind: 'wait' };

export function nextStep(position: Position, news: ViewNews): NextStep {
  if (!position.open || position.full) return wait;
  if (news.live === null || news.versioned === null) return position.changing ? wait : { kind: 'needTable' };
  const live = union(position.owed.live, news.live);
  if (live.size > 0) return { kind: 'live', names: live };
  if (position.changing) return wait;
  const versioned = union(position.owed.versioned, news.versioned);
  if (position.first || position.unconfirmed || versioned.size > 0) return { kind: 'change', names: versioned };
  if (position.gone.size > 0) return { kind: 'removeLive', names: position.gone };
  return wait;
}

function union(a: ReadonlySet<string>, b: ReadonlySet<string>): ReadonlySet<string> {
  if (a.size === 0) return b;
  return b.size === 0 ? a : new Set([...a, ...b]);
}
