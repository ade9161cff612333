import { describe, expect, it } from 'vitest';
import { formatPath, type Reading } from '#operator/resources/validation/finding.ts';
import type { RawObject } from '#operator/resources/object.ts';
import { referenceGrantKind } from '#operator/resources/builtin/reference-grant.ts';
import { rawObject } from '#test/support/fixtures/objects.ts';
import { readBackendTlsPolicy, readGateway, readListenerSet } from './read-gateway.ts';
import { readGrpcRoute, readHttpRoute } from './read-route.ts';
import { gatewayReferences } from './references.ts';

const found = ({ findings }: Reading<unknown>): string[] =>
  findings.map(({ code, path }) => `${code} ${formatPath(path)}`);

const backendRefs = [{ name: 'web', port: 80 }];
const matches = [{ path: { value: '/admin' } }];
const listener = { name: 'http', protocol: 'HTTP', port: 80 };

describe('a route', () => {
  it('gets the defaults of the CRDs, and hostnames in lower case', () => {
    const spec = { parentRefs: [{ name: 'web' }], hostnames: ['Shop.Test'], rules: [{ matches: [], backendRefs }] };
    expect(readHttpRoute(spec)).toMatchObject({
      findings: [],
      value: {
        parentRefs: [{ group: 'gateway.networking.k8s.io', kind: 'Gateway' }],
        hostnames: ['shop.test'],
        rules: [
          {
            matches: [{ path: { type: 'PathPrefix', value: '/' } }],
            backendRefs: [{ group: '', kind: 'Service', weight: 1 }],
            fault: null,
          },
        ],
      },
    });
    expect([readHttpRoute({}).value?.rules.length, readGrpcRoute({}).value?.rules.length]).toEqual([1, 0]);
  });

  it.each([
    [{ filters: [{ type: 'Future' }] }, 'InvalidField spec.rules[0].filters[0].type'],
    [{ filters: [{ type: 'ExtensionRef' }] }, 'InvalidField spec.rules[0].filters[0].extensionRef'],
    [
      { filters: [{ type: 'CORS', cors: { future: 1 } }] },
      'UnknownProtectingField spec.rules[0].filters[0].cors.future',
    ],
    [
      { filters: [{ type: 'ExternalAuth', externalAuth: { protocol: 'HTTP' } }] },
      'InvalidField spec.rules[0].filters[0].externalAuth.backendRef',
    ],
    [{ filter: [] }, 'UnknownProtectingField spec.rules[0].filter'],
    [{ timeouts: { request: '5' } }, 'InvalidField spec.rules[0].timeouts.request'],
  ])('keeps the matches of a rule with %j, but no backend', (more, finding) => {
    const read = readHttpRoute({ rules: [{ matches, backendRefs, ...more }, { backendRefs }] });
    expect(found(read)).toEqual([finding]);
    expect(read.value?.rules).toMatchObject([
      { matches, filters: [], backendRefs: [], fault: expect.stringContaining('spec.rules[0]') },
      { backendRefs, fault: null },
    ]);
  });

  it.each([
    [{ timeouts: { request: 10 } }, '`request` is 10; expected a duration such as `500ms`, `30s` or `1m30s`'],
    [
      { filters: [{ type: 'RequestRedirect', requestRedirect: { statusCode: '301' } }] },
      '`statusCode` is "301"; expected one of `301`, `302`, `303`, `307`, `308`; remove the quotes',
    ],
    [{ retry: { codes: 503 } }, '`codes` is 503; expected a list; put it in square brackets'],
    [{ retry: { codes: 'all' } }, '`codes` is "all"; expected a list'],
  ])('says how to correct %j', (rule, message) => {
    expect(readHttpRoute({ rules: [rule] }).findings).toMatchObject([{ message }]);
  });

  it.each([
    [{ matches: [{ cookies: [] }] }],
    [{ matches: [{ path: { type: 'Prefix' } }] }],
    [{ match: matches }],
    [{ path: { value: '/admin' } }],
    ['text'],
  ])('matches nothing with the rule %j', (rule) => {
    expect(readHttpRoute({ rules: [rule] }).value?.rules).toMatchObject([{ matches: [], fault: expect.any(String) }]);
  });

  it('may call the group of a Service `core`', () => {
    const read = readHttpRoute({ rules: [{ backendRefs: [{ ...backendRefs[0], group: 'core' }] }] });
    expect(read.value?.rules).toMatchObject([{ backendRefs: [{ group: '' }] }]);
  });

  it('may have the empty fields that Helm charts render', () => {
    const rule = { matches: null, filters: null, backendRefs: [{ ...backendRefs[0], filters: null }] };
    const read = readHttpRoute({ hostnames: null, rules: [rule] });
    expect(read).toMatchObject({ findings: [], value: { hostnames: [], rules: [{ backendRefs, fault: null }] } });
  });

  it('may not have empty `filters` beside fields that belong in a filter', () => {
    const read = readHttpRoute({ rules: [{ filters: null, type: 'ExtensionRef', backendRefs }] });
    expect(found(read)).toContain('InvalidField spec.rules[0].filters');
  });

  it('only warns about fields that restrict nothing', () => {
    const read = readHttpRoute({ rules: [{ backendRefs, future: 1, sessionPersistence: { idleTimeout: '1h' } }] });
    expect(found(read)).toEqual([
      'UnknownField spec.rules[0].future',
      'NotYetActive spec.rules[0].sessionPersistence.idleTimeout',
    ]);
    expect(read.value?.rules).toMatchObject([{ backendRefs, fault: null }]);
  });

  it.each([{ hostnames: ['a.test:80'] }, { hostname: ['a.test'] }])('keeps only its parents with %j', (more) => {
    expect(readHttpRoute({ parentRefs: [{ name: 'web' }], ...more }).value).toMatchObject({
      parentRefs: [{ name: 'web' }],
      rules: [],
      fault: expect.stringContaining('spec.hostname'),
    });
  });
});

describe('an unknown field', () => {
  const closes = (more: object): boolean[] => [
    readGateway({ gatewayClassName: 'a', listeners: [{ ...listener, ...more }] }).value?.listeners[0]?.unknownField !==
      undefined,
    readListenerSet({ parentRef: { name: 'a' }, listeners: [{ ...listener, ...more }] }).value?.listeners[0]
      ?.unknownField !== undefined,
    readHttpRoute({ rules: [{ backendRefs }], ...more }).value?.fault !== null,
  ];

  it.each([
    'requestFilters',
    'httpFilters',
    'externalAuth',
    'JWTProviders',
    'allowedSources',
    'rateLimit',
    'ip_allowlist',
  ])('closes what it covers if it is called %s', (name) =>
    expect(closes({ [name]: [{ type: 'A' }] })).toEqual([true, true, true]),
  );

  it.each([
    { filters: [] },
    { filters: {} },
    { authorization: null },
    { author: 'a' },
    { accessLog: 'a' },
    { telemetry: {} },
  ])('is ignored in %j', (more) => expect(closes(more)).toEqual([false, false, false]));

  it('voids its entry of a ReferenceGrant', () => {
    const from = [{ group: '', kind: 'HTTPRoute', namespace: 'a' }];
    const to = [
      { kind: 'Secret', names: ['one'] },
      { kind: 'Service', namespace: 'b' },
    ];
    const read = referenceGrantKind.read(rawObject('ReferenceGrant', 'grant', { from, to }));
    expect(read.value).toEqual({ from, to: [{ group: '', kind: 'Service' }] });
    expect(found(read)).toEqual(['UnknownProtectingField spec.to[0].names']);
  });
});

describe('an invalid object stays known:', () => {
  it('a Gateway with an unknown way to check clients has no listeners', () => {
    const read = readGateway({ gatewayClassName: 'a', listeners: [listener], tls: { frontend: { future: 1 } } });
    expect(found(read)).toEqual(['UnknownProtectingField spec.tls.frontend.future']);
    expect(read.value).toMatchObject({ gatewayClassName: 'a', listeners: [], fault: expect.any(String) });
  });

  it.each([null, { default: { validation: null } }])(
    'a Gateway with `tls.frontend: %j` has no listeners',
    (frontend) => {
      const read = readGateway({ gatewayClassName: 'a', listeners: [listener], tls: { frontend } });
      expect(read.value).toMatchObject({ listeners: [], fault: expect.stringContaining('has no value') });
    },
  );

  it('a BackendTLSPolicy keeps its targets', () => {
    const targetRefs = [{ kind: 'Service', name: 'web' }];
    expect(readBackendTlsPolicy({ namespace: 'default', spec: { targetRefs, validation: {} } }).value).toMatchObject({
      targetRefs,
      fault: expect.stringContaining('`hostname` is missing'),
    });
  });
});

describe('a BackendTLSPolicy of v1alpha2', () => {
  const target = { group: '', kind: 'Service', name: 'web' };
  const caCertRefs = [{ group: '', kind: 'ConfigMap', name: 'ca' }];

  it('is read with the current field names', () => {
    const spec = { targetRef: { ...target, namespace: 'shop' }, tls: { caCertRefs, hostname: 'web.test' } };
    expect(readBackendTlsPolicy({ namespace: 'shop', spec })).toMatchObject({
      findings: [],
      value: { targetRefs: [target], validation: { caCertificateRefs: caCertRefs, hostname: 'web.test' }, fault: null },
    });
  });
});

describe('the objects to fetch', () => {
  const of = (kind: string, spec: RawObject['spec']): readonly string[] => {
    const marks = { createdAt: '', generation: 1, labels: {}, annotations: {}, location: '', imported: false };
    return gatewayReferences({ kind, namespace: 'shop', name: 'one', spec, ...marks });
  };
  const validation = (name: string) => ({ caCertificateRefs: [{ kind: 'ConfigMap', name }] });

  it('are the certificates and CAs of a Gateway', () => {
    const certificateRefs = [{ name: 'a' }, { name: 'b', namespace: 'other' }, { name: 'c', kind: 'Vault' }];
    const frontend = {
      default: { validation: validation('all') },
      perPort: [{ port: 443, tls: { validation: validation('port') } }],
    };
    const tls = { frontend, backend: { clientCertificateRef: { name: 'client' } } };
    expect(
      of('Gateway', { gatewayClassName: 'a', listeners: [{ ...listener, tls: { certificateRefs } }], tls }),
    ).toEqual(['Secret/shop/a', 'Secret/other/b', 'ConfigMap/shop/all', 'ConfigMap/shop/port', 'Secret/shop/client']);
  });

  it('are the CAs of a BackendTLSPolicy', () => {
    const spec = {
      targetRefs: [{ kind: 'Service', name: 'web' }],
      validation: { ...validation('ca'), hostname: 'web' },
    };
    expect(of('BackendTLSPolicy', spec)).toEqual(['ConfigMap/shop/ca']);
  });
});
