// Shows the effective settings of pools, and for each setting the BackendPolicy or other object that it comes from.

import type { BackendSettings, Listing, ObjectRef } from '#operator/admin/console/api.ts';
import { plural, trafficText } from '../format.ts';
import { linkTo, objectLink } from '../state/address.ts';
import { Card, ObjectLink } from './basics.tsx';
import { Table, type Column } from './table.tsx';

/** `object` is the object that the current page shows. */
export function EffectiveSettings(props: { readonly listing: Listing<BackendSettings>; readonly object: ObjectRef }) {
  const { listing, object } = props;
  if (listing.total === 0) return null;
  const columns: readonly Column<BackendSettings['settings'][number]>[] = [
    { title: 'Setting', cell: ({ field }) => <span class="mono">{field}</span> },
    { title: 'Value', cell: ({ value }) => <code>{value}</code> },
    {
      title: 'From',
      phone: 'below',
      cell: ({ from }) =>
        objectLink(from) === objectLink(object) ? <strong>this {from.kind}</strong> : <ObjectLink object={from} />,
    },
  ];
  const omitted = listing.rows.reduce((rest, { pools, morePools }) => rest - pools.length - morePools, listing.total);
  return (
    <Card title="Effective backend settings" aside="For each field, the most specific source wins.">
      {listing.rows.map(({ pools, morePools, settings, hiddenSettings }) => (
        <div class="settings">
          <ul class="list">
            {pools.map(({ id, label, object: owner, traffic }) => (
              <li key={id}>
                <a href={linkTo('traffic', { focus: id })}>Pool {label}</a>
                <div class="muted">{`${owner === null ? '' : `${owner.kind} ${owner.name}: `}${trafficText(traffic)}`}</div>
              </li>
            ))}
            {morePools > 0 && <li class="muted">and {plural(morePools, 'more pool')}</li>}
          </ul>
          <div>
            <Table
              title={`Settings of ${pools[0]?.label}`}
              columns={columns}
              rows={settings}
              keyOf={({ field }) => field}
            />
            {hiddenSettings > 0 && (
              <p class="padded muted">
                {plural(hiddenSettings, 'setting comes', 'settings come')} from objects that you may not get.
              </p>
            )}
          </div>
        </div>
      ))}
      {omitted > 0 && <p class="pager">{plural(omitted, 'more pool is', 'more pools are')} not shown.</p>}
    </Card>
  );
}
