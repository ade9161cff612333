import type { BrokerHistory, BrokerRow } from '#operator/admin/console/api.ts';
import { count, qualifiedName, rate } from '../format.ts';
import { Badge, CoverageNotice, Empty, Heading, Loaded, ObjectLink } from '../parts/basics.tsx';
import { Chart, type Line } from '../parts/chart.tsx';
import { StateList } from '../parts/states.tsx';
import { Table, type Column } from '../parts/table.tsx';
import { linkWith, replaceAddress, useParam } from '../state/address.ts';
import { useRead } from '../state/use-read.ts';

type Point = BrokerHistory['points'][number];

function numberColumn(title: string, field: keyof Point, format: (value: number) => string): Column<BrokerRow> {
  return { title, shape: 'number', cell: ({ latest }) => (latest === null ? '–' : format(latest[field])) };
}

const columns: readonly Column<BrokerRow>[] = [
  { title: 'State', shape: 'narrow', cell: State },
  { title: 'Object', phone: 'below', cell: Broker },
  { title: 'Listeners', phone: 'hidden', shape: 'narrow', cell: ({ listeners }) => listeners.join(', ') },
  numberColumn('Connected', 'connections', count),
  numberColumn('Sessions', 'sessions', count),
  numberColumn('In', 'received', rate),
  numberColumn('Out', 'sent', rate),
  numberColumn('Queued', 'queued', count),
  numberColumn('Retained', 'retained', count),
];

type Lines = readonly Line<Point>[];

const clientLines: Lines = [
  { label: 'Connected', color: 'accent', of: ({ connections }) => connections },
  { label: 'Sessions', color: 'ok', of: ({ sessions }) => sessions },
];
const messageLines: Lines = [
  { label: 'In', color: 'accent', of: ({ received }) => received },
  { label: 'Out', color: 'ok', of: ({ sent }) => sent },
  { label: 'Dropped', color: 'error', of: ({ dropped }) => dropped },
];
const storeLines: Lines = [
  { label: 'Queued', color: 'accent', of: ({ queued }) => queued },
  { label: 'Retained', color: 'ok', of: ({ retained }) => retained },
];

export function MqttView() {
  const brokers = useRead('/api/brokers', { limit: 500 }, 3000);
  const all = brokers.value?.rows ?? [];
  const wanted = useParam('broker');
  const chosen = (all.find(({ id }) => id === wanted) ?? all[0])?.id;
  return (
    <>
      <Heading title="MQTT" about="The brokers with their clients and messages.">
        {all.length > 1 && (
          <select
            aria-label="Broker in the charts"
            value={chosen}
            onChange={({ currentTarget }) => replaceAddress(linkWith({ broker: currentTarget.value }))}
          >
            {all.map(({ id, object }) => (
              <option value={id}>{object === null ? id : qualifiedName(object)}</option>
            ))}
          </select>
        )}
      </Heading>
      {chosen !== undefined && <Charts key={chosen} id={chosen} />}
      <Loaded reading={brokers}>
        {({ rows }) =>
          rows.length > 0 ? (
            <div class="card">
              <Table title="Brokers" columns={columns} rows={rows} keyOf={({ id }) => id} />
            </div>
          ) : (
            <Empty title="There are no brokers">
              <p>Create an MQTTProxy to accept MQTT clients.</p>
            </Empty>
          )
        }
      </Loaded>
    </>
  );
}

function Charts({ id }: { readonly id: string }) {
  const reading = useRead('/api/broker', { id }, 3000);
  const history = reading.value?.points ?? [];
  const note = history.length < 2 && 'Waiting for the first values';
  return (
    <Loaded reading={reading}>
      {({ coverage }) => (
        <>
          <CoverageNotice coverage={coverage} />
          <div class="columns">
            <Chart title="Clients" lines={clientLines} format={count} history={history} note={note} />
            <Chart title="Messages" lines={messageLines} format={rate} history={history} note={note} />
            <Chart title="Stored messages" lines={storeLines} format={count} history={history} note={note} />
          </div>
        </>
      )}
    </Loaded>
  );
}

function State({ isRunning, states }: BrokerRow) {
  if (!isRunning) return <Badge tone="warning">no report</Badge>;
  return states.length > 0 ? <Badge tone="error">degraded</Badge> : <Badge tone="ok">serving</Badge>;
}

function Broker({ object, isRunning, states }: BrokerRow) {
  return (
    <>
      <ObjectLink object={object} />
      {!isRunning && <p class="muted">No proxy reports this broker. The object's conditions say why.</p>}
      {states.length > 0 && <StateList states={states} />}
    </>
  );
}
