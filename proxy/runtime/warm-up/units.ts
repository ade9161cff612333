// The units that a warm-up serves. They have the same fields as the operator's units for an HTTPServer and an Ingress,
// because V8 discards compiled code when it meets an object of another shape.

import type { WireUnit } from '#proxy/common/contract/messages.ts';
import type { TlsContent, UnitContent, UnitKind } from '#proxy/common/contract/units/units.ts';

/** One of the gateways that warm-up requests pass through. */
export interface WarmUpGateway {
  readonly kind: 'HTTPServer' | 'Ingress';
  /** The loopback address of both the listener and its server. */
  readonly address: string;
  readonly serverPort: number;
  /** Whether the HTTPServer reaches the Ingress with HTTP/2 over TLS. */
  readonly usesTls: boolean;
}

export const warmUpHost = 'warm-up.invalid';

const tls: TlsContent = {
  minVersion: 'TLSv1.3',
  maxVersion: 'TLSv1.3',
  ciphers: ['TLS_AES_128_GCM_SHA256'],
  curves: ['P-256'],
  clientAuth: 'none',
  ca: '',
  crl: '',
  defaultCertificate: null,
};

export function warmUpName(kind: UnitKind, hop: WarmUpGateway): string {
  return `${kind}/${hop.kind}/_warm-up/${warmUpHost}`;
}

export function warmUpUnits(hop: WarmUpGateway): WireUnit[] {
  const { address, serverPort: port, usesTls } = hop;
  const isIngress = hop.kind === 'Ingress';
  const unit = <K extends UnitKind>(kind: K, content: UnitContent<K>): WireUnit => {
    return { kind, name: warmUpName(kind, hop), hash: '', origins: [], content };
  };
  const server = { host: address, port, path: '', weight: -1, keepHost: false, tags: [] };
  return [
    unit('listener', {
      audience: 'default',
      address,
      port: 0,
      placement: 'all',
      keepAlive: true,
      keepAliveTimeout: 75_000,
      maxConnections: 1024,
      ...(isIngress && usesTls ? { protocol: 'https', tls } : { protocol: 'http' }),
    }),
    unit('owner', {
      listener: warmUpName('listener', hop),
      precedence: { rank: 0, createdAt: '', key: '' },
      semantics: isIngress ? 'longest' : 'ordered',
      rules: [warmUpName('rule', hop)],
      ipFilter: null,
      xForwardedFor: false,
      clientMaxBodySize: isIngress ? -1 : 0,
      before: null,
      after: null,
      fallthrough: { beforePipeline: false, pipeline: false },
      accessLogFormat: '',
    }),
    unit('rule', {
      hosts: isIngress ? [{ kind: 'exact', value: warmUpHost }] : [],
      ipFilter: null,
      paths: ['/api', '/'].map((pathPrefix) => ({
        path: '',
        pathPrefix,
        pathRegexp: '',
        ipFilter: null,
        methods: [],
        headers: [],
        matchAllHeader: false,
        queries: [],
        matchAllQuery: false,
        rewriteTarget: '',
        pipeline: warmUpName('pipeline', hop),
        clientMaxBodySize: 0,
        setHeaders: {},
      })),
    }),
    unit('pipeline', {
      title: 'warm-up',
      flow: [{ filter: 'proxy', alias: '', namespace: 'DEFAULT', jumpIf: {} }],
      filters: [
        {
          name: 'proxy',
          kind: 'Proxy',
          spec: { pools: [{ serverTags: [], failureCodes: [] }], maxRedirection: 0 },
          upstreams: { 'pools[0]': warmUpName('upstream', hop) },
        },
      ],
      data: {},
    }),
    unit('endpoints', { scheme: 'http', addresses: [{ ip: address, port, ready: true, terminating: false }] }),
    unit('upstream', {
      title: 'proxy#main',
      servers: isIngress ? [] : [{ ...server, scheme: usesTls ? 'https' : 'http' }],
      ...(usesTls && !isIngress ? { protocol: 'http2' } : {}),
      endpoints: isIngress ? warmUpName('endpoints', hop) : null,
      balancer: 'roundRobin',
      timeout: isIngress ? 60_000 : 0,
      setUpstreamHost: false,
      serverMaxBodySize: isIngress ? -1 : 0,
      maxIdleConns: 1024,
      maxIdleConnsPerHost: 1024,
      tls: { verify: false, ca: '', certificate: '', key: '' },
    }),
  ];
}
