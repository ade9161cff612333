// A live sample of requests. Proxies only sample while this view is polling.

import { useMemo, useRef, useState } from 'preact/hooks';
import type { RequestRow } from '#operator/admin/console/api.ts';
import { filterFields } from '#proxy/common/contract/filter-fields.ts';
import { plural } from '../format.ts';
import { CoverageNotice, Empty, Heading, Loaded, Prose } from '../parts/basics.tsx';
import { RequestTable } from '../parts/request-table.tsx';
import { linkTo, useParam } from '../state/address.ts';
import { useRead } from '../state/use-read.ts';

const maxRows = 100;

export function LiveView() {
  const filter = useParam('filter');
  const [draft, setDraft] = useState({ filter, text: filter });
  const text = draft.filter === filter ? draft.text : filter;
  const submit = (event: Event): void => {
    event.preventDefault();
    setDraft({ filter: text, text });
    location.hash = linkTo('live', { filter: text });
  };
  return (
    <>
      <Heading
        title="Live requests"
        about="A sample of the current traffic, without bodies, cookies or query values."
      />
      <form class="card padded stack" onSubmit={submit}>
        <div class="row">
          <input
            class="mono grow"
            data-search
            aria-label="Filter expression"
            placeholder="status >= 500 or duration > 200ms"
            spellcheck={false}
            value={text}
            onInput={({ currentTarget }) => setDraft({ filter, text: currentTarget.value })}
          />
          <button class="primary">Apply</button>
        </div>
        <details>
          <summary>Fields and examples</summary>
          <p class="row">
            {Object.values(filterFields).map(({ example }) => (
              <a class="button mono" href={linkTo('live', { filter: example })}>
                {example}
              </a>
            ))}
          </p>
          <p class="muted">
            <Prose text="Combine conditions with `and`, `or`, `not` and parentheses." />
          </p>
        </details>
      </form>
      <Sample key={filter} filter={filter} />
    </>
  );
}

function Sample({ filter }: { readonly filter: string }) {
  const sample = useRead('/api/sample', { filter }, 1000);
  const kept = useRef<readonly RequestRow[]>([]);
  kept.current = useMemo(() => {
    const byId = new Map([...(sample.value?.rows ?? []), ...kept.current].map((row) => [row.id, row]));
    return [...byId.values()].toSorted((a, b) => b.time - a.time).slice(0, maxRows);
  }, [sample.value]);
  return (
    <Loaded reading={sample}>
      {({ coverage, dropped }) => (
        <>
          <CoverageNotice coverage={coverage} />
          {kept.current.length > 0 ? (
            <RequestTable title="Live requests" rows={kept.current} />
          ) : (
            <Empty title="Waiting for requests">
              <p>Requests {filter === '' ? '' : 'that match the filter '}appear here from now on.</p>
            </Empty>
          )}
          {dropped > 0 && (
            <p class="muted">
              The sample left out {plural(dropped, 'matching request')}. A narrower filter misses fewer.
            </p>
          )}
        </>
      )}
    </Loaded>
  );
}
