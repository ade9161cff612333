import type { AiRow } from '#operator/admin/console/api.ts';
import { amount, count, duration, plural, share } from '../format.ts';
import { CoverageNotice, Empty, Heading, Loaded } from '../parts/basics.tsx';
import { Choices, Pager, Search, useListQuery } from '../parts/controls.tsx';
import { Tile } from '../parts/stats.tsx';
import { Table, type Column } from '../parts/table.tsx';
import { objectLink, useParam } from '../state/address.ts';
import { useRead } from '../state/use-read.ts';

const groups = [
  ['consumer', 'Consumer'],
  ['model', 'Model'],
  ['provider', 'Provider'],
] as const;
const dollars = new Intl.NumberFormat('en', { style: 'currency', currency: 'USD' });
const detail = { shape: 'number', phone: 'hidden' } as const;

const columns: readonly Column<AiRow>[] = [
  { title: 'Controller', phone: 'hidden', cell: Controller },
  { title: 'Calls', ...detail, cell: ({ calls }) => count(calls) },
  { title: 'Errors', ...detail, cell: ({ failed, calls }) => share(failed, calls) },
  { title: 'First token', ...detail, cell: ({ firstTokenMs }) => duration(firstTokenMs) },
  { title: 'Input', ...detail, cell: ({ input }) => amount(input) },
  { title: 'Cached', ...detail, cell: ({ cacheRead, input }) => share(cacheRead, input) },
  { title: 'Output', ...detail, cell: ({ output }) => amount(output) },
  { title: 'Tokens', shape: 'number', cell: ({ input, output }) => amount(input + output) },
  { title: 'Cost', shape: 'number', cell: costText },
];

export function AiView() {
  const query = { ...useListQuery(), by: useParam('by') };
  const usage = useRead('/api/ai', query, 3000);
  const names = groups
    .filter(([name]) => usage.value?.rows[0]?.labels[name] !== undefined)
    .map(([name, title]): Column<AiRow> => ({ title, cell: ({ labels }) => labels[name] || '–' }));
  return (
    <>
      <Heading title="AI" about="Calls of language models since the proxies started. The most expensive come first.">
        <Choices label="Group by" param="by" choices={[['', 'All'], ...groups]} />
        <Search label="Search usage" />
      </Heading>
      {usage.value !== null && <CoverageNotice coverage={usage.value.coverage} />}
      <Loaded reading={usage}>
        {({ sum, rows, total }) =>
          sum === null ? (
            <Empty title={query.q === '' ? 'No model has been called yet' : 'No call matches'} />
          ) : (
            <>
              <dl class="card tiles wide">
                <Tile
                  name="Calls"
                  value={count(sum.calls)}
                  note={`${count(sum.failed)} failed, refused or cancelled`}
                />
                <Tile name="Tokens" value={amount(sum.input + sum.output)} note={`${amount(sum.output)} of output`} />
                <Tile
                  name="Estimated cost"
                  value={costText(sum)}
                  note={`${plural(sum.unpriced, 'call')} without a price`}
                />
                <Tile name="First token" value={duration(sum.firstTokenMs)} note="mean of streams" />
              </dl>
              <div class="card">
                <Table
                  title="Usage"
                  columns={[...names, ...columns]}
                  rows={rows}
                  keyOf={(row) => JSON.stringify(row.labels)}
                />
                <Pager listing={{ rows, total }} />
              </div>
            </>
          )
        }
      </Loaded>
    </>
  );
}

function Controller({ labels: { controller = '' } }: AiRow) {
  const [namespace = '', name = ''] = controller.split('/');
  return <a href={objectLink({ kind: 'AIGatewayController', namespace, name })}>{controller}</a>;
}

function costText({ cost, priced, unpriced }: AiRow): string {
  if (priced === 0) return unpriced === 0 ? '–' : 'unknown';
  if (unpriced > 0) return `≥ ${dollars.format(cost)}`;
  return cost > 0 && cost < 0.01 ? '<$0.01' : dollars.format(cost);
}
