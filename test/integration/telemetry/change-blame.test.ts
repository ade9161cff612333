// What a change is blamed for, and what not. The shapes of traffic are those that access logs of real sites have shown
// to mislead, and those of teams that share a host.

import { describe, expect, it } from 'vitest';
import type { RequestRecord } from '#proxy/telemetry/metrics/record.ts';
import { hostRule, ingress, service, tlsSecret } from '#test/support/fixtures/ingress-manifests.ts';
import { testAuthority } from '#test/support/fixtures/tls.ts';
import { judgedGateway } from '#test/support/harness/judged-gateway.ts';
import { randomOf } from '#test/support/random.ts';

type Paths = Record<string, string>;
/** Gets the second since the change, which is negative before it, and a function that sends requests. */
type Traffic = (second: number, send: (prefix: string, status?: number, count?: number) => void) => void;

const site = (paths: Paths, namespace = 'default', more = {}) =>
  ingress('web', { rules: [hostRule('shop.example', paths)], ...more }, { namespace });
const blogServices = ['app', 'next'].flatMap((name) => service(name, 3000, { namespace: 'blog' }));

/** Applies each of `edits` at its second, and returns the first change of the namespace `default` a minute later. */
async function judged(initial: object[], edits: Record<number, object[]>, traffic: Traffic) {
  const { apply, each, send, request, history, text } = judgedGateway(...([...initial, ...blogServices] as never[]));
  const records = new Map<string, RequestRecord>();
  await each(365, (at) => {
    const objects = edits[at - 300];
    if (objects !== undefined) apply(...([...objects, ...blogServices] as never[]));
    if (objects !== undefined) records.clear();
    traffic(at - 300, (prefix, status = 200, count = 1) => {
      const record = records.get(prefix + status) ?? request(prefix, { status });
      records.set(prefix + status, record);
      send(record, count);
    });
  });
  const change = history.list().findLast(({ namespace }) => namespace === 'default');
  return { verdict: change?.verdict, text: text(change) };
}

const afterEdit = (traffic: Traffic) => judged([site({ '/': 'app' })], { 0: [site({ '/': 'next' })] }, traffic);

describe('a quiet host', () => {
  it('is not bad for one client that gets 501', async () => {
    const { verdict } = await afterEdit((second, send) => {
      if (second % 2 === 0) send('/');
      else if (second > 0) send('/', 501);
    });
    expect(verdict).toBe('unknown');
  });

  it.each([1, 2, 4])(
    'is not bad for a page whose missing images load for %d s while other visitors pause',
    async (seconds) => {
      const { verdict } = await afterEdit((second, send) => {
        if (second < 0 || second > 25) send('/', 200, 1);
        if (second >= 2 && second < 2 + seconds) send('/', 404, 40 / seconds);
      });
      expect(verdict).toBe('unknown');
    },
  );

  /** Visits of four requests, one request a second on average, with a lull before the change. */
  const visits = (seed: number, status: number): Traffic => {
    const random = randomOf(seed);
    return (second, send) => {
      if (random() < (second < 0 && second > -30 ? 0.02 : 0.25)) send('/', second < 0 ? 200 : status, 4);
    };
  };
  const seeds = Array.from({ length: 10 }, (_, index) => index + 1);

  it.each([401, 404, 501])('is bad if it answers everything with %d, also after a lull', async (status) => {
    const verdicts = [];
    for (const seed of seeds) verdicts.push((await afterEdit(visits(seed, status))).verdict);
    expect(verdicts.filter((verdict) => verdict === 'bad').length).toBeGreaterThanOrEqual(9);
  });

  it('does not become bad that way if a route was removed', async () => {
    const refused = visits(1, 404);
    const paths = { '/': 'app', '/old': 'app' };
    const result = await judged([site(paths)], { 0: [site({ '/': 'app' })] }, (second, send) =>
      refused(second, (_, status, count) => send(second < 0 ? '/old' : '/', status, count)),
    );
    expect(result.verdict).toBe('unknown');
  });
});

describe('a removed route', () => {
  it.each([
    { clients: 'fail', rate: 4, status: 404, verdict: 'unknown', text: 'Clients of a removed route' },
    { clients: 'are served by another route', rate: 4, status: 200, verdict: 'good', text: 'Errors did not rise' },
    { clients: 'have long gone', rate: 0, status: 404, verdict: 'good', text: 'Errors did not rise' },
  ])('is $verdict if its clients $clients', async ({ rate, status, verdict, text }) => {
    const result = await judged(
      [site({ '/': 'app', '/old': 'app' })],
      { 0: [site({ '/': 'app' })] },
      (second, send) => {
        send('/', 200, 95);
        send('/', 404);
        send(second < 0 ? '/old' : '/', second < 0 ? 200 : status, rate);
      },
    );
    expect(result).toEqual({ verdict, text: expect.stringContaining(text) });
  });
});

it('judges a route that one change removes and adds again like an edited route', async () => {
  const edits = { 0: [site({ '/': 'app' })], 2: [site({ '/': 'app', '/pay': 'next' })] };
  const result = await judged([site({ '/': 'app', '/pay': 'app' })], edits, (second, send) => {
    send('/', 200, 200);
    send('/pay', second < 2 ? 200 : 500, 3);
  });
  expect(result.verdict).toBe('bad');
});

describe('errors on a route that the change does not concern', () => {
  const blog = site({ '/blog': 'app' }, 'blog');
  const many = (to: string): Paths =>
    Object.fromEntries(Array.from({ length: 20 }, (_, n) => [n === 0 ? '/shop' : `/shop${n}`, to]));
  const blogFails: Traffic = (second, send) => {
    send('/shop', 200, 5);
    send('/blog', second < 1 ? 200 : 500, 50);
  };

  it.each([
    {
      change: 'an edit beside a neighbour',
      before: [site({ '/shop': 'app' }), blog],
      after: [site({ '/shop': 'next' }), blog],
      verdict: 'good',
    },
    {
      change: 'an edit of another path of the Ingress',
      before: [site({ '/shop': 'app', '/blog': 'app' })],
      after: [site({ '/shop': 'next', '/blog': 'app' })],
      verdict: 'good',
    },
    {
      change: 'an edit in one compile with the neighbour’s',
      before: [site({ '/shop': 'app' }), blog],
      after: [site({ '/shop': 'next' }), site({ '/blog': 'next' }, 'blog')],
      verdict: 'good',
    },
    { change: 'joining the host', before: [blog], after: [site({ '/shop': 'app' }), blog], verdict: 'good' },
    {
      change: 'an edit of too many routes to watch singly',
      before: [site(many('app')), blog],
      after: [site(many('next')), blog],
      verdict: 'unknown',
    },
    {
      change: 'a removal',
      before: [site({ '/shop': 'app', '/shop/old': 'app' }), blog],
      after: [site({ '/shop': 'app' }), blog],
      verdict: 'unknown',
    },
  ])('leave $change $verdict', async ({ before, after, verdict }) => {
    expect((await judged(before, { 0: after }, blogFails)).verdict).toBe(verdict);
  });

  it('do not hide those of a new route that takes over requests', async () => {
    const result = await judged(
      [site({ '/': 'app' })],
      { 0: [site({ '/': 'app', '/shop': 'next' })] },
      (second, send) => {
        send('/', 200, second < 0 ? 20 : 10);
        if (second >= 0) send('/shop', 500, 10);
      },
    );
    expect(result.verdict).toBe('bad');
  });
});

describe('a neighbour’s change, eight seconds later,', () => {
  const certificate = {
    ...tlsSecret('tls', testAuthority('blog').server('shop.example')),
    metadata: { name: 'tls', namespace: 'blog' },
  };
  const paths = { '/blog': 'app', '/blog/preview': 'app', '/shop/news': 'app' };
  it.each([
    { change: 'removes its own route', blog: [site({ '/blog': 'app', '/shop/news': 'app' }, 'blog')], verdict: 'bad' },
    {
      change: 'edits many routes',
      blog: [
        site({ ...paths, ...Object.fromEntries(Array.from({ length: 20 }, (_, n) => [`/blog/${n}`, 'app'])) }, 'blog'),
      ],
      verdict: 'bad',
    },
    {
      change: 'adds a certificate',
      blog: [site(paths, 'blog', { tls: [{ secretName: 'tls' }] }), certificate],
      verdict: 'bad',
    },
    {
      change: 'leaves requests to the watched route',
      blog: [site({ '/blog': 'app', '/blog/preview': 'app' }, 'blog')],
      verdict: 'unknown',
    },
  ])('that $change lets a broken edit end $verdict', async ({ blog, verdict }) => {
    // The annotation keeps the neighbour's certificate from redirecting this team's paths.
    const shop = (to: string) => ({
      ...site({ '/shop': to }),
      metadata: { name: 'web', annotations: { 'easegress.ingress.kubernetes.io/ssl-redirect': 'false' } },
    });
    const edits = { 0: [shop('next'), site(paths, 'blog')], 8: [shop('next'), ...blog] };
    const result = await judged([shop('app'), site(paths, 'blog')], edits, (second, send) => {
      send('/shop', 200, 5);
      send('/shop', second < 0 ? 200 : 500, 5);
    });
    expect(result.verdict).toBe(verdict);
  });
});

it('compares the rate before a change with the rate of all errors, and not with that of one cause', async () => {
  const { text } = await afterEdit((second, send) => {
    send('/', 401, 30);
    send('/', second < 0 ? 200 : 500, 40);
    send('/', 200, 30);
  });
  expect(text).toContain(
    '40 % of shop.example get status 500 from the backend, and 70 % get an error of any kind; before, 30 %.',
  );
});
