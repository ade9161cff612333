import { text } from 'node:stream/consumers';
import { expect, it } from 'vitest';
import { createApiClient } from '#operator/kubernetes/client/client.ts';
import { ScriptedApi, type ScriptStep } from '#test/support/kubernetes/fakes/scripted-api.ts';
import { balanceServices } from './load-balancer.ts';

const service = (name: string, type: string, ...ingress: object[]): object => ({
  metadata: { namespace: 'shop', name },
  spec: { type },
  status: { loadBalancer: { ingress } },
});

it('assigns one address to each Service of type LoadBalancer, and skips those that already have one', async () => {
  const given: string[] = [];
  const done = Promise.withResolvers<void>();
  const watch: ScriptStep = (response) => {
    const events = [
      { type: 'ADDED', object: service('web', 'LoadBalancer') },
      { type: 'ADDED', object: service('inside', 'ClusterIP') },
      { type: 'ADDED', object: service('old', 'LoadBalancer', { ip: '192.0.2.1' }) },
      // A stale event from before the address was assigned.
      { type: 'MODIFIED', object: service('web', 'LoadBalancer') },
      { type: 'DELETED', object: service('gone', 'LoadBalancer') },
      { type: 'ADDED', object: service('api', 'LoadBalancer') },
    ];
    response.write(events.map((event) => `${JSON.stringify(event)}\n`).join(''));
  };
  const patch: ScriptStep = (response, request) => {
    void text(request).then((body) => {
      given.push(`${request.method} ${request.url} ${body}`);
      response.end('{}');
      if (request.url?.includes('/api/status') === true) done.resolve();
    });
  };
  await using api = await ScriptedApi.start(watch, patch, patch, patch);
  using client = createApiClient(api.cluster);
  const end = new AbortController();
  const working = balanceServices(client, '192.0.2.', end.signal);
  await done.promise;
  end.abort();
  await working;
  const status = (name: string, ip: string): string =>
    `PATCH /api/v1/namespaces/shop/services/${name}/status {"status":{"loadBalancer":{"ingress":[{"ip":"${ip}"}]}}}`;
  expect(new Set(given)).toEqual(new Set([status('web', '192.0.2.1'), status('api', '192.0.2.2')]));
});
