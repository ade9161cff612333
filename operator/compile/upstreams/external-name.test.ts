import { describe, expect, it } from 'vitest';
import { serviceSchema } from '#operator/resources/builtin/service.ts';
import { externalTarget } from './external-name.ts';

const options = (externalNames: boolean) => ({
  externalNames,
  namespaces: ['default', 'team-a'],
  namespace: 'default',
});

function target(externalName: string, port: number | string = 80, allowed = true): string | undefined {
  const ports = [
    { name: 'http', port: 80 },
    { name: 'https', port: 8443 },
    { name: 'plain', port: 443, appProtocol: 'http' },
    { name: 'grpc', port: 50051, appProtocol: 'grpc' },
    { name: 'sockets', port: 8444, appProtocol: 'kubernetes.io/wss' },
  ];
  const found = externalTarget(
    serviceSchema.parse({ type: 'ExternalName', externalName, ports }),
    port,
    options(allowed),
  );
  return 'url' in found ? found.url : undefined;
}

describe('a Service of type ExternalName', () => {
  it('is not used unless it is allowed', () => {
    expect(target('example.com', 80, false)).toBe(undefined);
  });

  it.each([
    ['example.com', 80, 'http://example.com:80'],
    ['Example.COM.', 'http', 'http://example.com:80'],
    ['example.com', 'https', 'https://example.com:8443'],
    ['example.com', 'plain', 'http://example.com:443'],
    ['example.com', 'grpc', 'h2c://example.com:50051'],
    ['example.com', 'sockets', 'https://example.com:8444'],
    ['example.com', 444, 'http://example.com:444'],
    ['example.com', 9000, 'http://example.com:9000'],
    ['example.com', 'absent', undefined],
  ])('%s at %s leads to %s', (name, port, expected) => {
    expect(target(name, port)).toBe(expected);
  });

  it('is reached over TLS on port 443 by default', () => {
    const spec = serviceSchema.parse({ type: 'ExternalName', externalName: 'example.com' });
    expect(externalTarget(spec, 443, options(true))).toEqual({ url: 'https://example.com:443' });
  });

  it.each([
    'localhost',
    'a.localhost',
    'kubernetes',
    'kubernetes.default.svc',
    'db.other.svc.cluster.local',
    'metadata.google.internal',
    '127.0.0.1',
    '127.1',
    '2130706433',
    '0x7f000001',
    '10.0x1',
    '169.254.169.254',
    '::1',
    'a b.com',
    'evil.com/path',
    'user@evil.com',
    '',
  ])('%j is never allowed', (name) => {
    expect(target(name)).toBe(undefined);
  });

  it.each([
    ['shop.team-a.svc.cluster.local', 'move the path to an Ingress in that namespace, which may have the same host'],
    ['shop.team-a.svc', 'which is Service shop in namespace team-a'],
    ['shop.team-b.svc', 'and add that namespace to `watchNamespaces`'],
    ['shop.default.svc', 'which is Service shop; use that one'],
    ['10.0.0.1', 'create an EndpointSlice with the label `kubernetes.io/service-name`'],
    ['example.com', 'a `Proxy` that has this name in `servers`'],
  ])('%s is refused with a remedy: %s', (name, remedy) => {
    const spec = serviceSchema.parse({ type: 'ExternalName', externalName: name });
    expect(externalTarget(spec, 80, options(false))).toEqual({ refused: expect.stringContaining(remedy) as string });
  });
});
