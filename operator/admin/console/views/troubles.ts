// Degraded live states, such as an ejected server or a firewall that skips requests. Traffic statistics do not show these
// states, so a view must read them before it reports an object or a route as healthy.

import {
  lacksDegraded,
  mayHideUnits,
  overloadKind,
  type StatesPage,
} from '#proxy/common/contract/reports/live-state.ts';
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

/** The `kind` of a placeholder state, which stands for the states that did not fit into the proxies' list. */
export const unreportedKind = 'unreported';

/** Returns the proxies' states, plus a degraded placeholder for each pipeline whose states may have been cut. */
export async function readStates({ catalogue, control }: ViewContext): Promise<StatesPage> {
  const page = await askStates(control.askFleet);
  if (!lacksDegraded(page)) return page;
  const isHidden = mayHideUnits(page);
  const unknown = {
    object: '',
    pool: '',
    kind: unreportedKind,
    subject: 'its state',
    state: 'unknown',
    degraded: true,
    reason: 'more objects have problems than the proxies can list',
    until: null,
    proxies: page.proxies,
    hosts: page.states[0]?.hosts ?? [],
  };
  const hidden = catalogue.all('pipeline').filter(({ name }) => isHidden(name));
  return { ...page, states: [...page.states, ...hidden.map(({ name }) => ({ ...unknown, unit: name }))] };
}

/** Returns the degraded states of the units that the viewer may see. */
export async function readTroubles(context: ViewContext): Promise<UnitTrouble[]> {
  return troublesOf(context, await readStates(context));
}

/**
 * Returns the troubles for the start page. If the proxies have more problems than they can list, one row says so. The
 * placeholders of readStates() would fill the page with a row for each pipeline.
 */
export async function listTroubles(context: ViewContext): Promise<Listing<Trouble>> {
  const page = await askStates(context.control.askFleet);
  const text = 'The proxies have more problems than they can list, so some are not shown';
  const { rows, total } = firstTroubles(troublesOf(context, page));
  return lacksDegraded(page) ? { rows: [...rows, { text, object: null }], total: total + 1 } : { rows, total };
}

export function troublesOf({ catalogue, now, rights }: ViewContext, page: StatesPage): UnitTrouble[] {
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
