import { expect, it } from 'vitest';
import { openPath } from '#proxy/common/contract/units/open-path.ts';
import { stagesOf } from '#proxy/common/contract/units/route-plan.ts';
import { type Ending, StageCursor } from './stage-cursor.ts';

const after = [
  { pipeline: 'inner', depth: 1, always: true },
  { pipeline: 'outer', depth: 0, always: false },
];
const path = { ...openPath, through: ['login'], pipeline: 'main', after };

it.each<[endings: Record<string, Ending>, fallsThrough: boolean, stages: string]>([
  [{}, false, 'listener before login main inner outer after'],
  [{ listener: 'answered' }, true, 'listener'],
  [{ before: 'answered' }, false, 'listener before login main inner outer after'],
  [{ before: 'stopped' }, false, 'listener before'],
  [{ before: 'stopped' }, true, 'listener before login main inner outer after'],
  [{ login: 'answered' }, false, 'listener before login outer after'],
  [{ login: 'jumped' }, false, 'listener before login'],
  [{ login: 'stopped' }, true, 'listener before login after'],
  [{ main: 'jumped' }, false, 'listener before login main inner outer after'],
  [{ main: 'stopped', inner: 'stopped' }, false, 'listener before login main inner'],
])('with the endings %j and fallthrough %s, the stages are: %s', (endings, fallsThrough, expected) => {
  const fallthrough = { beforePipeline: fallsThrough, pipeline: fallsThrough };
  const owner = { before: 'before', after: 'after', fallthrough, clientMaxBodySize: 0 };
  const cursor = new StageCursor(stagesOf({ listenerPipelines: ['listener'], owner, path }));
  const run: string[] = [];
  for (let stage = cursor.current; stage !== undefined; stage = cursor.next(endings[stage.name] ?? 'unanswered'))
    run.push(stage.name);
  expect(run.join(' ')).toBe(expected);
});
