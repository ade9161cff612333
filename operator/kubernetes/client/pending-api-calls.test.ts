import { expect, it } from 'vitest';
import { FakeClock } from '#test/support/harness/fake-clock.ts';
import { PendingApiCalls } from './pending-api-calls.ts';

it('aborts requests that were silent throughout an outage, but not those that received data or have just started', () => {
  const clock = new FakeClock();
  const flights = new PendingApiCalls(clock);
  const lost: string[] = [];
  const begin = (name: string): { markReceived(): void } => {
    const flight = flights.begin(name.includes('watch'));
    flight.onLost(() => void lost.push(name));
    return flight;
  };
  begin('a watch over a dead connection').markReceived();
  const living = begin('a watch that lives');
  using over = flights.begin(false);
  over.onLost(() => void lost.push('one that is over'));
  over[Symbol.dispose]();
  clock.advance(10_000);
  const since = clock.now();
  clock.advance(5_000);
  begin('one that got no connection');
  clock.advance(5_000);
  living.markReceived();
  begin('one that is young');
  flights.lose(since, new Error('silent'), false);
  expect(lost).toEqual(['a watch over a dead connection']);
  lost.length = 0;
  flights.lose(since, new Error('silent'), true);
  expect(lost).toEqual(['a watch over a dead connection', 'one that got no connection']);
});
