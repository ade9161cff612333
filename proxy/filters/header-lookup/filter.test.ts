import { describe, expect, it } from 'vitest';
import { FilterBench } from '#test/support/harness/filter-run.ts';
import { HeaderList } from '#proxy/protocols/exchange/headers.ts';
import { sourcesIn } from '#proxy/common/primitives/schema/sourced-text.ts';
import { headerLookup } from './filter.ts';

const data = `
ada: {plan: gold, quota: 1.10, city: Zürich, address: {street: x}}
ada-orders: {plan: silver}
toString: {}
`;
const headerSetters = [
  { etcdKey: 'plan', headerKey: 'X-Plan' },
  { etcdKey: 'quota', headerKey: 'X-Quota' },
  { etcdKey: 'city', headerKey: 'X-City' },
  { etcdKey: 'address', headerKey: 'X-Address' },
];

/** The headers that the server gets, except for the lookup header. */
function sent(spec: object, user: string | null, target = '/', more: [string, string][] = []): string[] {
  const bench = new FilterBench(headerLookup, { headerKey: 'X-User', headerSetters, ...spec });
  const headers = HeaderList.of(...(user === null ? [] : [['x-user', user] as const]), ...more);
  const { ctx, end } = bench.send(target, { headers });
  expect(end).toBe('passed');
  const { names, values } = ctx.request?.headers ?? new HeaderList();
  return names.flatMap((name, i) => (name === 'x-user' ? [] : [`${name}: ${values[i] ?? ''}`]));
}

describe('HeaderLookup', () => {
  it('sets the values of the entry as they are written', () => {
    const city = Buffer.from('Zürich').toString('latin1');
    expect(sent({ data }, 'ada')).toEqual(['X-Plan: gold', 'X-Quota: 1.10', `X-City: ${city}`]);
  });

  it('replaces headers that the client sent', () => {
    expect(sent({ data }, 'ada-orders', '/', [['x-plan', 'gold']])).toEqual(['x-plan: silver']);
  });

  it.each([null, '', 'eve', 'constructor'])('leaves a request from %j unchanged', (user) => {
    expect(sent({ data }, user, '/', [['X-Plan', 'free']])).toEqual(['X-Plan: free']);
  });

  it.each([
    ['/api/orders/1', '^/api/([a-z]+)', ['X-Plan: silver']],
    ['/api/%6frders/1', '^/api/([a-z]+)', ['X-Plan: silver']],
    ['/orders', '^/api/([a-z]+)', ['X-Plan: gold']],
    ['/api/orders', '^/api/[a-z]+', ['X-Plan: gold']],
    ['/api/pets', '^/api/([a-z]+)', []],
  ])('adds the part of %s that %s selects', (target, pathRegExp, expected) => {
    const plan = headerSetters.slice(0, 1);
    expect(sent({ data, pathRegExp, headerSetters: plan }, 'ada', target)).toEqual(expected);
  });

  it('reads lists as Easegress prints them', () => {
    expect(sent({ data: '[{name: ada, plan: gold}]' }, 'ada')).toEqual(['X-Plan: gold']);
  });

  it.each<[object, string]>([
    [{}, 'set `data`'],
    [{ etcdPrefix: '/' }, 'set `data`'],
    [{ data, etcdPrefix: 'a/' }, 'exclude each other'],
    [{ data: 'a: b: c' }, 'invalid YAML (line 1)'],
    [{ data: 'ada' }, 'neither a map nor a list'],
    [{ data: 'ada: gold' }, 'an entry on line 1 that is not a map'],
    [{ data: '[{plan: gold}]' }, 'without `name` on line 1'],
  ])('says what is wrong with %j', (spec, message) => {
    const { schema } = headerLookup;
    const found = schema.check?.(schema.spec.parse({ headerKey: 'X-User', headerSetters, ...spec })) ?? [];
    expect(found.map(([, text]) => text).join()).toContain(message);
  });

  it('rejects data that would corrupt the request head', () => {
    expect(() => sent({ data: '{ada: {plan: "a\\nb"}}' }, 'ada')).toThrow('whose `plan` has line breaks');
  });
});

describe('custom data of Easegress', () => {
  const { spec: schema } = headerLookup.schema;

  it.each([
    ['tenants/', 'tenants'],
    ['/tenants/', 'tenants'],
    ['tenants', 'tenants'],
    ['tenants/eu-', 'tenants'],
  ])('with the prefix %s is read from the ConfigMap custom-data', (etcdPrefix, key) => {
    const source = { configMapKeyRef: { name: 'custom-data', key } };
    expect(sourcesIn(schema, { etcdPrefix })).toEqual([{ path: ['etcdPrefix'], source, byText: true }]);
  });
});
