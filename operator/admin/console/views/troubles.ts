// Degraded live states, such as an ejected server or a firewall that skips requests. Traffic statistics do not show these
// states, so a view must read them before it reports an object or a route as healthy.

import { overloadKind } from '#proxy/common/contract/reports/live-state.ts';
import { askStates } from '#operator/fleet/replicas/fleet-states.ts';
import type { Listing, Trouble } from '../api.ts';
import { maySee, objectOf } from './catalogue.ts';
import { stateText } from './state-text.ts';
import type { ViewContext } from './view-context.ts';

export interface UnitTrouble extends Trouble {
  readonly unit: string;
  /** The `kind` of the LiveState that the proxy has reported. */
  readonly kind: string;
}

/** Returns the degraded states of the units that the viewer may see. */
export async function readTroubles({ catalogue, control, now, rights }: ViewContext): Promise<UnitTrouble[]> {
  const page = await askStates(control.askFleet);
  return page.states.flatMap((state) => {
    const unit = catalogue.unit(state.unit);
    if (!state.degraded || unit === undefined || !maySee(rights, unit)) return [];
    const text = catalogue.withLabels([state.unit], stateText({ rights, now }, state, page.proxies));
    return { text, object: objectOf(unit), unit: state.unit, kind: state.kind };
  });
}

/** An overloaded proxy concerns every viewer. The reason may name the hosts of other tenants, so it needs the right to see proxies. */
export async function readOverloads({ control, now, rights }: ViewContext): Promise<string[]> {
  const { states, proxies } = await askStates(control.askFleet);
  return states
    .filter(({ kind }) => kind === overloadKind)
    .map((state) => stateText({ rights, now }, rights.proxies ? state : { ...state, reason: '' }, proxies));
}

const maxShown = 5;

export function firstTroubles(all: readonly Trouble[]): Listing<Trouble> {
  return { total: all.length, rows: all.slice(0, maxShown).map(({ text, object }) => ({ text, object })) };
}
