// Turns the flow of a pipeline into steps and links that the page can draw.

import { summaryPhrases } from '#proxy/common/contract/filter-schema.ts';
import { filterSchemas } from '#proxy/filters/schemas.ts';
import { statsId } from '#proxy/common/contract/reports/traffic.ts';
import { nodeIds, shownCondition } from '#proxy/common/contract/units/flow.ts';
import type { PipelineContent, Unit } from '#proxy/common/contract/units/units.ts';
import { joinHostPort } from '#proxy/common/primitives/net/address.ts';
import type { Flow, FlowStep, Traffic } from '../api.ts';
import { maySee } from './catalogue.ts';
import type { ViewContext } from './view-context.ts';
import { filterLabel } from '#operator/admin/traffic/filter-labels.ts';
import { pipelineLabel, poolLabel } from '#operator/admin/traffic/labels.ts';

type FlowNode = PipelineContent['flow'][number];

const endName = 'END';
const maxServers = 20;

/** `trafficOf` takes the id of the stats of a step or a pool. */
export function flowOf(
  context: ViewContext,
  pipeline: Unit<'pipeline'>,
  trafficOf: (id: string) => Traffic | null,
): Flow {
  const { name, content } = pipeline;
  const plain = { kind: '', namespace: '', request: '', pools: [], traffic: null };
  // Without a flow, all filters run in order.
  const inOrder = content.filters.map((filter) => ({ filter: filter.name, alias: '', namespace: '', jumpIf: {} }));
  const flow = content.flow.length > 0 ? content.flow : inOrder;
  const statsNames = nodeIds(flow);
  const steps: FlowStep[] = [{ id: 'start', type: 'start', label: 'request', ...plain }];
  const links: Flow['links'][number][] = [];

  /** Returns the first step of the nodes. `exit` is the step that follows them. */
  const add = (nodes: readonly FlowNode[], prefix: string, exit: string): string => {
    const idAt = (index: number): string =>
      (nodes[index]?.filter ?? endName) === endName ? exit : `${prefix}${index}`;
    for (const [index, node] of nodes.entries()) {
      if (node.filter === endName) continue;
      const id = idAt(index);
      const label = nameOf(node);
      // A jump for the empty result replaces the step to the next node.
      const jumpTo = (target: string): string =>
        idAt(nodes.findIndex((one, at) => at > index && nameOf(one) === target));
      const { '': always, ...jumps } = node.jumpIf;
      const next = always === undefined ? idAt(index + 1) : jumpTo(always);
      if (node.parallel === undefined) {
        const filter = content.filters.find((one) => one.name === node.filter);
        const pools = Object.values(filter?.upstreams ?? {}).flatMap((upstream) =>
          poolOf(context, upstream, trafficOf(upstream)),
        );
        const traffic = trafficOf(statsId(name, statsNames.get(node) ?? label));
        // A filter counts results, so only the statuses of its pools tell a refusal from a missing response.
        const isUnanswered = pools.some((pool) => pool.traffic?.isUnanswered);
        steps.push({
          id,
          type: 'filter',
          label,
          origin: filterLabel(context.catalogue.compiled(name), node.filter)?.replaceAll('`', ''),
          kind: filter?.kind ?? '',
          namespace: node.namespace === 'DEFAULT' ? '' : node.namespace,
          request:
            requestOf(node) || summaryPhrases(filterSchemas.get(filter?.kind ?? ''), filter?.spec ?? {}).join(', '),
          pools,
          traffic: traffic !== null && isUnanswered ? { ...traffic, isUnanswered } : traffic,
        });
        links.push({ from: id, to: next, label: '' });
      } else {
        steps.push({ id, type: 'parallel', label: label || 'parallel', ...plain });
        for (const [number, branch] of node.parallel.branches.entries()) {
          links.push({ from: id, to: add(branch, `${id}.${number}.`, next), label: '' });
        }
      }
      // A result such as `result0` means nothing to a user who has not written the Rewriter.
      const isGenerated = filterLabel(context.catalogue.compiled(name), node.filter) !== null;
      for (const [result, target] of Object.entries(jumps))
        links.push({ from: id, to: jumpTo(target), label: isGenerated && result === 'result0' ? 'matched' : result });
    }
    return idAt(0);
  };

  const first = add(flow, '', 'end');
  steps.push({ id: 'end', type: 'end', label: 'response', ...plain });
  return {
    id: name,
    title: pipelineLabel(pipeline),
    steps,
    links: [{ from: 'start', to: first, label: '' }, ...links],
  };
}

/** The query of a branch's `path` is left out, because it may hold a key. */
function requestOf({ request, each, reuse, if: condition, path = '' }: FlowNode): string {
  if (request === undefined) return path.replace(/\?.*/s, '');
  const line = `${each ? 'each: ' : ''}${reuse ? 'reused: ' : ''}${request.method} ${request.path}${request.form ? ' (form)' : ''}`;
  return condition === undefined ? line : `${line} if ${shownCondition(condition)}`;
}

function nameOf({ alias, filter }: FlowNode): string {
  return alias || filter;
}

function poolOf(context: ViewContext, name: string, traffic: Traffic | null): FlowStep['pools'] {
  const pool = context.catalogue.unit(name, 'upstream');
  if (pool === undefined) return [];
  const servers = serversOf(context, pool);
  const more = servers.length > maxServers ? [`and ${servers.length - maxServers} more`] : [];
  return [
    {
      id: name,
      label: poolLabel(context.catalogue, pool),
      traffic,
      servers: [...servers.slice(0, maxServers), ...more],
    },
  ];
}

/** As `host:port`. A Service's addresses are only shown with permission to read the Service. */
export function serversOf({ catalogue, rights }: ViewContext, { content }: Unit<'upstream'>): string[] {
  const endpoints = catalogue.unit(content.endpoints, 'endpoints');
  const addresses = endpoints !== undefined && maySee(rights, endpoints) ? endpoints.content.addresses : [];
  const all = [...content.servers, ...addresses.map(({ ip, port }) => ({ host: ip, port }))];
  return [...new Set(all.map(({ host, port }) => joinHostPort(host, port)))];
}
