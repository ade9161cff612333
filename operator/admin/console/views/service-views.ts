// What the gateway serves besides routes: the services of the mesh, and MQTT brokers.

import type { z } from 'zod';
import { askStates } from '#operator/fleet/replicas/fleet-states.ts';
import { readMesh } from '#operator/admin/traffic/mesh.ts';
import type { Unit } from '#proxy/common/contract/units/units.ts';
import type { BrokerRow, Listing, MeshListing } from '../api.ts';
import { maySee, objectOf } from './catalogue.ts';
import { matcher, pageOf, type listQuery } from './listing.ts';
import { stateText } from './state-text.ts';
import type { ViewContext } from './view-context.ts';

type Query = z.infer<typeof listQuery>;

export async function listMesh({ control, rights }: ViewContext, query: Query): Promise<MeshListing> {
  const { services, isPartial } = await readMesh(control.askFleet, control.compiler.units());
  const matches = matcher(query.q);
  const found = services.filter(({ name, object }) => rights.object(object) && matches(name.toLowerCase()));
  return { ...pageOf(found, query, (row) => row), isPartial };
}

export function visibleBrokers({ catalogue, rights }: ViewContext): Unit<'broker'>[] {
  return catalogue.all('broker').filter((unit) => maySee(rights, unit));
}

export async function listBrokers(context: ViewContext, query: Query): Promise<Listing<BrokerRow>> {
  const { catalogue, control } = context;
  const page = await askStates(control.askFleet);
  return pageOf(visibleBrokers(context), query, (unit): BrokerRow => {
    const listeners = catalogue.usersOf(unit.name).filter(({ kind }) => kind === 'listener');
    const own = page.states.filter((state) => state.unit === unit.name).toSorted((a, b) => +b.degraded - +a.degraded);
    const states = own.map((state) => ({
      text: stateText(context, { ...state, object: '' }, 1),
      degraded: state.degraded,
    }));
    return {
      id: unit.name,
      object: objectOf(unit),
      listeners: listeners.map(({ name }) => catalogue.listenerLabel(name)),
      states,
    };
  });
}
