import { describe, expect, it } from 'vitest';
import type { StickyContent } from '#proxy/common/contract/units/balancing.ts';
import { HeaderList } from '#proxy/protocols/exchange/headers.ts';
import { fc } from '#test/support/property.ts';
import { makeRequest } from '#test/support/harness/upstream-call.ts';
import { StickySessions } from './sticky.ts';

const usual: StickyContent = {
  holds: 'server',
  cookie: 's',
  startsWith: '',
  lifetime: 0,
  attributes: '',
  refresh: false,
  changeOnFailure: true,
};

/** Servers are letters. Without a session the last usable one responds. */
function pool(ids: string, spec: Partial<StickyContent> = {}, down = '') {
  const all = ids.split('').map((id) => ({ id, weight: 1 }));
  const usable = all.filter(({ id }) => id !== down);
  let draws = 0;
  const sessions = new StickySessions({ ...usual, ...spec }, { all, usable }, () => ++draws / 1e6);
  return (cookie = '', ...fields: [string, string][]) => {
    const request = makeRequest({ headers: HeaderList.of(['Cookie', cookie]) });
    const target = sessions.find(request) ?? { id: usable.at(-1)?.id ?? '', weight: 1 };
    const response = HeaderList.of(...fields);
    sessions.mark(request, target, response);
    const set = response.getAll('set-cookie')[fields.length];
    return { id: target.id, set, cookie: set ?? cookie };
  };
}

describe.each(['server', 'key'] as const)('a cookie that holds a %s', (holds) => {
  it('is only sent again with `refresh`', () => {
    const { id, cookie } = pool('abc', { holds })();
    expect(pool('cba', { holds })(cookie)).toMatchObject({ id, set: undefined });
    expect(pool('cba', { holds, refresh: true })(cookie)).toMatchObject({ id, set: cookie });
  });

  it.each([true, false])('follows `changeOnFailure: %s` when its server recovers', (changeOnFailure) => {
    const spec = { holds, changeOnFailure };
    const first = pool('abc', spec)();
    const moved = pool('abc', spec, first.id)(first.cookie);
    expect(moved.id).not.toBe(first.id);
    expect(pool('abc', spec)(moved.cookie).id).toBe(changeOnFailure ? moved.id : first.id);
  });

  it('stays with one substitute when its server is gone', () => {
    const spec = { holds, changeOnFailure: false };
    const moved = pool('bc', spec)(pool('a', spec)().cookie);
    expect(pool('cb', spec)(moved.cookie).id).toBe(moved.id);
  });

  it('decides whether a new server takes over sessions', () => {
    const [before, after] = [pool('abc', { holds }), pool('abcd', { holds })];
    const moved = Array.from({ length: 1000 }, () => before()).filter(({ id, cookie }) => after(cookie).id !== id);
    expect(moved.length / 1000).toBeCloseTo(holds === 'key' ? 0.25 : 0, 1);
  });

  it('serves several pools of a host', () => {
    const first = pool('ab', { holds })();
    const second = pool('xy', { holds })(first.cookie);
    expect(['ba', 'yx'].map((ids) => pool(ids, { holds })(second.cookie).id)).toEqual([first.id, second.id]);
  });

  it('never echoes unsafe text from the client', async () => {
    const ask = pool('ab', { holds, refresh: true });
    await fc.assert(
      fc.property(fc.constantFrom('s=', `${ask().cookie}.`), fc.string({ size: 'large' }), (start, text) => {
        expect(ask(start + text).set).toMatch(/^s=[\w.|-]{1,140}$/);
      }),
    );
  });
});

it('starts a session with the cookie of the application, and moves it without a new login', () => {
  const spec = { startsWith: 'sid', refresh: true };
  expect(pool('ab', spec)('', ['Set-Cookie', 'side=1']).set).toBe(undefined);
  const cookie = `sid=1; ${pool('ab', spec)('', ['Set-Cookie', 'sid=1; Path=/']).cookie}`;
  expect(pool('ba', spec)(cookie)).toMatchObject({ id: 'b', set: undefined });
  expect(pool('ab', spec)(pool('ab', spec, 'b')(cookie).cookie).id).toBe('a');
});
