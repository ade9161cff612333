import { useState } from 'preact/hooks';
import type { FirewallListing, FirewallRow } from '../../api.ts';
import { plural } from '../format.ts';
import { Badge, Card, CoverageNotice, Empty, Heading, Loaded, Notice, ObjectLink, Prose } from '../parts/basics.tsx';
import { Pager, Search, useListQuery } from '../parts/controls.tsx';
import { Table, type Column } from '../parts/table.tsx';
import { useRead } from '../state/use-read.ts';

/** The hits that the user has marked as harmless. The map holds whole rows, because paging and searching replace the table's rows. */
type Selection = ReadonlyMap<string, { readonly row: FirewallRow; readonly isFreeText: boolean }>;

const keyOf = ({ filter, rule, variable, path }: FirewallRow): string => [filter, rule, variable, path].join();

const columns: readonly Column<FirewallRow>[] = [
  { title: 'Rule', cell: ({ rule, message }) => (rule === 0 ? message : `${rule} ${message}`) },
  { title: 'Variable', phone: 'below', cell: ({ variable }) => <code>{variable}</code> },
  { title: 'Path', phone: 'below', cell: ({ path }) => (path === undefined ? '–' : <code>{path}</code>) },
  { title: 'Object', phone: 'hidden', cell: ({ object }) => <ObjectLink object={object} /> },
  { title: 'Hits', shape: 'number', cell: ({ count }) => count.toLocaleString('en') },
  { title: 'Last score', shape: 'number', phone: 'hidden', cell: ({ score }) => score || '–' },
  {
    title: 'Last outcome',
    phone: 'hidden',
    cell: ({ outcome }) => (outcome === 'blocked' ? <Badge tone="refused">blocked</Badge> : outcome),
  },
];

export function FirewallView() {
  const query = useListQuery();
  const hits = useRead('/api/firewall', query, 5000);
  const [selection, setSelection] = useState<Selection>(new Map());
  const select = (row: FirewallRow, choice: string): void => {
    const others = [...selection].filter(([key]) => key !== keyOf(row));
    setSelection(new Map(choice === '' ? others : [...others, [keyOf(row), { row, isFreeText: choice === 'field' }]]));
  };
  const exclude: Column<FirewallRow> = {
    title: 'Exclude',
    phone: 'below',
    cell: (row) => <ExclusionChoice row={row} selection={selection} onSelect={(choice) => select(row, choice)} />,
  };
  return (
    <>
      <Heading
        title="Firewall"
        about="The rules that have matched since the proxies started. Select the hits of harmless requests to get their exclusions. Attacks are listed here too."
      >
        <Search label="Search hits" />
      </Heading>
      <Loaded reading={hits}>
        {(listing) => (
          <>
            <CoverageNotice coverage={listing.coverage} />
            <Gaps listing={listing} />
            {listing.total === 0 ? (
              <Empty title={query.q === '' ? noHitsTitle(listing) : 'No hit matches'} />
            ) : (
              <div class="card">
                <Table
                  title="Hits by rule, variable and path"
                  columns={[...columns, exclude]}
                  rows={listing.rows}
                  keyOf={keyOf}
                />
                <Pager listing={listing} />
              </div>
            )}
          </>
        )}
      </Loaded>
      <Exclusions selection={selection} />
    </>
  );
}

function ExclusionChoice(props: {
  readonly row: FirewallRow;
  readonly selection: Selection;
  readonly onSelect: (choice: string) => void;
}) {
  const { rule, variable, path = '', exclusion, fieldExclusion } = props.row;
  if (exclusion === '') return <>–</>;
  const selected = props.selection.get(keyOf(props.row));
  return (
    <select
      aria-label={`Exclude rule ${rule} in ${variable} ${path}`}
      value={selected === undefined ? '' : selected.isFreeText ? 'field' : 'rule'}
      onChange={({ currentTarget }) => props.onSelect(currentTarget.value)}
    >
      <option value="">No exclusion</option>
      <option value="rule">This rule</option>
      {fieldExclusion !== undefined && <option value="field">All rules for this field</option>}
    </select>
  );
}

/**
 * Shows the selected exclusions as text to paste, in one block for each filter. If a field is excluded from all rules, the
 * exclusions of single rules for that field are left out.
 */
function Exclusions({ selection }: { readonly selection: Selection }) {
  const byFilter = Map.groupBy(selection.values(), ({ row }) => row.filter);
  return (
    <>
      {Array.from(byFilter, ([filter, selected]) => {
        const object = selected[0]?.row.object ?? null;
        const isSnippet = object?.kind === 'Ingress';
        const freed = new Set(selected.filter(({ isFreeText }) => isFreeText).map(({ row }) => row.fieldExclusion));
        const entries = new Set(
          selected.map(({ row }) => {
            const [yaml, secLang] = freed.has(row.fieldExclusion)
              ? [row.fieldExclusion, row.fieldSecRule]
              : [row.exclusion, row.secRule];
            return isSnippet ? secLang : `  - ${yaml}`;
          }),
        );
        const place = isSnippet
          ? 'the ModSecurity snippet, before any Include'
          : `the filter ${filter.slice(filter.lastIndexOf('/') + 1)}`;
        return (
          <Card key={filter} title={`Add to ${place}`} aside={<ObjectLink object={object} />}>
            <pre class="pastable">{[...(isSnippet ? [] : ['exclusions:']), ...entries].join('\n')}</pre>
            {freed.size > 0 && (
              <Notice tone="warning">
                No rule inspects a field that is excluded from all rules. The application must escape its text wherever
                it is shown, stored or run.
              </Notice>
            )}
          </Card>
        );
      })}
    </>
  );
}

/** Warns about requests that a firewall has not fully inspected, because the list of hits cannot show those. */
function Gaps({ listing: { requests, gaps } }: { readonly listing: FirewallListing }) {
  const { inspected, skipped } = requests;
  if (skipped === 0 && gaps.total === 0) return null;
  return (
    <Notice tone="warning">
      {skipped > 0 && (
        <p>{`The rules gave no verdict on ${plural(skipped, 'request')} of ${(inspected + skipped).toLocaleString('en')}.`}</p>
      )}
      {gaps.rows.map(({ text }) => (
        <p>
          <Prose text={text} />
        </p>
      ))}
      {gaps.total > gaps.rows.length && <p>The pages of the objects show the rest.</p>}
    </Notice>
  );
}

function noHitsTitle({ requests }: FirewallListing): string {
  if (requests.inspected === 0) return 'The rules have not inspected any request';
  return `No rule has matched in ${plural(requests.inspected, 'inspected request')}`;
}
