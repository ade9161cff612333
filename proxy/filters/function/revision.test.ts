import { expect, it } from 'vitest';
import { Revision } from './revision.ts';

it('calls a terminating runner while there is no other, but not a terminating container', () => {
  const upstream = { readyServers: [], servingServers: ['10.0.0.1:8070'] };
  const owner = { namespace: 'shop', thread: { demand: new Map() } };
  const isCold = (isRunner: boolean) =>
    new Revision(owner as never, { name: 'f', concurrency: 0, isRunner, upstream: upstream as never }).isCold;
  expect([isCold(true), isCold(false)]).toEqual([false, true]);
});
