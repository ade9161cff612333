import { describe, expect, it } from 'vitest';
import type { EndpointsContent } from '#proxy/common/contract/units/units.ts';
import { rawObject } from '#test/support/fixtures/objects.ts';
import { compile } from '#test/support/extensions.ts';

type Fields = Readonly<Record<string, unknown>>;

function contentOf(slices: readonly Fields[], service: Fields): EndpointsContent {
  const backend = { service: { name: 's', port: { name: 'http' } } };
  const objects = [
    rawObject('Ingress', 'web', { defaultBackend: backend }),
    rawObject('Service', 's', service),
    ...slices.map((spec, i) =>
      rawObject('EndpointSlice', `s-${i}`, spec, { labels: { 'kubernetes.io/service-name': 's' } }),
    ),
  ];
  const unit = compile(objects).upserts.find((each) => each.unit.kind === 'endpoints');
  return unit?.unit.content as EndpointsContent;
}

/** Addresses behind port `http` of a Service, each as `ip:port`, followed by `!` if it is terminating. */
function addresses(slices: readonly Fields[], service: Fields = { ports: [{ name: 'http', port: 80 }] }): string[] {
  return contentOf(slices, service)
    .addresses.filter(({ ready, terminating }) => ready || terminating)
    .map(({ ip, port, terminating }) => `${ip}:${port}${terminating ? '!' : ''}`);
}

function slice(endpoints: readonly Fields[], change: Fields = {}): Fields {
  return { addressType: 'IPv4', ports: [{ name: 'http', port: 8080 }], endpoints, ...change };
}

const at = (address: string, conditions?: Fields): Fields => ({
  addresses: [address],
  ...(conditions === undefined ? {} : { conditions }),
});

describe('endpoints of a Service', () => {
  it('are merged from all slices without duplicates, and are ready if any slice says so', () => {
    const a = slice([at('10.0.0.1'), at('10.0.0.2', { ready: false })]);
    const b = slice([at('10.0.0.1', { ready: false }), at('10.0.0.3')]);
    expect(addresses([a, b])).toEqual(['10.0.0.1:8080', '10.0.0.3:8080']);
    expect(addresses([b, a])).toEqual(['10.0.0.1:8080', '10.0.0.3:8080']);
  });

  it.each<[string, Fields | undefined, string[]]>([
    ['that say nothing are ready', undefined, ['10.0.0.1:8080']],
    ['with unknown readiness are ready', { serving: true }, ['10.0.0.1:8080']],
    ['that are not ready are none', { ready: false }, []],
    ['that end and serve are a last resort', { ready: false, serving: true, terminating: true }, ['10.0.0.1:8080!']],
    ['that end and serve no more are none', { ready: false, serving: false, terminating: true }, []],
    ['that end and say nothing of serving go by readiness', { ready: false, terminating: true }, []],
    [
      'that are published though not ready stay',
      { ready: true, serving: false, terminating: false },
      ['10.0.0.1:8080'],
    ],
  ])('%s', (_, conditions, expected) => {
    expect(addresses([slice([at('10.0.0.1', conditions)])])).toEqual(expected);
  });

  it('come from the IP family that the Service prefers, or from the other family while that has none', () => {
    const four = slice([at('10.0.0.1')]);
    const six = slice([at('fd00::1')], { addressType: 'IPv6' });
    const ports = [{ name: 'http', port: 80 }];
    expect(addresses([four, six])).toEqual(['10.0.0.1:8080']);
    expect(addresses([four, six], { ports, ipFamilies: ['IPv6', 'IPv4'] })).toEqual(['fd00::1:8080']);
    expect(addresses([six], { ports, ipFamilies: ['IPv4', 'IPv6'] })).toEqual(['fd00::1:8080']);
    expect(addresses([slice([at('10.0.0.1', { ready: false })]), six])).toEqual(['fd00::1:8080']);
  });

  it("use the slice's port of the same name, or the Service's port if the slice has no ports", () => {
    const ports = [{ name: 'http', port: 80, targetPort: 8081 }];
    const many = slice([at('10.0.0.1')], {
      ports: [
        { name: 'admin', port: 1 },
        { name: 'http', port: 2, protocol: 'UDP' },
        { name: 'http', port: 3 },
      ],
    });
    expect(addresses([many], { ports })).toEqual(['10.0.0.1:3']);
    expect(addresses([slice([at('10.0.0.1')], { ports: [] })], { ports })).toEqual(['10.0.0.1:8081']);
  });

  it.each<[string, Fields[], Fields[], string[]]>([
    ['the only port of both', [{ name: 'http', port: 80 }], [{ name: 'web', port: 4 }], ['10.0.0.1:4']],
    [
      'the only port of both over TCP',
      [
        { name: 'http', port: 80 },
        { name: 'h3', port: 80, protocol: 'UDP' },
      ],
      [
        { name: 'h3', port: 4, protocol: 'UDP' },
        { name: 'web', port: 5 },
      ],
      ['10.0.0.1:5'],
    ],
    [
      'one of several, by the number of its target',
      [
        { name: 'http', port: 80, targetPort: 8080 },
        { name: 'admin', port: 90, targetPort: 9090 },
      ],
      [
        { name: 'web', port: 8080 },
        { name: 'admin', port: 9090 },
      ],
      ['10.0.0.1:8080'],
    ],
    [
      'none that belongs to another port, or has another number',
      [
        { name: 'http', port: 80, targetPort: 8080 },
        { name: 'admin', port: 90, targetPort: 8080 },
      ],
      [
        { name: 'admin', port: 8080 },
        { name: 'web', port: 9090 },
      ],
      [],
    ],
  ])('are found under the old name of a port that was just renamed: %s', (_, ports, former, expected) => {
    expect(addresses([slice([at('10.0.0.1')], { ports: former })], { ports })).toEqual(expected);
  });

  it.each([
    ['', 'http', undefined],
    ['https', 'https', undefined],
    ['kubernetes.io/ws', 'http', undefined],
    ['kubernetes.io/wss', 'https', undefined],
    ['kubernetes.io/h2c', 'http', 'http2'],
    ['grpc', 'http', 'http2'],
  ])('use the `appProtocol` of their port: %j', (appProtocol, scheme, protocol) => {
    const content = contentOf([slice([at('10.0.0.1')])], { ports: [{ name: 'http', port: 80, appProtocol }] });
    expect([content.scheme, content.protocol]).toEqual([scheme, protocol]);
  });

  it('do not include slices of type FQDN', () => {
    expect(addresses([slice([at('a.test')], { addressType: 'FQDN' })])).toEqual([]);
  });
});
