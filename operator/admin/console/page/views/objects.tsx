import type { Health, ObjectRow, Overview } from '#operator/admin/console/api.ts';
import { afterObject, count } from '../format.ts';
import { Empty, HealthBadge, Heading, healthNames, Loaded, Prose } from '../parts/basics.tsx';
import { Choices, Pager, Search, useListQuery } from '../parts/controls.tsx';
import { Findings } from '../parts/findings.tsx';
import { Table, type Column } from '../parts/table.tsx';
import { linkTo, linkWith, objectLink, replaceAddress, useParam } from '../state/address.ts';
import { useRead } from '../state/use-read.ts';

const healths: readonly Health[] = ['error', 'warning', 'pending', 'ok'];

const columns: readonly Column<ObjectRow>[] = [
  { title: 'State', shape: 'narrow', cell: HealthBadge },
  { title: 'Name', cell: (row) => <a href={objectLink(row)}>{row.name}</a> },
  { title: 'Kind', shape: 'narrow', cell: ({ kind }) => kind },
  { title: 'Namespace', shape: 'narrow', cell: ({ namespace }) => namespace },
  {
    title: 'Findings',
    phone: 'below',
    cell: ({ summary, findings, ...object }) => (
      <>
        <Prose text={afterObject(summary, object)} />{' '}
        {findings > 1 && <span class="muted">(+{findings - 1} more)</span>}
      </>
    ),
  },
];

export function ObjectsView({ overview }: { readonly overview: Overview | null }) {
  const kind = useParam('kind');
  const chosen = useParam('health');
  const health = healths.find((one) => one === chosen);
  const objects = useRead('/api/objects', { ...useListQuery(), kind, ...(health && { health }) }, 3000);
  const kinds = Object.entries(objects.value?.kinds ?? {});
  const choices = healths.map((one) => [one, `${healthNames[one]} ${count(overview?.objects[one] ?? 0)}`] as const);
  return (
    <>
      <Heading title="Objects" about="What the gateway has read. Objects with problems come first.">
        <Choices label="State" param="health" choices={[['', 'All'], ...choices]} />
        <select
          aria-label="Kind"
          value={kind}
          onChange={({ currentTarget }) => replaceAddress(linkWith({ kind: currentTarget.value, page: '' }))}
        >
          <option value="">All kinds</option>
          {kinds.map(([name, number]) => (
            <option value={name}>{`${name} (${count(number)})`}</option>
          ))}
        </select>
        <Search label="Search objects" />
      </Heading>
      <Findings title="Problems in files" findings={overview?.fileFindings ?? []} />
      <Loaded reading={objects}>
        {(listing) =>
          listing.total > 0 ? (
            <div class="card">
              <Table title="Objects" columns={columns} rows={listing.rows} keyOf={objectLink} />
              <Pager listing={listing} />
            </div>
          ) : kinds.length === 0 ? (
            <Empty title="There are no objects yet">
              <p>
                {overview?.mode === 'cluster'
                  ? 'Create an Ingress, an HTTPRoute or an HTTPServer. You only see the objects that you may read.'
                  : 'Put a manifest into the folder that the gateway reads. It appears here at once.'}
              </p>
            </Empty>
          ) : (
            <Empty title="No object matches">
              <a href={linkTo('objects')}>Show all objects</a>
            </Empty>
          )
        }
      </Loaded>
    </>
  );
}
