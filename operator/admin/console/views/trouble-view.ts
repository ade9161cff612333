// Live states that refuse or divert requests. The graph cannot show all of them: an ejected server gets no requests, so it
// has no failures.

import { askStates } from '#operator/fleet/replicas/fleet-states.ts';
import type { Listing, Trouble } from '../api.ts';
import { maySee, objectOf } from './catalogue.ts';
import { stateText } from './state-text.ts';
import type { ViewContext } from './view-context.ts';

const maxShown = 5;

export async function listTroubles({ catalogue, control, now, rights }: ViewContext): Promise<Listing<Trouble>> {
  const page = await askStates(control.askFleet);
  const rows = page.states.flatMap((state) => {
    const unit = catalogue.unit(state.unit);
    if (!state.degraded || unit === undefined || !maySee(rights, unit)) return [];
    return { text: stateText({ rights, now }, state, page.proxies), object: objectOf(unit) };
  });
  return { total: rows.length, rows: rows.slice(0, maxShown) };
}
