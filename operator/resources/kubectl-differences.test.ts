import { describe, expect, it } from 'vitest';
import { parseObject, readDocument } from '#test/support/extensions.ts';
import { readYaml } from './yaml/yaml.ts';

function read(text: string) {
  const readings = readYaml(text).documents.map(({ value }) => readDocument(value, ''));
  const objects = readings.flatMap((reading) => reading.objects);
  return {
    objects,
    warnings: readings.flatMap(({ findings }) => findings.map(({ path, message }) => `${path.join('.')}: ${message}`)),
    errors: objects.flatMap((object) => parseObject(object).diagnostics.filter(({ severity }) => severity === 'error')),
  };
}

const own = (kind: string, spec: string, metadata = 'name: a'): string =>
  `{ apiVersion: easegress.megaease.com/v1alpha1, kind: ${kind}, metadata: { ${metadata} }, spec: { ${spec} } }`;
const pool = (fields: string): string =>
  `{ name: p, kind: Proxy, pools: [{ servers: [{ url: 'http://a' }], ${fields} }] }`;
const proxying = (fields: string, more = ''): string => own('Pipeline', `filters: [${pool(fields)}], ${more}`);
const withData = (data: string): string => proxying('timeout: 1s', `data: { ${data} }`);
const consumer = (fields: string, metadata?: string): string =>
  own('Consumer', `keys: [{ sha256: '${'a'.repeat(64)}' }], ${fields}`, metadata);
const header = (value: string): string => own('Filter', `kind: RequestAdaptor, header: { set: { X-Beta: ${value} } }`);

describe('a field that refuses our reading', () => {
  it.each<[string, object]>([
    ...['yes', 'On', 'Y'].map((word): [string, object] => [consumer(`disabled: ${word}`), { disabled: true }]),
    ...['no', 'OFF', 'n'].map((word): [string, object] => [consumer(`disabled: ${word}`), { disabled: false }]),
    [proxying('setUpstreamHost: yes'), { filters: [{ pools: [{ setUpstreamHost: true }] }] }],
    [proxying('maxConcurrentRequests: 1_000'), { filters: [{ pools: [{ maxConcurrentRequests: 1000 }] }] }],
    [proxying('failureCodes: [0764, 0b111110101]'), { filters: [{ pools: [{ failureCodes: [500, 501] }] }] }],
    [
      `{ kind: Pipeline, name: a, filters: [${pool('setUpstreamHost: on')}] }`,
      { filters: [{ pools: [{ setUpstreamHost: true }] }] },
    ],
    [`{ kind: List, apiVersion: v1, items: [${consumer('disabled: yes')}] }`, { disabled: true }],
    [`{ kind: ConsumerList, items: [${consumer('disabled: yes')}] }`, { disabled: true }],
  ])("gets kubectl's value without a warning: %s", (text, spec) => {
    expect(read(text)).toMatchObject({ objects: [{ spec }], warnings: [], errors: [] });
  });

  it.each([consumer('disabled: "yes"'), consumer('disabled: yEs'), consumer('disabled: 1_0'), header('010')])(
    'stays an error if kubectl would refuse it too: %s',
    (text) => {
      expect(read(text)).toMatchObject({ warnings: [], errors: [{ code: 'InvalidField' }] });
    },
  );

  it('does not change a text that has the same anchor', () => {
    const { objects } = read(proxying('setUpstreamHost: &word yes', 'data: { answer: *word }'));
    expect(objects[0]?.spec).toMatchObject({
      filters: [{ pools: [{ setUpstreamHost: true }] }],
      data: { answer: 'yes' },
    });
  });
});

describe('what a folder accepts', () => {
  it('has a warning that names the object', () => {
    const { findings } = readDocument(readYaml(header('on')).documents[0]?.value, '');
    expect(findings).toMatchObject([{ code: 'AmbiguousYaml', kind: 'Filter', name: 'a' }]);
  });

  it.each<[string, object, RegExp]>([
    [header('on'), { spec: { header: { set: { 'X-Beta': 'on' } } } }, /set.X-Beta: .* true for kubectl.*write `"on"`/],
    [withData('a: [no]'), { spec: { data: { a: ['no'] } } }, /^spec.data.a.0: .* false for kubectl/],
    [withData('a: 1_0'), { spec: { data: { a: '1_0' } } }, /write `"1_0"`/],
    [withData('a: .inf'), { spec: { data: { a: Infinity } } }, /kubectl refuses/],
    [withData('y: 1'), { spec: { data: { y: 1 } } }, /^spec.data.y: .*put the key in quotes/],
    [
      proxying('maxConcurrentRequests: 010'),
      { spec: { filters: [{ pools: [{ maxConcurrentRequests: 10 }] }] } },
      /10 here, but 8 .*write `10`/,
    ],
    [
      withData('a: &a { k: 1 }, b: { k: 2, <<: *a }'),
      { spec: { data: { b: { k: 2 } } } },
      /^spec.data.b.k: .*move `<<` above/,
    ],
    [consumer('disabled: true, <<: { disabled: no }'), { spec: { disabled: true } }, /^spec.disabled: .*move `<<`/],
    [
      consumer('', 'name: a, annotations: { k: a, <<: { k: b } }'),
      { annotations: { k: 'a' } },
      /^metadata.annotations.k: .*move `<<`/,
    ],
    [
      consumer('', 'name: a, annotations: { k: false }'),
      { annotations: { k: 'false' } },
      /refuses the object; write `"false"`/,
    ],
    [
      consumer('', 'name: a, annotations: { k: off }'),
      { annotations: { k: 'off' } },
      /refuses the object; write `"off"`/,
    ],
    [consumer('', 'name: a, labels: { k: 10 }'), { labels: { k: '10' } }, /^metadata.labels.k: .*write `"10"`/],
    [consumer('', 'name: no'), { name: 'no' }, /^metadata.name: .*write `"no"`/],
    [
      '{ apiVersion: v1, kind: Secret, metadata: { name: a }, stringData: { pin: 12_34 } }',
      { spec: { stringData: { pin: '12_34' } } },
      /^stringData.pin: `pin` has another value for kubectl and Helm; put it in quotes$/,
    ],
  ])('keeps its meaning, with a warning: %s', (text, object, warning) => {
    expect(read(text)).toMatchObject({ objects: [object], warnings: [expect.stringMatching(warning)], errors: [] });
  });

  it.each([
    header('"on"'),
    header('!!str on'),
    withData("a: [true, 10, 007, 0x1F, 1e3, 1.5, 12:30, 2024-01-01, 10.0.0.1, null, nothing, <<], 'y': 1, 200: ok"),
    withData('a: &a { k: 1, l: 1 }, b: { <<: *a, k: 2 }, c: { k: 1, <<: *a }, d: { <<: [{ k: 3 }, *a] }'),
    consumer('', "name: a, annotations: { k: 'false', empty: null }"),
    `{ kind: Pipeline, name: a, labels: { k: 1 }, filters: [${pool('timeout: 1s')}], data: { a: on } }`,
    '{ apiVersion: v1, kind: Service, metadata: { name: a }, spec: { ports: [{ port: 80 }], unread: yes } }',
  ])('gets no warning if kubectl agrees or never sees it: %s', (text) => {
    expect(read(text)).toMatchObject({ objects: [{}], warnings: [] });
  });
});
