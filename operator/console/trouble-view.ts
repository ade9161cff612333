// Live states that refuse or divert requests. The graph cannot show all of them: an ejected server gets no requests, so it
// has no failures.

import { stateLines } from '#operator/commands/state-lines.ts';
import { askStates } from '#operator/peers/fleet-states.ts';
import type { Listing, Trouble } from './api.ts';
import { maySee, objectOf } from './catalogue.ts';
import type { ViewContext } from './view-context.ts';

const mostShown = 5;

export async function listTroubles({ catalogue, control, now, rights }: ViewContext): Promise<Listing<Trouble>> {
  const page = await askStates(control.askFleet);
  // With a total of one, the sentence names no proxies.
  const proxies = rights.proxies ? page.proxies : 1;
  const rows = page.states.flatMap((state) => {
    const unit = catalogue.unit(state.unit);
    if (!state.degraded || unit === undefined || !maySee(rights, unit)) return [];
    return { text: stateLines({ states: [state], proxies, truncated: false }, now()).join(''), object: objectOf(unit) };
  });
  return { total: rows.length, rows: rows.slice(0, mostShown) };
}
