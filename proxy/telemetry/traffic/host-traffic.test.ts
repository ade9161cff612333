import { expect, it } from 'vitest';
import type { RequestRecord } from '#proxy/telemetry/metrics/record.ts';
import { requestTo } from '#test/support/clients/traffic.ts';
import { FakeClock } from '#test/support/harness/fake-clock.ts';
import { HostTrafficTable } from './host-traffic.ts';

function thread(maxHosts = 100) {
  const clock = new FakeClock();
  const now = (ms = clock.now()): number => ms / 1000;
  const dropped: number[] = [];
  const table = new HostTrafficTable({ now, timer: clock.timer, maxHosts, dropped: (count) => dropped.push(count) });
  const target = {
    host: { kind: 'exact', value: 'shop.example' } as const,
    listeners: ['listener/default/*:80'],
    owners: [],
  };
  return {
    clock,
    dropped,
    send: (name: string, more: Partial<RequestRecord> = {}) =>
      table.add(requestTo(name, { durationMs: 0, ...more }), now()),
    ask: (id = 'a', ageMs = 0) => table.answer({ watches: [{ id, ageMs, ...target }] })[0],
  };
}

it('keeps about five minutes of a host, whatever its spelling, and not those of another listener', () => {
  const { clock, send, ask } = thread();
  for (let second = 0; second < 900; second++) {
    for (const authority of ['shop.example', 'SHOP.example:80']) send('shop', { authority });
    send('shop', { listener: 'listener/default/*:81' });
    clock.advance(1_000);
  }
  expect(ask()).toMatchObject({ before: { requests: 602 }, shortlyBefore: { requests: 8 }, after: { requests: 0 } });
});

it('gives each replica its own counts once, by when the requests began', () => {
  const { clock, send, ask } = thread();
  send('shop');
  for (const replica of ['a', 'b']) ask(replica);
  clock.advance(1_000);
  send('shop', { status: 504, durationMs: 30_000 });
  send('shop', { status: 404, error: 'NoRoute', errorLayer: 'router', owner: '' });
  for (const replica of ['a', 'b']) {
    expect(ask(replica)).toMatchObject({
      before: { requests: 1, errors: 1 },
      after: { requests: 1, errors: 1 },
      causes: [{ error: 'NoRoute' }],
    });
    expect(ask(replica)).toBeUndefined();
  }
});

it('does not take requests from after the change for the past, if the watch starts late', () => {
  const { clock, send, ask } = thread();
  for (let second = 0; second < 40; second++) {
    send('shop', { status: second < 30 ? 200 : 500 });
    clock.advance(1_000);
  }
  expect(ask('a', 10_000)?.before).toMatchObject({ requests: 29, errors: 0 });
});

it('ends a watch that is no longer asked for', () => {
  const { clock, send, ask } = thread();
  ask();
  expect(send('shop')?.tallies).toHaveLength(1);
  clock.advance(30_000);
  expect([send('shop')?.tallies, clock.pending]).toEqual([null, 0]);
});

it('keeps a busy host while clients invent others', () => {
  const { clock, send, ask, dropped } = thread(10);
  for (let count = 0; count < 20; count++) send('shop');
  const kept = Array.from({ length: 1_000 }, (_, index) => send(`invented-${index}`)).filter((host) => host !== null);
  expect(kept).toHaveLength(9);
  clock.advance(15_000);
  expect(send('new')).not.toBeNull();
  expect([dropped, ask()?.before.requests]).toEqual([[9], 20]);
});
