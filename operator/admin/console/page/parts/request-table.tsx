// Failed and sampled requests. A request opens in a dialog, which stays unchanged while the list updates.

import { useState } from 'preact/hooks';
import type { RequestRow } from '#operator/admin/console/api.ts';
import { clock, duration } from '../format.ts';
import { linkTo } from '../state/address.ts';
import { Badge, Facts, ObjectLink, Prose, StatusCode } from './basics.tsx';
import { Dialog } from './controls.tsx';
import { Table, type Column } from './table.tsx';

export function RequestTable({ title, rows }: { readonly title: string; readonly rows: readonly RequestRow[] }) {
  const [opened, setOpened] = useState<RequestRow | null>(null);
  const columns: readonly Column<RequestRow>[] = [
    { title: 'Time', shape: 'narrow', cell: ({ time }) => <span class="muted">{clock(time)}</span> },
    { title: 'Status', shape: 'narrow', cell: ({ status }) => <StatusCode status={status} /> },
    {
      title: 'Request',
      cell: (row) => (
        <>
          <button type="button" class="plain request mono" onClick={() => setOpened(row)}>
            {requestLine(row)}
          </button>
          {row.requestId !== '' && <div class="muted mono">{row.requestId}</div>}
          {row.rewrittenPath !== undefined && (
            <div class="muted">
              rewritten to <span class="mono">{row.rewrittenPath}</span>
            </div>
          )}
        </>
      ),
    },
    { title: 'Outcome', phone: 'below', cell: (row) => <Outcome row={row} /> },
    { title: 'Object', phone: 'hidden', cell: ({ object }) => <ObjectLink object={object} /> },
    { title: 'Duration', phone: 'hidden', shape: 'number', cell: ({ durationMs }) => duration(durationMs) },
  ];
  return (
    <div class="card">
      <Table title={title} columns={columns} rows={rows} keyOf={({ id }) => id} />
      {opened !== null && <RequestDialog row={opened} onClose={() => setOpened(null)} />}
    </div>
  );
}

function requestLine({ method, host, path }: RequestRow): string {
  return `${method} ${host}${path}`.trim() || 'unreadable request';
}

export function Outcome({ row: { failure, pipeline, server, attempts } }: { readonly row: RequestRow }) {
  if (failure === null) {
    // A request can succeed although an attempt or a parallel branch has failed.
    const { failed = [], answered = [] } = Object.groupBy(attempts, ({ error, status }) =>
      error !== '' || status >= 500 ? 'failed' : 'answered',
    );
    const serversOf = (some: typeof attempts): string => [...new Set(some.map(({ endpoint }) => endpoint))].join(', ');
    return (
      <>
        {[pipeline, serversOf(answered)].filter((part) => part !== '').join(' → ')}
        {failed.length > 0 && <span class="toned error">{` ✕ ${serversOf(failed) || 'a call'} failed`}</span>}
      </>
    );
  }
  const { layer, code, detail, origin } = failure;
  const cause = detail || code;
  return (
    <>
      <Badge tone="idle">{layer}</Badge>{' '}
      <Prose
        text={
          origin === undefined || cause.startsWith(origin) ? cause : `${origin}: ${cause.replace(/^filter \S+: /, '')}`
        }
      />
      {server !== '' && <span class="muted"> · {server}</span>}
    </>
  );
}

function stepText({ filter, origin = filter, result, durationMs }: RequestRow['steps'][number]): string {
  return `${origin}${result === '' ? '' : ` → ${result}`}, ${duration(durationMs)}`;
}

function attemptText({ endpoint, status, error, durationMs }: RequestRow['attempts'][number]): string {
  return `${endpoint} → ${error === '' ? status : error}, ${duration(durationMs)}`;
}

function lines(texts: readonly string[]) {
  return texts.length === 0
    ? ''
    : texts.map((text) => (
        <p>
          <Prose text={text} />
        </p>
      ));
}

/** Headers such as Content-Length and Origin may have decided the result. */
function explanationLink({ method, scheme, host, path, client, headers }: RequestRow): string {
  // `https` is left out, because a load balancer may have passed the request to a port without TLS.
  const url = `${scheme === 'http' ? 'http://' : ''}${host}${path.split('?')[0]}`;
  return linkTo('why', {
    url,
    method,
    ip: client,
    headers: headers.map(([name, value]) => `${name}: ${value}`).join('\n'),
  });
}

function RequestDialog({ row, onClose }: { readonly row: RequestRow; readonly onClose: () => void }) {
  const { host, failure, object, headers } = row;
  return (
    <Dialog title="Request" onClose={onClose}>
      <p class="mono">
        <StatusCode status={row.status} /> {requestLine(row)}
      </p>
      <Facts
        facts={[
          ['Failure', failure === null ? '' : <Outcome row={row} />],
          ['Code', failure?.code ?? ''],
          [
            'Time',
            new Date(row.time).toLocaleString('en', { dateStyle: 'medium', timeStyle: 'long', hourCycle: 'h23' }),
          ],
          ['Duration', duration(row.durationMs)],
          ['Client', row.client],
          ['Consumer', row.consumer ?? ''],
          ['Operation', row.operationId ?? ''],
          ['Proxy', row.proxy],
          ['Object', object === null ? '' : <ObjectLink object={object} />],
          ['Pipeline', row.pipeline],
          ['Rewritten path', row.rewrittenPath ?? ''],
          ['Filters', lines(row.steps.map(stepText))],
          ['Attempts', lines(row.attempts.map(attemptText))],
          ['Request ID', row.requestId],
          ['Trace ID', row.traceId],
        ]}
      />
      {headers.length > 0 && <pre>{headers.map(([name, value]) => `${name}: ${value}\n`)}</pre>}
      {host !== '' && (
        <p>
          <a class="button primary" href={explanationLink(row)}>
            Explain this request
          </a>
        </p>
      )}
    </Dialog>
  );
}
