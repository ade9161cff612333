import type { BrokerRow } from '#operator/admin/console/api.ts';
import { Badge, Empty, Heading, Loaded, ObjectLink, Prose } from '../parts/basics.tsx';
import { Table, type Column } from '../parts/table.tsx';
import { useRead } from '../state/use-read.ts';

const columns: readonly Column<BrokerRow>[] = [
  { title: 'State', shape: 'narrow', cell: State },
  { title: 'Object', cell: ({ object }) => <ObjectLink object={object} /> },
  { title: 'Listeners', cell: ({ listeners }) => listeners.join(', ') },
  { title: 'On each proxy', cell: Reports },
];

export function MqttView() {
  const brokers = useRead('/api/brokers', { limit: 500 }, 3000);
  return (
    <>
      <Heading
        title="MQTT"
        about="The brokers with their clients and messages. Totals are counted since each broker started."
      />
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

function State({ states }: BrokerRow) {
  if (states.length === 0) return <Badge tone="warning">no report</Badge>;
  return states.some(({ degraded }) => degraded) ? (
    <Badge tone="error">degraded</Badge>
  ) : (
    <Badge tone="ok">serving</Badge>
  );
}

function Reports({ states }: BrokerRow) {
  if (states.length === 0) return <>No proxy reports this broker. The object's conditions say why.</>;
  return states.map(({ text, degraded }) => (
    <p>
      {degraded ? (
        <strong>
          <Prose text={text} />
        </strong>
      ) : (
        <Prose text={text} />
      )}
    </p>
  ));
}
