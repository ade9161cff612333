// What the gateway serves besides routes: the services of the mesh, and MQTT brokers.

import type { z } from 'zod';
import { readAnswers } from '#operator/fleet/publish/ask-fleet.ts';
import { askStates } from '#operator/fleet/replicas/fleet-states.ts';
import { readMesh } from '#operator/admin/traffic/mesh.ts';
import { readCalls } from '#operator/admin/traffic/mesh-calls.ts';
import { brokerHistory, historyAnswer, type BrokerPoint } from '#proxy/common/contract/reports/mqtt-questions.ts';
import { Refusal } from '#proxy/common/process/http-server.ts';
import type { Unit } from '#proxy/common/contract/units/units.ts';
import { keyOfUnit } from '#proxy/common/contract/units/names.ts';
import type { BrokerHistory, BrokerRow, CallGraph, Listing, MeshListing } from '../api.ts';
import { maySee, objectOf } from './catalogue.ts';
import { consoleLimits } from '../limits.ts';
import { coverageOf, matcher, pageOf, type listQuery } from './listing.ts';
import { visibleRoutes } from './nodes.ts';
import { stateRow } from './state-text.ts';
import type { ViewContext } from './view-context.ts';

type Query = z.infer<typeof listQuery>;

/** Only this many brokers of a page get their latest numbers, because each broker needs a separate query to the proxies. */
const maxCounted = 20;

export async function listMesh({ control, rights }: ViewContext, query: Query): Promise<MeshListing> {
  const { services, isPartial } = await readMesh(control.askFleet, control.compiler.units());
  const matches = matcher(query.q);
  const found = services.filter(({ name, object }) => rights.object(object) && matches(name.toLowerCase()));
  return { ...pageOf(found, query, (row) => row), isPartial };
}

/** A call is only shown to those who may see both of its ends. */
export async function listCalls(context: ViewContext, { q }: Query): Promise<CallGraph> {
  const { askFleet, compiler } = context.control;
  const routed = new Set(visibleRoutes(context).flatMap(({ pipelines }) => pipelines));
  const mesh = await readMesh(askFleet, compiler.units());
  const services = mesh.services.filter(({ object }) => context.rights.object(object));
  const { calls, isPartial } = await readCalls(askFleet, { ...mesh, services }, routed);
  const matches = matcher(q);
  const page = pageOf(
    calls.filter(({ from, to }) => matches(from) || matches(to)),
    { offset: 0, limit: consoleLimits.graphCalls },
    ({ from, to, isCleartext, requests, errors, failures, meanMs }) => ({
      from,
      to,
      isCleartext,
      rate: requests,
      errorRate: errors,
      failureRate: failures,
      meanMs: meanMs ?? 0,
    }),
  );
  return { ...page, isPartial };
}

export async function showBroker(context: ViewContext, { id }: { readonly id: string }): Promise<BrokerHistory> {
  if (!visibleBrokers(context).some(({ name }) => name === id))
    throw new Refusal(404, 'This broker does not exist any more.');
  const asked = await context.control.askFleet('mqttHistory', { object: keyOfUnit(id) });
  const { answers, missing } = readAnswers(asked, historyAnswer);
  const length = Math.max(0, ...answers.map(({ value }) => value.points.length));
  const isShared = answers.some(({ value }) => value.shared);
  const points = Array.from({ length }, (_, age) => {
    const all = (field: keyof BrokerPoint): number[] => answers.map(({ value }) => value.points[age]?.[field] ?? 0);
    const sum = (field: keyof BrokerPoint): number => all(field).reduce((total, one) => total + one, 0);
    // Every proxy reports the whole content of a shared store.
    const stored = (field: keyof BrokerPoint): number => (isShared ? Math.max(...all(field)) : sum(field));
    const rates = { received: sum('received'), sent: sum('sent'), dropped: sum('dropped') };
    const store = { sessions: stored('sessions'), queued: stored('queued'), retained: stored('retained') };
    return { time: context.now() - age * brokerHistory.stepMs, connections: sum('connections'), ...rates, ...store };
  });
  return { points: points.toReversed(), coverage: coverageOf({ proxies: answers.length, missing }, context.rights) };
}

export function visibleBrokers({ catalogue, rights }: ViewContext): Unit<'broker'>[] {
  return catalogue.all('broker').filter((unit) => maySee(rights, unit));
}

export async function listBrokers(context: ViewContext, query: Query): Promise<Listing<BrokerRow>> {
  const { catalogue, control } = context;
  const page = await askStates(control.askFleet);
  const { total, rows } = pageOf(visibleBrokers(context), query, (unit) => unit);
  const histories = await Promise.all(rows.slice(0, maxCounted).map(({ name }) => showBroker(context, { id: name })));
  const rowOf = (unit: Unit<'broker'>, index: number): BrokerRow => {
    const listeners = catalogue.usersOf(unit.name).filter(({ kind }) => kind === 'listener');
    const own = page.states.filter((state) => state.unit === unit.name);
    return {
      id: unit.name,
      object: objectOf(unit),
      listeners: listeners.map(({ name }) => catalogue.listenerLabel(name)),
      // The state of a healthy broker is the first to be cut from a full list.
      isRunning: own.length > 0 || (page.truncated && (histories[index]?.points.length ?? 0) > 0),
      states: own.filter(({ degraded }) => degraded).map((state) => stateRow(context, state, 1)),
      latest: histories[index]?.points.at(-1) ?? null,
    };
  };
  return { total, rows: rows.map(rowOf) };
}
