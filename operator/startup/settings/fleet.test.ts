import { describe, expect, it } from 'vitest';
import { readOperatorSettings } from './settings.ts';

function read(ports: unknown, ...flags: readonly string[]) {
  const text = typeof ports === 'string' ? ports : JSON.stringify(ports);
  return readOperatorSettings(['--kubernetes', ...flags, `--fleet-ports=${text}`], {});
}

const http = { name: 'http', port: 80 };
const https = { name: 'https', port: 443, https: true };

describe('the ports of a fleet', () => {
  it('default to 80, and 443 with TLS', () => {
    const { fleetPorts, className } = readOperatorSettings(['--kubernetes'], {});
    expect(fleetPorts.map(({ name, port, bindPort, https: tls }) => [name, port, bindPort, tls])).toEqual([
      ['http', 80, 80, false],
      ['https', 443, 443, true],
    ]);
    expect(className).toBe('easegress');
  });

  it.each(['Foo_Bar', '-a', 'a..b', 'a'.repeat(101), ''])('cannot belong to a class named %j', (className) => {
    expect(() => readOperatorSettings(['--kubernetes', `--class-name=${className}`], {})).toThrow('such as edge');
  });

  it('have the settings that an HTTPServer has for its port, with their defaults', () => {
    const { fleetPorts } = read([
      { ...http, bindPort: 8080, keepAlive: false, keepAliveTimeout: '5s', maxConnections: 7, address: '::' },
      { ...https, tls: { minVersion: 'TLSv1.3' }, trustedPeers: ['10.0.0.0/8'], proxyProtocolFrom: ['10.0.0.1'] },
      { name: 'admin', port: 9443, https: true, limits: { requestsInFlight: 3 } },
    ]);
    expect(fleetPorts[0]).toMatchObject({ bindPort: 8080, keepAliveTimeout: '5s', maxConnections: 7, address: '::' });
    expect(fleetPorts[1]).toMatchObject({ keepAliveTimeout: '75s', tls: { minVersion: 'TLSv1.3' }, clientCa: '' });
    expect(fleetPorts[2]).toMatchObject({ limits: { requestsInFlight: 3 }, maxConnections: 10_240 });
  });

  it.each([
    ['no JSON', '[', 'a JSON list'],
    ['no list', { port: 80 }, '`ports` is a mapping'],
    ['none', [], 'at least 1'],
    ['a port without a name', [{ port: 80 }], 'ports[0].name'],
    ['a name that Kubernetes refuses', [{ name: 'HTTP', port: 80 }], 'in lower case'],
    ['a port that there is not', [{ name: 'http', port: 70_000 }], '`port` is 70000'],
    ['a misspelt field', [http, { name: 'https', port: 443, htps: true }], 'did you mean `https`'],
    ['a field of HTTPServer that is none of a port', [{ ...http, rules: [] }], 'there is no field `rules` here'],
    ['one port twice', [http, https, { name: 'other', port: 80, bindPort: 81 }], 'port 80 is used twice'],
    ['one name twice', [http, { ...https, name: 'http' }], 'name http is used twice'],
    ['one place twice', [http, { ...https, bindPort: 80 }], 'bindPort 80 is used twice'],
    ['TLS settings without TLS', [{ ...http, tls: {} }, https], 'require `https: true`'],
    ['clients to verify by nothing', [http, { ...https, tls: { clientAuth: 'required' } }], 'ports[1].tls.clientAuth'],
    ['no port for Ingresses over TLS', [http], 'port 443 of --ingress-ports, which is not among them'],
    ['a port for Ingresses over TLS without it', [http, { ...https, https: false }], 'which has no `https`'],
    ['too many', Array.from({ length: 65 }, (_, i) => ({ name: `p${i}`, port: 1000 + i })), 'at most 64'],
  ])('are refused with %s', (_title, ports, message) => {
    expect(() => read(ports)).toThrow(message);
  });

  it('may be different ports for Ingresses', () => {
    const ports = [
      { name: 'web', port: 8080 },
      { name: 'websecure', port: 8443, https: true },
    ];
    expect(read(ports, '--ingress-ports', '8080,8443').fleetPorts).toHaveLength(2);
  });
});

describe('the default certificate', () => {
  it('must be in a watched namespace', () => {
    const secret = ['--default-certificate', 'ops/tls'];
    expect(read('', ...secret).defaultCertificate).toBe('ops/tls');
    expect(read('', ...secret, '--namespace', 'a,ops').defaultCertificate).toBe('ops/tls');
    expect(() => read('', ...secret, '--namespace', 'a')).toThrow('add ops to --namespace');
  });
});

describe('the private port', () => {
  const ports = [http, https, { name: 'private', port: 8081 }];

  it('is a port of the fleet that does not serve Ingresses', () => {
    expect(read(ports, '--private-port=8081').privatePort).toBe(8081);
    expect(() => read(ports, '--private-port=80')).toThrow('which are public');
    expect(() => read(ports, '--private-port=8082')).toThrow('add {"name":"private","port":8082}');
  });

  it('is required for Knative', () => {
    expect(() => read(ports, '--knative=true')).toThrow('together with --private-port and --private-host');
  });
});
