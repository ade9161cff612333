// The gateway under test for third-party suites: operator and proxy in one process, with one data thread and default
// settings. It has a cleartext port and a TLS port, and routes all paths to one origin.

import type { KeyedCertificate } from '#proxy/common/primitives/crypto/certificate.ts';
import { manifest, pipeline, route, server } from '#test/support/fixtures/manifests.ts';
import { reservePort } from '#test/support/ports.ts';
import { testAuthority } from '#test/support/fixtures/tls.ts';
import { inline } from '#test/support/fixtures/tls-manifests.ts';
import { startWorld, type World } from '#test/support/gateway/world.ts';

/** The host name that the certificate lists in addition to the IP address. */
export const host = 'localhost';

export interface JudgedGateway extends AsyncDisposable {
  readonly world: World;
  readonly port: number;
  readonly tlsPort: number;
}

export interface JudgedOptions {
  readonly originPort: number;
  /** Pool fields other than its server. */
  readonly pool?: Readonly<Record<string, unknown>>;
  /** Fields of the filter that contains the pool. */
  readonly filter?: Readonly<Record<string, unknown>>;
  /** Filters that run before the forwarding filter. */
  readonly before?: readonly Readonly<Record<string, unknown>>[];
  /** Certificate of the TLS port. Default: one from an untrusted CA. */
  readonly certificate?: KeyedCertificate;
}

export async function startJudged(options: JudgedOptions): Promise<JudgedGateway> {
  const {
    originPort,
    pool = {},
    filter = {},
    before = [],
    certificate = testAuthority('conformance').server(host, '127.0.0.1'),
  } = options;
  const [port, tlsPort] = [await reservePort(), await reservePort()];
  const paths = [route('/', 'origin')];
  const pools = [{ servers: [{ url: `http://127.0.0.1:${originPort}` }], ...pool }];
  const manifests = {
    'plain.yaml': manifest(server('plain', port, paths)),
    'secure.yaml': manifest(server('secure', tlsPort, paths, inline(certificate))),
    'origin.yaml': manifest(pipeline('origin', [...before, { name: 'proxy', kind: 'Proxy', ...filter, pools }])),
  };
  const world = await startWorld({ manifests, via: 'in-process', threads: 1 });
  return { world, port, tlsPort, [Symbol.asyncDispose]: () => world[Symbol.asyncDispose]() };
}
