// A limit or quota may run out at any moment, also just after an edit.

import { expect, it } from 'vitest';
import { hostRule, ingress, tlsSecret } from '#test/support/fixtures/ingress-manifests.ts';
import { testAuthority } from '#test/support/fixtures/tls.ts';
import { judgedGateway as gateway } from '#test/support/harness/judged-gateway.ts';

const site = (paths: Record<string, string> = { '/': 'app' }) =>
  ingress('web', { rules: [hostRule('shop.example', paths)] });
const swapped = site({ '/': 'next' });
const withoutRedirect = { 'easegress.ingress.kubernetes.io/ssl-redirect': 'false' };
const traces = [
  { pipeline: 'limits', unit: 'pipeline/limits', steps: [{ node: 'daily', result: 'rateLimited', durationMs: 0 }] },
];

it.each([
  ['after a harmless edit blames nothing', swapped, 0, 'unknown'],
  ['does not hide other errors', swapped, 5, 'bad'],
  ['after an edit of a protection is blamed', site({ '/': 'next', '/more': 'app' }), 0, 'bad'],
])('a limit that runs out %s', async (_, first, failures, verdict) => {
  const { apply, run, each, send, request, latest } = gateway(first);
  await run(120, undefined, 20);
  // The removal of a route counts as a protection.
  apply(site());
  await each(61, () => [
    send(request('/', { status: 429, traces, upstreams: [] }), 15),
    send(request('/', { status: 503 }), failures),
  ]);
  expect(latest().verdict).toBe(verdict);
});

it("a limit that runs out is not blamed on a change that only touches another host's protection", async () => {
  const other = (paths: Record<string, string>) => ingress('other', { rules: [hostRule('other.example', paths)] });
  const { apply, run, each, send, request, latest } = gateway(swapped, other({ '/': 'app', '/more': 'app' }));
  await run(120, undefined, 20);
  apply(site(), other({ '/': 'app' }));
  await each(61, () => send(request('/', { status: 429, traces, upstreams: [] }), 15));
  expect(latest().verdict).toBe('unknown');
});

it.each([
  ['blames nothing', 0, 'unknown'],
  ['does not hide other errors', 5, 'bad'],
])('a limit that runs out after an edit with a renewed certificate %s', async (_, failures, verdict) => {
  const authority = testAuthority('shop');
  const tls = [{ hosts: ['shop.example'], secretName: 'shop' }];
  const secured = (service: string) => [
    ingress('web', { tls, rules: [hostRule('shop.example', { '/': service })] }, { annotations: withoutRedirect }),
    tlsSecret('shop', authority.server('shop.example')),
  ];
  const { apply, run, each, send, request, latest } = gateway(...secured('next'));
  await run(120, undefined, 20);
  apply(...secured('app'));
  await each(61, () => [
    send(request('/', { status: 429, traces, upstreams: [] }), 15),
    send(request('/', { status: 503 }), failures),
  ]);
  expect(latest()).toMatchObject({ verdict, isProtective: true });
});
