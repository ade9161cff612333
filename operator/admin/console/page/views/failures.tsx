import type { RequestRow } from '#operator/admin/console/api.ts';
import { CoverageNotice, Empty, Heading, Loaded } from '../parts/basics.tsx';
import { Choices } from '../parts/controls.tsx';
import { RequestTable } from '../parts/request-table.tsx';
import { linkTo, useParam } from '../state/address.ts';
import { useRead } from '../state/use-read.ts';

const kinds = [
  ['', 'All'],
  ['error', 'Failed'],
  ['refusal', 'Refused'],
] as const;

export function FailuresView() {
  const chosen = useParam('kind');
  const failures = useRead('/api/failures', chosen === 'error' || chosen === 'refusal' ? { kind: chosen } : {});
  const layer = useParam('layer');
  const all = failures.value?.rows ?? [];
  const byLayer = Map.groupBy(all, ({ failure }: RequestRow) => failure?.layer ?? 'other');
  const rows = layer === '' ? all : (byLayer.get(layer) ?? []);
  const choices = [...byLayer.keys()].toSorted().map((name) => [name, `${name} ${byLayer.get(name)?.length}`] as const);
  return (
    <>
      <Heading
        title="Failures"
        about="The last 100 requests that failed or were refused, with the layer that caused it."
      >
        {all.length > 0 && <Choices label="Layer" param="layer" choices={[['', 'All layers'], ...choices]} />}
        <Choices label="Kind" param="kind" choices={kinds} />
      </Heading>
      <Loaded reading={failures}>
        {({ coverage }) => (
          <>
            <CoverageNotice coverage={coverage} />
            {rows.length > 0 ? (
              <RequestTable title="Failures" rows={rows} />
            ) : (
              <Empty title={layer === '' ? 'No request has failed' : 'No recent failure is in this layer'}>
                <p>
                  Failures appear here as they happen. You can also <a href={linkTo('live')}>watch all requests</a>.
                </p>
              </Empty>
            )}
          </>
        )}
      </Loaded>
    </>
  );
}
