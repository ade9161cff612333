// Describes a live state in a sentence or a row, naming proxies only to viewers who may see them.

import { stateLines } from '#operator/admin/explain/state-lines.ts';
import type { ReportedState } from '#proxy/common/contract/reports/live-state.ts';
import type { StateRow } from '../api.ts';

interface Viewing {
  readonly rights: { readonly proxies: boolean };
  readonly now: () => number;
}

/** `total` is the number of proxies. If there is only one, the sentence does not list the affected proxies. */
export function stateText({ rights, now }: Viewing, state: ReportedState, total: number): string {
  const shown = { ...state, subject: subjectOf(rights, state) };
  return stateLines({ states: [shown], proxies: rights.proxies ? total : 1, truncated: false }, now()).join('');
}

export function stateRow({ rights }: Viewing, live: ReportedState, total: number): StateRow {
  const { pool, state, degraded, reason, until, proxies, hosts } = live;
  return {
    subject: subjectOf(rights, live),
    pool,
    state,
    degraded,
    reason,
    until: until === null ? null : Date.parse(until),
    where: rights.proxies && total > 1 ? `${proxies} of ${total} proxies, such as ${hosts[0]}` : '',
  };
}

/** The subject of a broker's state contains the proxy's hostname, so it is hidden from viewers who may not see proxies. */
function subjectOf(rights: Viewing['rights'], { kind, subject }: ReportedState): string {
  return kind === 'broker' && !rights.proxies ? 'broker' : subject;
}
