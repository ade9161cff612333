import { useState } from 'preact/hooks';
import type { UsageRow } from '#operator/control/usage/usage-rows.ts';
import { Badge, Empty, Heading, Loaded } from '../parts/basics.tsx';
import { Pager, Search, useListQuery } from '../parts/controls.tsx';
import { Table, type Column } from '../parts/table.tsx';
import { objectLink } from '../state/address.ts';
import { read } from '../state/session.ts';
import { useRead } from '../state/use-read.ts';

const dollars = new Intl.NumberFormat('en', { style: 'currency', currency: 'USD', maximumFractionDigits: 4 });

const columns: readonly Column<UsageRow>[] = [
  { title: 'Consumer', cell: Name },
  { title: 'Plan', phone: 'hidden', cell: ({ plan }) => plan || '–' },
  { title: 'Measure', phone: 'below', cell: ({ measure }) => (measure === 'usd' ? 'cost' : measure) },
  { title: 'Today', shape: 'number', cell: (row) => formatAmount(row, row.today, row.unpricedTokensToday) },
  { title: 'Left today', shape: 'number', cell: (row) => remainder(row, row.leftToday) },
  {
    title: 'This month',
    shape: 'number',
    cell: (row) => formatAmount(row, row.thisMonth, row.unpricedTokensThisMonth),
  },
  { title: 'Left this month', shape: 'number', cell: (row) => remainder(row, row.leftThisMonth) },
  {
    title: 'Last month',
    shape: 'number',
    cell: (row) => formatAmount(row, row.lastMonth, row.unpricedTokensLastMonth),
  },
];

export function UsageView() {
  const query = useListQuery();
  const usage = useRead('/api/usage', query, 10_000);
  const [hasFailed, setFailed] = useState(false);
  return (
    <>
      <Heading title="Usage" about="What each consumer has used and has left, in the days and months of UTC.">
        <Search label="Search consumers" />
        <button
          type="button"
          class="button"
          onClick={() => void download(query.q ?? '').then((isDone) => setFailed(!isDone))}
        >
          {hasFailed ? 'The download failed. Try again' : 'Download CSV'}
        </button>
      </Heading>
      <Loaded reading={usage}>
        {(listing) =>
          listing.total === 0 ? (
            <Empty title={query.q === '' ? 'There is no Consumer, and no budget' : 'No consumer matches'} />
          ) : (
            <div class="card">
              <Table
                title="Usage by consumer"
                columns={columns}
                rows={listing.rows}
                keyOf={(row) => [row.namespace, row.controller, row.consumer, row.measure].join()}
              />
              <Pager listing={listing} />
            </div>
          )
        }
      </Loaded>
    </>
  );
}

function Name({ namespace, consumer, controller }: UsageRow) {
  const object = {
    kind: controller === '' ? 'Consumer' : 'AIGatewayController',
    namespace,
    name: controller || consumer,
  };
  return <a href={objectLink(object)}>{[namespace, controller, consumer].filter(Boolean).join('/')}</a>;
}

function formatAmount({ measure }: UsageRow, value: number, unpricedTokens = 0): string {
  if (unpricedTokens > 0) return `${dollars.format(value)} + ${unpricedTokens.toLocaleString('en')} unpriced tokens`;
  return measure === 'usd' ? dollars.format(value) : value.toLocaleString('en');
}

function remainder(row: UsageRow, left: number | null) {
  if (left === 0) return <Badge tone="refused">used up</Badge>;
  return left === null ? '–' : formatAmount(row, left);
}

/** A plain link could not send the token. */
async function download(q: string): Promise<boolean> {
  const outcome = await read('/api/usage-csv', { q });
  if (!('value' in outcome)) return false;
  const href = URL.createObjectURL(new Blob([outcome.value.csv], { type: 'text/csv' }));
  Object.assign(document.createElement('a'), { href, download: 'usage.csv' }).click();
  URL.revokeObjectURL(href);
  return true;
}
