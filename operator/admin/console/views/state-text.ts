// Describes a live state in a sentence, naming proxies only to viewers who may see them.

import { stateLines } from '#operator/admin/explain/state-lines.ts';
import type { ReportedState } from '#proxy/common/contract/reports/live-state.ts';

interface Viewing {
  readonly rights: { readonly proxies: boolean };
  readonly now: () => number;
}

/** `total` is the number of proxies. If there is only one, the sentence does not list the affected proxies. */
export function stateText({ rights, now }: Viewing, state: ReportedState, total: number): string {
  // The subject of a broker names the host of its proxy.
  const shown = state.kind === 'broker' && !rights.proxies ? { ...state, subject: 'broker' } : state;
  return stateLines({ states: [shown], proxies: rights.proxies ? total : 1, truncated: false }, now()).join('');
}
