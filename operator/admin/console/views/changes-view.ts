// The history of changes, without what the viewer may not see. A viewer sees a change if they may read one of the edited
// objects, or an object in the change's namespace that routes one of the affected hosts.

import { z } from 'zod';
import { type Change, changeLimits } from '#operator/control/changes/change.ts';
import { verdictText } from '#operator/control/changes/verdict-text.ts';
import { keyOf } from '#operator/resources/object.ts';
import type { ChangeListing, ChangeRow, ObjectRef } from '../api.ts';
import { listQuery, matcher, pageOf } from './listing.ts';
import type { ViewContext } from './view-context.ts';

export const changesQuery = listQuery.extend({ namespace: z.string().max(253).default('') });

export function listChanges(context: ViewContext, query: z.infer<typeof changesQuery>): ChangeListing {
  const { history } = context.control;
  const now = context.now();
  const offset = now - history.now();
  const matches = matcher(query.q);
  const rows = history
    .list()
    .filter(({ namespace }) => query.namespace === '' || namespace === query.namespace)
    .flatMap((change) => rowOf(change, context, offset) ?? [])
    .filter(({ objects, hosts, verdict }) =>
      matches([...objects.map(keyOf), ...hosts, verdict].join(' ').toLowerCase()),
    );
  const listing = { ...pageOf(rows, query, (row) => row), now, historySince: Math.round(history.since + offset) };
  const dropped = history.droppedUntil(query.namespace);
  return dropped === null ? listing : { ...listing, droppedUntil: Math.round(dropped + offset) };
}

/** `offset` turns the history's times into milliseconds since 1970. Null if the viewer may not see the change. */
function rowOf(change: Change, { rights, control }: ViewContext, offset: number): ChangeRow | null {
  const { id, namespace, verdict, isProblem, isLasting, isProtective, blame } = change;
  const mayRead = (object: ObjectRef): boolean => rights.object(object);
  const objects = [...change.edits.values()].filter(mayRead);
  const hosts = [...change.watches.values()]
    .map(({ effect }) => effect)
    .filter(({ routedBy }) => routedBy.some(mayRead));
  const hasRoute = hosts.some(({ routedBy }) => routedBy.some((one) => one.namespace === namespace && mayRead(one)));
  if (objects.length === 0 && !hasRoute) return null;
  const listed = [...new Set(hosts.map(({ name }) => name))].slice(0, changeLimits.listedHosts);
  const blamed = blame !== null && mayRead(blame.edit) ? blame.edit : null;
  return {
    id,
    namespace,
    time: Math.round(change.startedAt + offset),
    lastEdit: Math.round(change.editedAt + offset),
    objects,
    moreObjects: change.edits.size + change.omittedEdits - objects.length,
    hosts: listed,
    moreHosts: change.hostCount - listed.length,
    verdict,
    text: verdictText(change, control.history.now(), mayRead),
    blamed: blamed && { kind: blamed.kind, namespace: blamed.namespace, name: blamed.name },
    isProblem,
    isLasting,
    isProtective,
  };
}
