// The gateway under attack: one TLS port, with well-behaved backends at / and hostile backends at /http1/ and /http2/.

import type { KeyedCertificate } from '#proxy/common/primitives/crypto/certificate.ts';
import { manifest, object, pipeline, proxying } from '#test/support/fixtures/manifests.ts';
import { inline } from '#test/support/fixtures/tls-manifests.ts';

export interface AbusedPlace {
  readonly secure: number;
  readonly host: string;
  readonly certificate: KeyedCertificate;
  readonly honest: number;
  readonly hostile: { readonly http1Port: number; readonly http2Port: number };
}

export function abuseManifest({ secure, host, certificate, honest, hostile }: AbusedPlace): string {
  const http2Pool = { servers: [{ url: `h2c://127.0.0.1:${hostile.http2Port}` }] };
  const paths = [
    { pathPrefix: '/http1/', backend: 'hostile-1' },
    { pathPrefix: '/http2/', backend: 'hostile-2' },
    { path: '/nobody-reads', backend: 'nobody' },
    { pathPrefix: '/', backend: 'honest' },
  ];
  const spec = { address: '127.0.0.1', port: secure, keepAliveTimeout: '600s', clientMaxBodySize: -1 };
  return manifest(
    object('HTTPServer', 'abused', { ...spec, rules: [{ hosts: [{ value: host }], paths }], ...inline(certificate) }),
    proxying('honest', honest, {}, { serverMaxBodySize: -1 }),
    pipeline('nobody', [{ name: 'mock', kind: 'Mock', rules: [{ match: {}, code: 404 }] }]),
    proxying('hostile-1', hostile.http1Port, {}, { serverMaxBodySize: -1 }),
    pipeline('hostile-2', [{ name: 'proxy', kind: 'Proxy', serverMaxBodySize: -1, pools: [http2Pool] }]),
  );
}
