import type { RouteRow } from '#operator/admin/console/api.ts';
import { linkTo } from '../state/address.ts';
import { Badge, ObjectLink } from './basics.tsx';
import { Table, type Column } from './table.tsx';

const columns: readonly Column<RouteRow>[] = [
  {
    title: 'Path',
    cell: ({ id, path, methods }) => (
      <>
        <a class="mono" href={linkTo('traffic', { focus: id })}>
          {path}
        </a>{' '}
        <span class="muted">{methods.join(', ')}</span>
      </>
    ),
  },
  { title: 'Host', cell: ({ hosts }) => <Names names={hosts} none="any host" /> },
  { title: 'Listener', shape: 'narrow', cell: ({ listener }) => listener },
  { title: 'Backend', cell: ({ backend }) => backend ?? <Badge tone="error">none: responds with 503</Badge> },
  { title: 'Object', cell: ({ object }) => <ObjectLink object={object} /> },
  { title: 'Why', shape: 'narrow', cell: (route) => <a href={whyLink(route)}>Explain</a> },
];

export function RouteTable({ rows }: { readonly rows: readonly RouteRow[] }) {
  return <Table title="Routes" columns={columns} rows={rows} keyOf={({ id, listener }) => `${listener} ${id}`} />;
}

/** The first three of a list that can be long. */
export function Names({ names, none }: { readonly names: readonly string[]; readonly none: string }) {
  if (names.length === 0) return <span class="muted">{none}</span>;
  return (
    <span title={names.join('\n')}>
      {names.slice(0, 3).join(', ')} {names.length > 3 && <span class="muted">and {names.length - 3} more</span>}
    </span>
  );
}

/** Links to the explanation of a request for the route. The user must complete it for a regular expression. */
function whyLink({ hosts, listener, path, methods }: RouteRow): string {
  const host = hosts.find((name) => !name.startsWith('~'))?.replaceAll('*', 'www') ?? 'localhost';
  const port = /:\d+/.exec(listener)?.[0] ?? '';
  const target = path.startsWith('/') ? path.replace(/\*$/, '') : '/';
  return linkTo('why', { url: `${host}${port}${target}`, method: methods[0] });
}
