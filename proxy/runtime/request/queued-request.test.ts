import { afterEach, expect, it, vi } from 'vitest';
import { Backlog } from '#proxy/listeners/overload/backlog.ts';
import { ProxyError } from '#proxy/protocols/exchange/error.ts';
import { answer, RequestWorld } from '#test/support/gateway/request-world.ts';

afterEach(() => void vi.restoreAllMocks());

/** A server for any host, on a thread that begins one request of each queue in a turn and refuses the others. */
function overloaded(main = answer(200)) {
  const turns: (() => void)[] = [];
  const backlog = new Backlog(
    true,
    () => 1e15,
    (turn) => void turns.push(turn),
  );
  backlog.rehearseOverload();
  const challengeOf = (_: string, target: string) => (target.endsWith('/pending') ? 'proof' : null);
  const world = new RequestWorld({ scripts: { main }, listener: { backlog, challengeOf } });
  return { world, queue: backlog.queueOf('*', 'listener/default/*:80'), endTurn: () => turns.shift()?.() };
}

it.each(['10.0.0.7:8080', '[fd00::7]', ''])(
  'serves a check for %j during a rush on a server for any host',
  (authority) => {
    const { world, endTurn } = overloaded();
    const exchanges = [world.send(), world.send(), world.send({ authority })];
    endTurn();
    expect(exchanges.map((each) => each.answer?.status)).toEqual([200, 503, 200]);
  },
);

it("responds to a pending ACME challenge at once, and lets other challenges wait apart from their host's requests", () => {
  const { world, queue } = overloaded();
  const ask = (token: string) => world.send({ target: `/.well-known/acme-challenge/${token}` });
  expect([ask('pending').text, ask('other').answer, queue.length]).toEqual(['proof', null, 0]);
});

it.each([
  { laterMs: 50, departures: 2 },
  { laterMs: 30_000, departures: 1 },
])('counts clients that give up on the queue, but not on a slow backend: %o', ({ laterMs, departures }) => {
  const { world, queue, endTurn } = overloaded((ctx) => ctx.defer());
  const [begun, gone] = [world.send(), new ProxyError('ClientAbort', 'gone')];
  const now = vi.spyOn(performance, 'now').mockReturnValue(begun.startedAt + 900);
  endTurn();
  now.mockReturnValue(begun.startedAt + 900 + laterMs);
  for (const exchange of [begun, world.send()]) exchange.leave(gone);
  expect([queue.departures, queue.length]).toEqual([departures, 0]);
});
