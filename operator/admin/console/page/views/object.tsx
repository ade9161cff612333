// One object: what is wrong with it, what it does, and what it is connected to.

import type { Flow, ObjectDetail, ObjectRef } from '#operator/admin/console/api.ts';
import { asksForNothing } from '#proxy/common/contract/diagnostics/nginx.ts';
import { unitName } from '#proxy/common/contract/units/names.ts';
import { count, qualifiedName } from '../format.ts';
import { FlowGraph } from '../graph/flow-graph.tsx';
import { Card, Facts, Heading, HealthBadge, Loaded, ObjectLink, Prose, Scroller } from '../parts/basics.tsx';
import { EffectiveSettings } from '../parts/backend-settings.tsx';
import { ChangeList, useRecentChanges } from '../parts/changes.tsx';
import { Findings } from '../parts/findings.tsx';
import { Names, RouteTable } from '../parts/route-table.tsx';
import { StateList } from '../parts/states.tsx';
import { linkTo, objectLink, useParam } from '../state/address.ts';
import { useRead } from '../state/use-read.ts';

export function ObjectView() {
  const object = { kind: useParam('kind'), namespace: useParam('namespace'), name: useParam('name') };
  const reading = useRead('/api/object', object, 3000);
  const { value } = reading;
  const about = (
    <span class="row">
      <a href={linkTo('objects')}>← All objects</a>
      {value !== null && <HealthBadge {...value} />}
      {object.kind === 'MQTTProxy' && (
        <a href={linkTo('mqtt', { broker: unitName('broker', qualifiedName(object)) })}>Clients and messages</a>
      )}
      {value !== null && value.location !== '' && <code>{value.location}</code>}
    </span>
  );
  return (
    <>
      <Heading title={`${object.kind} ${qualifiedName(object)}`} about={about} />
      <Loaded reading={reading}>{(detail) => <Detail detail={detail} />}</Loaded>
    </>
  );
}

function Detail({ detail }: { readonly detail: ObjectDetail }) {
  const { states, findings, flows, routes, conditions, uses, usedBy, manifest } = detail;
  const changes = useRecentChanges(detail.name).filter(({ objects }) =>
    objects.map(objectLink).includes(objectLink(detail)),
  );
  const recent = changes.length > 0 && (
    <Card title="Recent changes" aside={<a href={linkTo('changes', { q: detail.name })}>See all</a>}>
      <ChangeList rows={changes.slice(0, 3)} />
    </Card>
  );
  // Findings that ask for no action go to the end of the page, so that the object's routes and flows come first.
  const { notes = [], problems = [] } = Object.groupBy(findings, (one) => (asksForNothing(one) ? 'notes' : 'problems'));
  const allRoutes = <a href={linkTo('routes', { q: detail.name })}>Search all {count(routes.total)}</a>;
  return (
    <>
      <Findings title="Findings" findings={problems} />
      {states.length > 0 && (
        <Card title="Live state">
          <StateList states={states} />
        </Card>
      )}
      {/* If there are flows, the changes follow them, because a large change would push them off the screen. */}
      {flows.length === 0 && recent}
      <EffectiveSettings listing={detail.backends} object={detail} />
      {routes.total > 0 && (
        <Card title="Routes" aside={routes.total > routes.rows.length && allRoutes}>
          <RouteTable listing={routes} />
        </Card>
      )}
      {flows.map((flow) => (
        <FlowCard key={flow.id} flow={flow} />
      ))}
      {flows.length > 0 && recent}
      <div class="columns">
        <Card title="Manifest" aside="Secrets are redacted.">
          <Scroller title="Manifest">
            <pre class="manifest">{manifest.split('\n').map(highlighted)}</pre>
          </Scroller>
        </Card>
        <div class="stack">
          {conditions.length > 0 && (
            <Card title="Conditions">
              <Facts facts={conditions.map((one) => [one.type, <Condition condition={one} />])} />
            </Card>
          )}
          <Related title="Uses" objects={uses} />
          <Related title="Used by" objects={usedBy} />
          <Findings title="Notes" findings={notes} />
        </div>
      </div>
    </>
  );
}

function FlowCard({ flow }: { readonly flow: Flow }) {
  // Several nodes may use one filter.
  const pools = [...new Map(flow.steps.flatMap((step) => step.pools).map((pool) => [pool.id, pool])).values()];
  return (
    <Card title={`Flow of ${flow.title}`} aside={<a href={linkTo('traffic', { focus: flow.id })}>See its traffic</a>}>
      <FlowGraph flow={flow} />
      {pools.length > 0 && (
        <ul class="list">
          {pools.map(({ id, label, servers }) => (
            <li class="row">
              <a href={linkTo('traffic', { focus: id })}>Pool {label}</a>
              <Names names={servers} none="no servers" />
            </li>
          ))}
        </ul>
      )}
    </Card>
  );
}

function Condition({ condition }: { readonly condition: ObjectDetail['conditions'][number] }) {
  const { type, status, reason, message } = condition;
  return (
    <>
      <strong>{status}</strong> {reason !== type && <span class="muted">{reason}</span>}
      <p>
        <Prose text={message} />
      </p>
    </>
  );
}

function Related({ title, objects }: { readonly title: string; readonly objects: readonly ObjectRef[] }) {
  if (objects.length === 0) return null;
  return (
    <Card title={title}>
      <ul class="list">
        {objects.map((object) => (
          <li>
            <ObjectLink object={object} />
          </li>
        ))}
      </ul>
    </Card>
  );
}

function highlighted(line: string) {
  const key = /^[ -]*\w[\w./-]*:(?= |$)/.exec(line)?.[0] ?? '';
  return (
    <>
      <span class="muted">{key}</span>
      {`${line.slice(key.length)}\n`}
    </>
  );
}
