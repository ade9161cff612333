import type { MeshRow } from '#operator/admin/console/api.ts';
import { count } from '../format.ts';
import { Badge, Empty, Heading, Loaded, Notice, ObjectLink } from '../parts/basics.tsx';
import { Pager, Search, useListQuery } from '../parts/controls.tsx';
import { Table, type Column } from '../parts/table.tsx';
import { useRead } from '../state/use-read.ts';

const columns: readonly Column<MeshRow>[] = [
  { title: 'State', shape: 'narrow', cell: State },
  {
    title: 'Service',
    cell: ({ name, fault }) => (
      <>
        {name}
        {fault !== '' && <p class="muted">{fault}.</p>}
      </>
    ),
  },
  { title: 'Object', cell: ({ object }) => <ObjectLink object={object} /> },
  { title: 'Versions of sidecars', cell: ({ versions }) => versions.join(', ') || '–' },
  { title: 'Sidecars', shape: 'number', cell: ({ sidecars }) => count(sidecars) },
  { title: 'Ready instances', shape: 'number', cell: ({ instances }) => (instances === null ? '–' : count(instances)) },
];

export function MeshView() {
  const query = useListQuery();
  const services = useRead('/api/mesh', query, 3000);
  return (
    <>
      <Heading title="Mesh" about="The services and their sidecars. Calls between services are counted in Prometheus.">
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
              <div class="card">
                <Table title="Services" columns={columns} rows={listing.rows} keyOf={({ name }) => name} />
                <Pager listing={listing} />
              </div>
            </>
          ) : (
            <Empty title={query.q === '' ? 'The mesh has no services' : 'No service matches'}>
              <p>Services are listed in a ServiceMesh.</p>
            </Empty>
          )
        }
      </Loaded>
    </>
  );
}

function State({ fault, instances, sidecars }: MeshRow) {
  if (fault !== '') return <Badge tone="error">out of date</Badge>;
  if (sidecars === 0) return <Badge tone="warning">no sidecar</Badge>;
  return instances === 0 ? <Badge tone="warning">no ready instance</Badge> : <Badge tone="ok">current</Badge>;
}
