import { setFlagsFromString } from 'node:v8';
import { runInThisContext } from 'node:vm';
import { expect, it } from 'vitest';
import { RequestWorld } from '#test/support/gateway/request-world.ts';

it('keeps the callbacks of a request out of the old generation, where they would keep the request alive', () => {
  setFlagsFromString('--allow-natives-syntax');
  const isYoung = runInThisContext('(function (value) { return %InYoungGeneration(value); })') as (
    value: unknown,
  ) => boolean;
  // The first call compiles it.
  expect(isYoung({})).toBe(true);
  setFlagsFromString('--no-allow-natives-syntax');
  const world = new RequestWorld({ scripts: { main: (ctx) => ctx.defer() } });
  // A garbage collection may promote the callbacks of a single request.
  const young = Array.from({ length: 10 }, () => {
    const { onAbort, onDone } = world.send();
    return [onAbort, onDone].every((callback) => callback !== null && isYoung(callback));
  });
  expect(young).toContain(true);
});
