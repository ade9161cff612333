// Which hosts and routes a change goes on watching, after a later change and after its verdict.

import { expect, it } from 'vitest';
import { hostRule, ingress } from '#test/support/fixtures/ingress-manifests.ts';
import { judgedGateway } from '#test/support/harness/judged-gateway.ts';

it('blames a change for its quiet route, although another route of the host was edited soon after', async () => {
  const site = (shop: string, docs: string) =>
    ingress('web', { rules: [hostRule('shop.example', { '/': shop, '/pay': shop, '/docs': docs })] });
  const { apply, each, send, request, history } = judgedGateway(site('app', 'app'));
  const traffic = (status: number) => (second: number) => {
    for (const prefix of ['/', '/docs']) send(request(prefix), 40);
    if (second % 3 === 0) send(request('/pay', { status }));
  };
  await each(300, traffic(200));
  apply(site('next', 'app'));
  await each(6, traffic(500));
  apply(site('next', 'next'));
  await each(61, traffic(500));
  expect(history.list()).toMatchObject([{ verdict: 'good' }, { verdict: 'bad', isLasting: true }]);
});

it('keeps 20 hosts of a change after its verdict, although their routes were watched too', async () => {
  const sites = (to: string) =>
    ingress('web', { rules: Array.from({ length: 30 }, (_, index) => hostRule(`www${index}.example`, { '/': to })) });
  const { apply, run, latest } = judgedGateway(sites('app'));
  apply(sites('next'));
  await run(61);
  const hosts = new Set(Array.from(latest().watches.values(), ({ effect }) => effect.name));
  expect([latest().verdict, hosts.size]).toEqual(['unknown', 20]);
});
