import { describe, expect, it } from 'vitest';
import { readSidecarSettings } from './settings.ts';

describe('the settings of a sidecar', () => {
  it('need only a service, and accept calls from the application on loopback', () => {
    expect(readSidecarSettings(['--service', 'orders', '--labels', 'version=v2, zone=a'], {})).toMatchObject({
      threads: 0,
      outgoing: { host: '127.0.0.1', port: 13_002 },
      labels: { version: 'v2', zone: 'a' },
      fileRoots: [],
      inPod: false,
    });
  });

  it('refuse the API server as an upstream in a Pod', () => {
    const env = { EASEGRESS_SERVICE: 'orders', KUBERNETES_SERVICE_HOST: '10.96.0.1' };
    expect(readSidecarSettings([], env)).toMatchObject({ inPod: true, refuseUpstreams: ['10.96.0.1'] });
  });

  it.each([
    ['--port 80', '--service: required'],
    ['--service Orders', '--service: "Orders" is invalid; expected up to 63 lower-case'],
    ['--service a --port 13001', '--port 13001 is also the port of --incoming'],
    ['--service a --labels v2', 'such as version=v2'],
    ['--service a --alive-probe health', 'a path such as /health'],
    ['--service a --heartbeat 5', 'a duration from 10ms to 10m'],
    ['--service a --threads 2', 'unknown flag --threads'],
  ])('refuse %s', (flags, message) => {
    expect(() => readSidecarSettings(flags.split(' '), {})).toThrow(message);
  });
});
