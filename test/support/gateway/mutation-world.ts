// One valid object of each kind in a namespace. Tests mutate one such set and check that another is not affected.

import type { RawObject } from '#operator/resources/object.ts';
import { testAuthority } from '../fixtures/tls.ts';
import type { Json } from '../fixtures/mutations.ts';

const encoded = (pem: string): string => Buffer.from(pem).toString('base64');

/** Key: the kind. Hosts are below `domain`, and Services are in `namespace`. */
export function soundObjects(
  namespace: string,
  domain: string,
  ports: readonly [number, number],
): readonly RawObject[] {
  const { certificate, key } = testAuthority(domain).server(domain, `*.${domain}`);
  const [http, https] = ports;
  const object = (kind: string, name: string, spec: { readonly [field: string]: Json }, labels = {}): RawObject => ({
    kind,
    namespace,
    name,
    createdAt: '2026-01-01T00:00:00Z',
    generation: 1,
    labels,
    annotations: {},
    spec,
    location: '',
    imported: false,
  });
  const mock = { name: 'mock', kind: 'Mock', rules: [{ match: { pathPrefix: '/' }, code: 200, body: domain }] };
  const pool = { service: { name: 'shop', port: 'http' }, loadBalance: { policy: 'random' }, timeout: '2s' };
  return [
    object('HTTPServer', 'web', {
      port: http,
      globalFilter: 'around',
      rules: [
        {
          host: domain,
          paths: [
            { pathPrefix: '/api/', methods: ['GET'], headers: [{ key: 'X-A', values: ['1'] }], backend: 'api' },
            { pathRegexp: '^/r[0-9]+$', rewriteTarget: '/x', backend: 'api', clientMaxBodySize: 1000 },
            { path: '/pool', backendPool: { servers: [{ url: 'http://10.0.0.1:80', weight: 1 }] } },
            { backend: 'api', setHeaders: { 'X-From': '$remote_addr' } },
          ],
        },
        {
          hosts: [{ value: `www.${domain}` }, { isRegexp: true, value: `^a\\.${domain}$` }],
          paths: [{ backend: 'api' }],
        },
      ],
    }),
    object('HTTPServer', 'secure', {
      port: https,
      https: true,
      certificateRefs: [{ name: 'tls' }],
      ipFilter: { blockByDefault: true, allowIPs: ['10.0.0.0/8'] },
      rules: [{ host: `secure.${domain}`, paths: [{ backend: 'api' }] }],
    }),
    object('Pipeline', 'api', {
      flow: [{ filter: 'limit', jumpIf: { rateLimited: 'END' } }, { filter: 'shared' }, { filter: 'proxy' }],
      filters: [
        {
          name: 'limit',
          kind: 'RateLimiter',
          policies: [{ name: 'p', limitForPeriod: 5, limitRefreshPeriod: '1s' }],
          defaultPolicyRef: 'p',
          urls: [{ methods: ['GET'], url: { prefix: '/' }, policyRef: 'p' }],
        },
        { name: 'shared', filterRef: { name: 'shared' } },
        { name: 'proxy', kind: 'Proxy', pools: [pool] },
      ],
      data: { a: [1, { b: 'c' }] },
    }),
    object('Filter', 'shared', { kind: 'Mock', rules: [{ match: { path: '/never' }, code: 204 }] }),
    object('GlobalFilter', 'around', { beforePipeline: { filters: [mock] }, fallthrough: { beforePipeline: true } }),
    object('Service', 'shop', { ports: [{ name: 'http', port: 80, targetPort: 8080 }] }),
    object(
      'EndpointSlice',
      'shop-1',
      {
        addressType: 'IPv4',
        endpoints: [{ addresses: ['10.1.0.1'], conditions: { ready: true } }],
        ports: [{ name: 'http', port: 8080, protocol: 'TCP' }],
      },
      { 'kubernetes.io/service-name': 'shop' },
    ),
    object('Ingress', 'shop', {
      ingressClassName: 'easegress',
      tls: [{ hosts: [`shop.${domain}`], secretName: 'tls' }],
      rules: [
        {
          host: `shop.${domain}`,
          http: {
            paths: [{ path: '/', pathType: 'Prefix', backend: { service: { name: 'shop', port: { name: 'http' } } } }],
          },
        },
      ],
    }),
    object('Secret', 'tls', {
      type: 'kubernetes.io/tls',
      data: { 'tls.crt': encoded(certificate), 'tls.key': encoded(key) },
    }),
    object('ReferenceGrant', 'to-none', {
      from: [{ group: 'easegress.megaease.com', kind: 'Pipeline', namespace: 'none' }],
      to: [{ group: '', kind: 'Service', name: 'shop' }],
    }),
  ];
}
