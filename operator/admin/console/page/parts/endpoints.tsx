import type { EndpointListing, WindowName } from '#operator/admin/console/api.ts';
import { count, duration, failureShare, rate } from '../format.ts';
import { useParam } from '../state/address.ts';
import { useRead } from '../state/use-read.ts';
import { Card, CoverageNotice, Loaded } from './basics.tsx';
import { Choices } from './controls.tsx';
import { type Column, Table } from './table.tsx';

const orders = [
  ['', 'Busiest'],
  ['latency', 'Slowest'],
  ['failures', 'Most failing'],
] as const;

const columns: readonly Column<EndpointListing['rows'][number]>[] = [
  { title: 'Endpoint', cell: ({ name }) => <span class="mono">{name}</span> },
  { title: 'Rate', shape: 'number', cell: ({ traffic }) => (traffic === null ? '–' : rate(traffic.rate)) },
  { title: 'Failed', shape: 'number', cell: ({ traffic }) => (traffic === null ? '–' : failureShare(traffic)) },
  { title: 'P50', phone: 'hidden', shape: 'number', cell: ({ traffic }) => duration(traffic?.p50 ?? null) },
  { title: 'P99', phone: 'hidden', shape: 'number', cell: ({ traffic }) => duration(traffic?.p99 ?? null) },
  {
    title: 'Status codes',
    phone: 'below',
    cell: ({ codes }) =>
      Object.entries(codes)
        .map(([code, times]) => `${code}: ${count(times)}`)
        .join(', '),
  },
];

export function Endpoints({ route, window }: { readonly route: string; readonly window: WindowName }) {
  const chosen = useParam('endpoints');
  const sort = chosen === 'latency' || chosen === 'failures' ? chosen : 'requests';
  const reading = useRead('/api/endpoints', { id: route, sort, window });
  return (
    <Card title="Endpoints" aside={<Choices label="Order of endpoints" param="endpoints" choices={orders} />}>
      <Loaded reading={reading}>
        {({ rows, coverage }) => (
          <>
            <CoverageNotice coverage={coverage} />
            {rows.length === 0 ? (
              <p class="padded muted">No endpoint had requests in the last 15 minutes.</p>
            ) : (
              <Table title="Endpoints" columns={columns} rows={rows} keyOf={({ name }) => name} />
            )}
          </>
        )}
      </Loaded>
    </Card>
  );
}
