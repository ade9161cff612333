import { describe, expect, it } from 'vitest';
import { knativeIngressSchema } from './resource.ts';
import { probeHash } from './hash.ts';

const service = { serviceName: 'a', serviceNamespace: 'shop' };

/** The hashes are those of ComputeHash in knative.dev/networking/pkg/ingress, for the Ingress shop/web. */
const cases = [
  [
    'fields in another order',
    {
      httpOption: 'Enabled',
      rules: [
        {
          http: { paths: [{ splits: [{ percent: 100, ...service, serviceName: 'web-00001', servicePort: 80 }] }] },
          hosts: ['web.shop.example.com'],
          visibility: 'ExternalIP',
        },
      ],
      tls: [{ secretNamespace: 'shop', secretName: 'tls', hosts: ['web.shop.example.com'] }],
    },
    '2d75f0e043a02ae0f31588677de0d989191a5b19fe5720d6db718c3eb58c1857',
  ],
  [
    'escaped characters, keys that JavaScript sorts differently, a named port and 0 %',
    {
      rules: [
        {
          hosts: ['a.test'],
          http: {
            paths: [
              {
                path: '/a&b',
                rewriteHost: 'b.test',
                headers: { b: { exact: '<\u2028é\t\b">' }, A: { exact: '' } },
                appendHeaders: { '9': 'x', '10': 'y', '\uff5e': '', '\u{1f600}': '' },
                splits: [{ ...service, servicePort: 'http', percent: 0 }],
              },
            ],
          },
        },
      ],
    },
    'fea0d42ce9b3105e9e88dfa6c3d4574d12add51ad4331c98922c210b4a61406a',
  ],
  [
    'empty, absent and unknown fields',
    {
      tls: [],
      unknown: 1,
      rules: [
        { hosts: [], http: {} },
        { http: { paths: [] } },
        {},
        { http: { paths: [{ headers: {}, appendHeaders: {} }, { splits: [{ appendHeaders: {} }] }] } },
      ],
    },
    '8997406271092e931b105224b4a74d4a60d84691f138f31be32569b2e5fe8fd1',
  ],
] as const;

describe('the hash for probes', () => {
  it.each(cases)("matches Knative's hash for %s", (_, spec, hash) => {
    expect(probeHash(knativeIngressSchema.parse(spec), 'shop', 'web')).toBe(hash);
  });
});
