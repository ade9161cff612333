import { dateAndClock } from '../format.ts';
import { Empty, Heading, Loaded } from '../parts/basics.tsx';
import { ChangeList } from '../parts/changes.tsx';
import { Pager, Search, useListQuery } from '../parts/controls.tsx';
import { useParam } from '../state/address.ts';
import { useRead } from '../state/use-read.ts';

export function ChangesView() {
  const query = useListQuery();
  const chosen = useParam('id');
  return (
    <>
      <Heading title="Changes" about="What was edited, and what the traffic of its hosts did in the minute afterwards.">
        <Search label="Search objects and hosts" />
      </Heading>
      <Loaded reading={useRead('/api/changes', query)}>
        {(listing) => {
          const start = `This operator started on ${dateAndClock(listing.historySince)}, and knows no earlier changes.`;
          return listing.total === 0 ? (
            <Empty title={query.q === '' ? 'No change has been seen' : 'No change matches'}>
              <p>{start}</p>
            </Empty>
          ) : (
            <>
              <div class="card">
                <ChangeList rows={listing.rows} chosen={chosen} />
                <Pager listing={listing} />
              </div>
              <p class="muted">{start}</p>
            </>
          );
        }}
      </Loaded>
    </>
  );
}
