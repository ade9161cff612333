import { describe, expect, it } from 'vitest';
import { readOperatorSettings } from './settings.ts';

function read(...flags: readonly string[]) {
  return readOperatorSettings(flags, {});
}

describe('flags for the address of Ingresses', () => {
  it('select a Service, addresses or the nodes of the proxies, and nothing by default', () => {
    const none = { publishService: '', publishStatusAddress: [], publishNodeAddresses: false };
    expect(read('--kubernetes')).toMatchObject(none);
    expect(read('--kubernetes', '--publish-service', 'edge/proxy')).toMatchObject({ publishService: 'edge/proxy' });
    const configured = read('--kubernetes', '--publish-status-address', '203.0.113.7,lb.example.org');
    expect(configured.publishStatusAddress).toEqual(['203.0.113.7', 'lb.example.org']);
    const nodes = read('--kubernetes', '--publish-node-addresses', '--pod-namespace', 'edge');
    expect(nodes.publishNodeAddresses).toBe(true);
  });

  it.each<readonly [string, readonly string[], RegExp]>([
    [
      'a Service without a namespace',
      ['--publish-service', 'proxy'],
      /--publish-service: "proxy" .*namespace and a name/,
    ],
    ['what is no address', ['--publish-status-address', '1.2.3'], /--publish-status-address: "1\.2\.3" .*addresses/],
    [
      'two of them',
      ['--publish-service', 'edge/proxy', '--publish-status-address', '203.0.113.7'],
      /one of --publish-service, --publish-status-address and --publish-node-addresses/,
    ],
    ['nodes of nobody knows which Pods', ['--publish-node-addresses'], /together with --pod-namespace/],
  ])('refuse %s', (_, flags, message) => {
    expect(() => read('--kubernetes', ...flags)).toThrow(message);
  });

  it('are refused for a folder, where nothing has a status', () => {
    expect(() => read('--files', '.', '--publish-service', 'a/b')).toThrow(/together with --kubernetes only/);
  });
});
