import type { CertificateRow } from '#operator/admin/console/api.ts';
import { day, plural } from '../format.ts';
import { Badge, Empty, Heading, Loaded, ObjectLink } from '../parts/basics.tsx';
import { Pager, Search, useListQuery } from '../parts/controls.tsx';
import { Names } from '../parts/route-table.tsx';
import { Table, type Column } from '../parts/table.tsx';
import { useRead } from '../state/use-read.ts';

const columns: readonly Column<CertificateRow>[] = [
  { title: 'Time left', shape: 'narrow', cell: TimeLeft },
  { title: 'Names', cell: ({ id, names, renewal }) => <Names names={names} none={renewal?.host ?? id} /> },
  {
    title: 'Issuer',
    phone: 'below',
    cell: ({ issuer, renewal }) => (
      <>
        {issuer}
        {renewal !== undefined && <p>{renewal.problem || 'Renews by itself.'}</p>}
      </>
    ),
  },
  {
    title: 'Valid',
    phone: 'hidden',
    shape: 'narrow',
    cell: ({ notBefore, notAfter }) =>
      notBefore === null || notAfter === null ? '–' : `${day(notBefore)} to ${day(notAfter)}`,
  },
  {
    title: 'Objects',
    phone: 'hidden',
    cell: ({ objects }) =>
      objects.map((object) => (
        <p>
          <ObjectLink object={object} />
        </p>
      )),
  },
];

export function CertificatesView() {
  const query = useListQuery();
  const certificates = useRead('/api/certificates', query, 10_000);
  return (
    <>
      <Heading title="Certificates" about="The certificates that the gateway serves. The next to expire comes first.">
        <Search label="Search certificates" />
      </Heading>
      <Loaded reading={certificates}>
        {(listing) =>
          listing.total > 0 ? (
            <div class="card">
              <Table title="Certificates" columns={columns} rows={listing.rows} keyOf={({ id }) => id} />
              <Pager listing={listing} />
            </div>
          ) : (
            <Empty title={query.q === '' ? 'There are no certificates yet' : 'No certificate matches'}>
              <p>
                Name a TLS Secret in <code>tls</code> of an Ingress, or in <code>certificateRefs</code> of an HTTPServer
                or Gateway. An AutoCertManager gets certificates by itself.
              </p>
            </Empty>
          )
        }
      </Loaded>
    </>
  );
}

function TimeLeft({ daysLeft, isOverdue, renewal }: CertificateRow) {
  if (daysLeft === null && renewal?.problem === '') return <Badge tone="pending">ordered</Badge>;
  if (daysLeft === null) return <Badge tone="error">unusable</Badge>;
  if (daysLeft < 0) return <Badge tone="error">expired</Badge>;
  const tone = !isOverdue ? 'ok' : daysLeft <= 7 ? 'error' : 'warning';
  return <Badge tone={tone}>{daysLeft < 1 ? 'less than a day' : plural(Math.floor(daysLeft), 'day')}</Badge>;
}
