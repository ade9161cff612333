import { expect, it } from 'vitest';
import { openPath } from './open-path.ts';
import { pipelinesOf, planOf } from './route-plan.ts';

const fallthrough = { beforePipeline: false, pipeline: false };
const owner = { before: 'before', after: 'after', fallthrough, clientMaxBodySize: 0 };

it('lists the pipelines from the listener inwards, and then outwards', () => {
  const after = [{ pipeline: 'attached after', depth: 0, always: false }];
  const path = { ...openPath, through: ['attached'], pipeline: 'main', after };
  expect(pipelinesOf({ listenerPipelines: ['listener'], owner, path })).toEqual([
    'listener',
    'before',
    'attached',
    'main',
    'attached after',
    'after',
  ]);
});

it.each([
  { ofPath: 0, ofOwner: 0, declared: 0, limits: [4 * 1024 * 1024, -1] },
  { ofPath: 0, ofOwner: 0, declared: 9, limits: [9, 9] },
  { ofPath: 0, ofOwner: 7, declared: 9, limits: [7, 7] },
  { ofPath: 5, ofOwner: 7, declared: 9, limits: [5, 5] },
  { ofPath: -2, ofOwner: 7, declared: 9, limits: [-1, -1] },
])('limits of $ofPath, $ofOwner and $declared on path, owner and filter make $limits', (row) => {
  const route = {
    owner: { ...owner, clientMaxBodySize: row.ofOwner },
    path: { ...openPath, pipeline: 'main', clientMaxBodySize: row.ofPath },
  };
  const plan = planOf(route, { slot: (name) => ({ name, current: name }) }, (name) =>
    name === 'main' ? row.declared : 1,
  );
  expect([plan.maxBodySize, plan.maxGrpcBodySize]).toEqual(row.limits);
});
