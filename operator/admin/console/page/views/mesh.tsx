import type { CallGraph, CallRow, MeshRow } from '#operator/admin/console/api.ts';
import { count, failureShare, toneOf } from '../format.ts';
import { CallGraphView } from '../graph/call-graph.tsx';
import { StatsLegend } from '../graph/edge-stats.tsx';
import { Badge, Card, Empty, Heading, Loaded, Notice, ObjectLink } from '../parts/basics.tsx';
import { Pager, Search, useListQuery } from '../parts/controls.tsx';
import { Table, type Column } from '../parts/table.tsx';
import { useRead, type Reading } from '../state/use-read.ts';

const columns: readonly Column<MeshRow>[] = [
  {
    title: 'Service',
    cell: ({ name, fault, withoutSidecar: [lacking, ...others] }) => (
      <>
        {name}
        {fault !== '' && <p class="muted">{fault}.</p>}
        {lacking !== undefined && (
          <p class="muted">{`No sidecar in Pod ${lacking}${others.length > 0 ? ` and ${count(others.length)} more` : ''}.`}</p>
        )}
      </>
    ),
  },
  { title: 'Mutual TLS', cell: Encryption },
  { title: 'Object', phone: 'hidden', cell: ({ object }) => <ObjectLink object={object} /> },
  { title: 'Versions of sidecars', phone: 'hidden', cell: ({ versions }) => versions.join(', ') || '–' },
  { title: 'Sidecars', phone: 'hidden', shape: 'number', cell: ({ sidecars }) => count(sidecars) },
  { title: 'Ready', shape: 'number', cell: ({ instances }) => (instances === null ? '–' : count(instances)) },
];

export function MeshView() {
  const query = useListQuery();
  const services = useRead('/api/mesh', query, 3000);
  const calls = useRead('/api/calls', { q: query.q }, 3000);
  const state: Column<MeshRow> = {
    title: 'State',
    shape: 'narrow',
    cell: (row) => stateOf(row, calls.value?.rows ?? []),
  };
  return (
    <>
      <Heading title="Mesh" about="Which services call each other, and the state of their sidecars.">
        <Search label="Search services" />
      </Heading>
      <Loaded reading={services}>
        {(listing) =>
          listing.total > 0 ? (
            <>
              {listing.isPartial && (
                <Notice tone="warning">
                  A replica of the operator did not answer, so its sidecars are not counted.
                </Notice>
              )}
              <Calls reading={calls} />
              <div class="card">
                <Table title="Services" columns={[state, ...columns]} rows={listing.rows} keyOf={({ name }) => name} />
                <Pager listing={listing} />
              </div>
            </>
          ) : (
            <Empty title={query.q === '' ? 'The mesh has no services' : 'No service matches'}>
              <p>Give a namespace the label easegress.megaease.com/mesh: enabled.</p>
            </Empty>
          )
        }
      </Loaded>
    </>
  );
}

function Calls({ reading }: { readonly reading: Reading<CallGraph> }) {
  return (
    <Loaded reading={reading}>
      {({ rows, total, isPartial }) => (
        <Card title="Calls in the last minute" aside={<StatsLegend latency="mean latency" />}>
          {total > 0 ? <CallGraphView rows={rows} /> : <p class="padded muted">No calls were reported.</p>}
          {total > 0 && (
            <p class="pager">Solid calls use mutual TLS. Dashed ones are in cleartext, wholly or in part.</p>
          )}
          {total > rows.length && (
            <p class="pager">{`${rows.length} of ${count(total)} edges are drawn. Search for a service to see its calls.`}</p>
          )}
          {isPartial && <p class="pager">Some calls are missing: a proxy or an operator did not report all of them.</p>}
        </Card>
      )}
    </Loaded>
  );
}

function stateOf({ name, fault, instances, sidecars }: MeshRow, calls: readonly CallRow[]) {
  if (fault !== '') return <Badge tone="error">out of date</Badge>;
  if (sidecars === 0) return <Badge tone="warning">no sidecar</Badge>;
  if (instances === 0) return <Badge tone="warning">no ready instance</Badge>;
  const incoming = calls.filter(({ to }) => to === name);
  const sum = (field: 'rate' | 'failureRate'): number => incoming.reduce((all, call) => all + call[field], 0);
  const traffic = { rate: sum('rate'), errorRate: 0, failureRate: sum('failureRate') };
  if (!['ok', 'idle'].includes(toneOf(traffic)))
    return <Badge tone={toneOf(traffic)}>{failureShare(traffic)} failed</Badge>;
  // The badge is not green, because `calls` may be incomplete, and the missing calls may be failing.
  return <Badge tone="idle">configured</Badge>;
}

function Encryption({ mode, encrypted }: MeshRow) {
  if (encrypted === 'all') return <Badge tone="ok">{mode}</Badge>;
  return <Badge tone="warning">{encrypted === 'some' ? 'partly cleartext' : 'cleartext'}</Badge>;
}
