// Live samples of a viewer who may see the requests of one namespace, but not its pipelines.

import { expect, it } from 'vitest';
import { redacted } from '#proxy/telemetry/samples/redact.ts';
import { requestTo } from '#test/support/clients/traffic.ts';
import { consoleLimits } from '../limits.ts';
import { listFailures, listSample } from './request-views.ts';
import type { ViewContext } from './view-context.ts';
import { allRights } from '../access/viewer.ts';

function tenants(): { of: (namespace: string) => ViewContext; clock: { now: number } } {
  const request = { ...redacted(requestTo('shop')), id: 'a', ageMs: 0 };
  const server = { kind: 'HTTPServer', namespace: 'default', name: 'shop' };
  const units = new Map([
    [request.rule, { unit: { origins: [server] } }],
    [request.pipeline, { unit: { origins: [{ ...server, kind: 'Pipeline' }] } }],
  ]);
  const value = { requests: [request], seen: 1, matched: 1, dropped: 0, skipped: 0 };
  const askFleet = () => Promise.resolve({ answers: [{ proxy: 'p', value }], missing: [] });
  const control = { askFleet, compiler: { units: () => units } };
  const catalogue = { objects: [server, { ...server, namespace: 'other' }], unit() {} };
  const clock = { now: 0 };
  const of = (namespace: string): ViewContext => {
    const may = (object: typeof server): boolean => object.kind === 'HTTPServer' && object.namespace === namespace;
    const rights = { ...allRights, object: may, traffic: may, allTraffic: false };
    return { control, catalogue, rights, now: () => clock.now } as unknown as ViewContext;
  };
  return { of, clock };
}

it('does not let a filter reveal the servers that the rows hide', async () => {
  const tenant = tenants().of('default');
  expect((await listSample(tenant, { filter: 'status == 200' })).rows).toMatchObject([{ server: '', attempts: [] }]);
  for (const filter of ['server == 10.*', 'status == 200 and not server == 11.*', 'attempts == 1']) {
    expect((await listSample(tenant, { filter })).rows).toEqual([]);
  }
});

it('does not let one tenant use up all the filters that a proxy can follow', async () => {
  const { of, clock } = tenants();
  const sample = (namespace: string, index: number) => listSample(of(namespace), { filter: `bytesIn > ${index}` });
  for (let index = 0; index < consoleLimits.tenantFilters; index++) await sample('default', index);
  await expect(sample('default', 100)).rejects.toThrow('different filters');
  await expect(Promise.all([sample('default', 0), sample('other', 100)])).resolves.toHaveLength(2);
  clock.now += 5000;
  await expect(sample('default', 100)).resolves.toBeDefined();
});

it('finds a failure by its ID although the failures of another proxy have filled the list', async () => {
  const failure = (requestId: string, ageMs: number) => ({
    ...redacted(requestTo('shop')),
    id: requestId,
    requestId,
    ageMs,
    time: 1000 - ageMs,
  });
  const newer = Array.from({ length: 100 }, (_, index) => failure(`new-${index}`, index));
  const answers = [
    { proxy: 'a', value: { requests: newer } },
    { proxy: 'b', value: { requests: [failure('old', 500)] } },
  ];
  const control = { askFleet: () => Promise.resolve({ answers, missing: [] }), compiler: { units: () => new Map() } };
  const context = { control, catalogue: { unit() {}, compiled() {} }, rights: allRights } as unknown as ViewContext;
  const hasOld = async (search: string) =>
    (await listFailures(context, { search })).rows.some(({ requestId }) => requestId === 'old');
  expect([await hasOld(''), await hasOld('old')]).toEqual([false, true]);
});
