import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { text } from 'node:stream/consumers';
import { setImmediate as turn } from 'node:timers/promises';
import { describe, expect, it } from 'vitest';
import { functionSpecSchema } from '../resources/spec.ts';
import { logTo } from '#proxy/common/process/log.ts';
import { FakeClock } from '#test/support/harness/fake-clock.ts';
import { listen } from '#test/support/ports.ts';
import { callTargetOf, urlsOf, type Gateway, type Located } from './addresses.ts';
import { callFunction } from './cron-call.ts';
import { CronTriggers } from './cron.ts';

function located(fields: object): Located {
  const spec = { ...functionSpecSchema.parse({ runtime: 'inline', ...fields }), refused: false };
  return { namespace: 'shop', name: 'tick', spec };
}

const everyMinute = { triggers: [{ cron: { schedule: '*/1 * * * *' } }] };

function running(answer: () => Promise<number> = () => Promise.resolve(200)) {
  const clock = new FakeClock();
  const state = { leads: true, obstacle: null as string | null, skew: 0 };
  const minutes: number[] = [];
  const cron = new CronTriggers({
    call({ scheduled }) {
      minutes.push(scheduled / 60_000);
      return answer();
    },
    obstacle: () => state.obstacle,
    leadership: { leading: true, mayWrite: () => state.leads, onChange: () => () => undefined },
    clock,
    wallClock: () => clock.now() + state.skew,
    log: logTo(() => undefined),
  });
  cron.set('tick', located(everyMinute));
  return { cron, clock, state, minutes, counts: () => [...cron.counts()][0]?.[1] };
}

describe('a cron trigger', () => {
  it('calls once per scheduled time, even across edits, and stops when the function is deleted', () => {
    const { cron, clock, minutes } = running();
    clock.advance(119_000);
    cron.set('tick', located({ triggers: [{ cron: { schedule: '* * * * *', data: 'new' } }] }));
    clock.advance(60_000);
    cron.set('tick', null);
    clock.advance(600_000);
    expect([minutes, clock.pending]).toEqual([[1, 2, 3], 0]);
  });

  it('is run by the leader only, which does not catch up on missed times', () => {
    const { clock, state, minutes } = running();
    state.leads = false;
    clock.advance(150_000);
    state.leads = true;
    clock.advance(60_000);
    expect(minutes).toEqual([3]);
  });

  it('calls once after the machine has slept, and repeats nothing when the clock is set back', () => {
    const { clock, state, minutes } = running();
    state.skew = 600_000;
    clock.advance(30_000);
    state.skew = 0;
    clock.advance(120_000);
    expect(minutes).toEqual([1]);
  });

  it('goes on after a clock that was a month ahead has been corrected', () => {
    const { clock, state, minutes } = running();
    state.skew = 30 * 86_400_000;
    clock.advance(30_000);
    state.skew = 0;
    clock.advance(150_000);
    expect(minutes).toEqual([1, 2, 3]);
  });

  it('skips calls while the route is not its own, and while too many are unanswered', () => {
    const { clock, state, minutes, counts } = running(() => new Promise(() => undefined));
    state.obstacle = 'the route is taken';
    clock.advance(60_000);
    state.obstacle = null;
    clock.advance(20 * 60_000);
    expect([minutes.length, counts()?.skipped]).toEqual([16, 5]);
  });

  it('counts a response other than 2xx as a failure', async () => {
    const { clock, counts } = running(() => Promise.resolve(401));
    clock.advance(60_000);
    await turn();
    expect(counts()).toEqual({ succeeded: 0, failed: 1, skipped: 0 });
  });
});

const gateway: Gateway = {
  host: 'edge',
  http: 80,
  https: 8443,
  publicHttps: 443,
  private: { host: 'inner', port: 80 },
};

describe('the addresses of a function', () => {
  it.each([
    [{}, 'http://[2001:db8::1]/fn/shop/tick', 'edge:80 cron'],
    [{ hosts: ['*.a.test'], path: '/x' }, 'http://*.a.test/x', 'edge:80 cron.a.test'],
    [{ hosts: ['a.test'], tls: { secretName: 'a' } }, 'https://a.test/', 'edge:8443 a.test'],
    [{ visibility: 'cluster' }, 'http://inner/fn/shop/tick', 'inner:80 cron'],
  ])('follow the route %j', (route, url, call) => {
    const target = callTargetOf(located({ route }), gateway, 'cron');
    expect(urlsOf(located({ route }), gateway, ['2001:db8::1'])).toEqual([url]);
    expect(`${target?.address}:${target?.port} ${target?.host}`).toBe(call);
  });
});

describe('a cron call', () => {
  const call = { trigger: 0, data: '{"größe":1}', scheduled: 60_000 };
  const { signal } = new AbortController();
  const cronKey = { value: 'key' };

  it('carries the data and the scheduled time, as a CloudEvent if the function wants one', async () => {
    let got = {};
    await using server = createServer((request, response) => {
      void text(request).then((body) => {
        got = { ...request.headers, line: `${request.method} ${request.url}`, body };
        response.writeHead(202).end();
      });
    });
    await listen(server);
    const local = { ...gateway, host: '127.0.0.1', http: (server.address() as AddressInfo).port };
    expect(
      await callFunction({ ...located({ invoke: 'cloudevent' }), ...call }, { gateway: local, cronKey }, signal),
    ).toBe(202);
    expect(got).toMatchObject({
      line: 'POST /fn/shop/tick',
      body: call.data,
      'content-type': 'application/json',
      'x-scheduled-time': '1970-01-01T00:01:00Z',
      'ce-id': '1970-01-01T00:01:00Z-0',
      'ce-source': '/namespaces/shop/functions/tick',
    });
  });

  it('uses a host that no other object can claim, not even with a wildcard, if the route has no hosts', async () => {
    const hosts = new Set<string | undefined>();
    await using server = createServer((request, response) => {
      hosts.add(request.headers.host);
      response.end();
    });
    await listen(server);
    const local = { ...gateway, host: '127.0.0.1', http: (server.address() as AddressInfo).port };
    await Promise.all([1, 2].map(() => callFunction({ ...located({}), ...call }, { gateway: local, cronKey }, signal)));
    expect([...hosts]).toEqual([expect.stringMatching(/^[^.]+$/), expect.stringMatching(/^[^.]+$/)]);
  });

  it('says which flag is missing', async () => {
    const nowhere = { ...gateway, host: '' };
    await expect(callFunction({ ...located({}), ...call }, { gateway: nowhere, cronKey }, signal)).rejects.toThrow(
      '--function-gateway',
    );
  });
});
