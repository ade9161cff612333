import { expect, it } from 'vitest';
import type { FlowStep } from '#operator/admin/console/api.ts';
import { layOutFlow } from './flow-layout.ts';

/** A parallel node with branches of these lengths, and three more filters. */
function flowOf(lengths: readonly number[]) {
  const branches = lengths.map((length, branch) => Array.from({ length }, (_, at) => `0.${branch}.${at}`));
  const ways = [...branches.map((ids) => ['0', ...ids, '1']), ['1', '2', '3']];
  const plain = { label: '', kind: '', namespace: '', request: '', pools: [], traffic: null };
  return {
    steps: [...new Set(ways.flat())].map((id): FlowStep => ({
      id,
      type: id === '0' ? 'parallel' : 'filter',
      ...plain,
    })),
    links: ways.flatMap((ids) => ids.slice(1).map((to, at) => ({ from: ids[at] ?? '', to, label: '' }))),
  };
}

it.each([[[1, 1]], [[1, 1, 1]], [[1, 3, 2]], [[2, 1, 1, 2]]])(
  'fits branches of the lengths %j in their order',
  (lengths) => {
    for (const [room, axis] of [
      [2000, 'y'],
      [800, 'x'],
    ] as const) {
      const { boxes, width } = layOutFlow(flowOf(lengths), room);
      const starts = boxes.filter(({ id }) => id.endsWith('.0')).toSorted((a, b) => a[axis] - b[axis]);
      expect(starts.map(({ id }) => id)).toEqual(lengths.map((_, branch) => `0.${branch}.0`));
      expect(width).toBeLessThanOrEqual(room);
    }
  },
);
