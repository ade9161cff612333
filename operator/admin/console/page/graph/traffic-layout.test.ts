import { expect, test } from 'vitest';
import type { GraphNode, NodeKind } from '#operator/admin/console/api.ts';
import { layOutTraffic } from './traffic-layout.ts';

function node(kind: NodeKind, id: string, rate = 1, failureRate = 0): GraphNode {
  return { id, kind, label: id, object: null, traffic: { rate, errorRate: failureRate, failureRate, p50: 1, p99: 1 } };
}

const edges = ['port a', 'port b', 'port c', 'a shared', 'b shared', 'c own', 'shared own', 'own shared', 'c gone'].map(
  (pair) => ({ from: pair.split(' ')[0] ?? '', to: pair.split(' ')[1] ?? '', traffic: null }),
);
const others = [node('listener', 'port'), node('pipeline', 'shared'), node('pipeline', 'own')];

function rowsOf(...routes: GraphNode[]): Record<string, number> {
  const { nodes } = layOutTraffic({ nodes: [...routes, ...others], edges });
  return Object.fromEntries(nodes.map((placed) => [placed.node.id, placed.row]));
}

test('places each node once, in the row of the first node that leads to it, whatever the rates are', () => {
  const rows = rowsOf(node('route', 'c', 900), node('route', 'b', 50), node('route', 'a', 1));
  expect(rows).toEqual({ port: 0, a: 0, shared: 0, b: 1, c: 2, own: 2 });
});

test('puts failing routes first and idle ones last', () => {
  expect(rowsOf(node('route', 'a', 0), node('route', 'b'), node('route', 'c', 1, 1))).toMatchObject({
    c: 0,
    b: 1,
    a: 2,
  });
});

test('puts slow routes first on request', () => {
  const slow = { ...node('route', 'b'), traffic: { rate: 1, errorRate: 0, failureRate: 0, p50: 1, p99: 900 } };
  const { nodes } = layOutTraffic({ nodes: [node('route', 'a', 1, 1), slow], edges: [] }, true);
  expect(nodes.map((placed) => placed.node.id)).toEqual(['b', 'a']);
});

test('keeps a second listener for the same routes next to the first', () => {
  const nodes = [...others, node('listener', 'tls'), ...['a', 'b', 'c'].map((id) => node('route', id))];
  const layout = layOutTraffic({ nodes, edges: [...edges, { from: 'tls', to: 'a', traffic: null }] });
  expect(layout.nodes.find((placed) => placed.node.id === 'tls')?.row).toBe(1);
});

test('shows a rate once along a path, and again where requests split, merge or fare differently', () => {
  const nodes = [node('route', 'a', 2), node('route', 'b'), node('pipeline', 'own', 2), node('pipeline', 'shared')];
  const pools = [node('pool', 'same', 2), node('pool', 'half'), node('pool', 'failing', 2, 1)];
  const links = ['a own', 'a shared', 'b shared', 'own same', 'own half', 'own failing'].map((pair) => {
    const [from = '', to = ''] = pair.split(' ');
    return { from, to, traffic: null };
  });
  const layout = layOutTraffic({ nodes: [...nodes, ...pools], edges: links });
  expect(layout.nodes.filter(({ repeatsParent }) => repeatsParent).map((one) => one.node.id)).toEqual(['own', 'same']);
});
