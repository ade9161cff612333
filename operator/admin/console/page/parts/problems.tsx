// The top of the start page: what is failing or has slowed down, since when, and why.

import type { ProblemRow } from '#operator/admin/console/api.ts';
import { clock, plural } from '../format.ts';
import { linkTo, linkWith } from '../state/address.ts';
import { useRead } from '../state/use-read.ts';
import { Badge, Card, ObjectLink, Prose } from './basics.tsx';

const tones = { failing: 'error', slower: 'warning', refusing: 'warning', slow: 'warning', recovered: 'ok' } as const;
/** More would push the graph off the screen. */
const maxOpen = 3;

export function Problems() {
  const rows = useRead('/api/problems', {}, 5000).value ?? [];
  if (rows.length === 0) return null;
  const list = (some: readonly ProblemRow[]) => (
    <ul class="list problems">
      {some.map((row) => (
        <Problem key={`${row.kind} ${row.id}`} problem={row} />
      ))}
    </ul>
  );
  return (
    <Card title="Problems" aside={<a href={linkTo('failures', { kind: 'error' })}>See the failed requests</a>}>
      {list(rows.slice(0, maxOpen))}
      {rows.length > maxOpen && (
        <details>
          <summary>{plural(rows.length - maxOpen, 'more problem')}</summary>
          {list(rows.slice(maxOpen))}
        </details>
      )}
    </Card>
  );
}

function Problem({ problem }: { readonly problem: ProblemRow }) {
  const { id, kind, label, object, moreRoutes, symptom, cause, changes, lastFailure } = problem;
  return (
    <li>
      <Badge tone={tones[kind]}>{kind}</Badge>
      <div>
        <p>
          <a href={linkWith({ focus: id })}>{label}</a>
          {object !== null && ' of '}
          {object !== null && <ObjectLink object={object} />}
          {moreRoutes > 0 && ` and ${plural(moreRoutes, 'more route')}`}: {symptom}, {periodOf(problem)}.
        </p>
        {cause !== null && (
          <p>
            <strong>Cause:</strong> {cause.object !== null && <ObjectLink object={cause.object} />}
            {cause.object !== null && ': '}
            <Prose text={cause.text} />
          </p>
        )}
        {changes.map(({ what, time }) => (
          <p>
            <strong>Changed at {clock(time)}:</strong> {what}
          </p>
        ))}
        {lastFailure !== '' && <p class="muted">Last: {lastFailure}</p>}
      </div>
    </li>
  );
}

/** The history has steps of 15 seconds, so times are shown without seconds. */
function periodOf({ since, until }: ProblemRow): string {
  const minute = (time: number): string => clock(time).slice(0, 5);
  if (until !== null) return `${since === null ? '' : `from ${minute(since)} `}until ${minute(until)}`;
  return since === null ? 'for 15 minutes or more' : `since ${minute(since)}`;
}
