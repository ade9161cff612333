// Shows changes of objects with their verdicts: as a list in the Changes view and on an object's page, and as marks in charts.

import type { ChangedObject, ChangeRow } from '#operator/admin/console/api.ts';
import { clock, dateAndClock, plural, qualifiedName } from '../format.ts';
import { linkTo, objectLink } from '../state/address.ts';
import { useRead } from '../state/use-read.ts';
import { Badge, ObjectLink, Prose } from './basics.tsx';
import type { Mark } from './chart.tsx';

const verdicts = {
  watching: { tone: 'pending', name: 'watching' },
  good: { tone: 'ok', name: 'good' },
  bad: { tone: 'error', name: 'bad' },
  unknown: { tone: 'idle', name: 'cannot judge' },
} as const;

const none: readonly ChangeRow[] = [];

/** Returns the latest changes, newest first. `q` has search words, which must occur in a change's objects, hosts or verdict. */
export function useRecentChanges(q = ''): readonly ChangeRow[] {
  return useRead('/api/changes', { q, limit: 50 }).value?.rows ?? none;
}

export function markOf({ id, time, verdict, objects, moreObjects, text }: ChangeRow): Mark {
  const [first, ...others] = objects;
  const more = others.length + moreObjects;
  const what = first === undefined ? 'Objects changed' : `${first.kind} ${qualifiedName(first)} ${first.action}`;
  return {
    time,
    tone: verdicts[verdict].tone,
    text: `${clock(time)}: ${what}${more > 0 ? ` (+${more})` : ''}. ${text.replaceAll('`', '')}`,
    link: linkTo('changes', { id }),
  };
}

export function ChangeList({ rows, chosen = '' }: { readonly rows: readonly ChangeRow[]; readonly chosen?: string }) {
  return (
    <ol class="changes">
      {rows.map((change) => (
        <Change key={change.id} change={change} isChosen={change.id === chosen} />
      ))}
    </ol>
  );
}

function Change({ change, isChosen }: { readonly change: ChangeRow; readonly isChosen: boolean }) {
  const { time, verdict, text, objects, moreObjects, hosts, moreHosts, isProtective, blamed } = change;
  // A single edit needs no mark.
  const cause = blamed !== null && objects.length + moreObjects > 1 ? objectLink(blamed) : null;
  const { tone, name } = verdicts[verdict];
  const isRecent = Date.now() - time < 12 * 3_600_000;
  return (
    <li aria-current={isChosen} ref={isChosen ? scrollToItem : null}>
      <time class="muted" dateTime={new Date(time).toISOString()}>
        {isRecent ? clock(time) : dateAndClock(time)}
      </time>
      <Badge tone={tone}>{name}</Badge>
      <div>
        {objects.map((object) => (
          <Edit object={object} isCause={objectLink(object) === cause} />
        ))}
        {moreObjects > 0 && <p class="muted">and {plural(moreObjects, 'more object')}</p>}
        <p class={verdict === 'bad' ? 'toned error' : ''}>
          <Prose text={text} />
        </p>
        <p class="muted">
          {hosts.length > 0 && `Hosts: ${hosts.join(', ')}${moreHosts > 0 ? ` and ${moreHosts} more` : ''}. `}
          {isProtective && 'The change touches a protection or removes a route, so refusals may be intended.'}
        </p>
      </div>
    </li>
  );
}

function Edit({ object, isCause }: { readonly object: ChangedObject; readonly isCause: boolean }) {
  const { kind, action, fields, manager } = object;
  return (
    <div class="edit">
      {action === 'deleted' ? <s>{`${kind} ${qualifiedName(object)}`}</s> : <ObjectLink object={object} />}
      <span class="muted">{manager === '' ? action : `${action} by ${manager}`}</span>
      {isCause && <Badge tone="error">probable cause</Badge>}
      {fields.map((field) => (
        <code>{field}</code>
      ))}
    </div>
  );
}

function scrollToItem(item: HTMLElement | null): void {
  item?.scrollIntoView({ block: 'center' });
}
