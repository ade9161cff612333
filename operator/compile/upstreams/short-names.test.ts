import { describe, expect, it } from 'vitest';
import type { RawObject } from '#operator/resources/object.ts';
import { rawObject } from '#test/support/fixtures/objects.ts';
import { compile, type TestOptions } from '#test/support/extensions.ts';

const fleet = { ports: [], defaultCertificate: null, selfMade: false };
const cluster: TestOptions = { portMode: 'fleet', fleet, operatorNamespace: 'gateway' };

function warned(url: string, namespace: string, options?: TestOptions, ...others: RawObject[]): string[] {
  const filters = [
    { name: 'login', kind: 'ForwardAuth', url },
    { name: 'proxy', kind: 'Proxy', pools: [{ servers: [{ url }] }] },
  ];
  const { diagnostics } = compile([rawObject('Pipeline', 'p', { filters }, { namespace }), ...others], options);
  return (diagnostics.get(`Pipeline/${namespace}/p`) ?? []).map(({ code, path }) => `${code} ${path}`);
}

const both = ['spec.filters[0].url', 'spec.filters[1].pools[0].servers[0].url'].map(
  (path) => `ServerNameUnqualified ${path}`,
);

describe('a server name without a namespace', () => {
  it("gets a warning in a cluster, except in the gateway's namespace", () => {
    expect(warned('http://web', 'shop', cluster)).toEqual(both);
    expect(warned('http://web', 'gateway', cluster)).toEqual([]);
    for (const host of ['web.shop.svc', 'localhost', '10.0.0.1', '[fd00::1]']) {
      expect(warned(`http://${host}`, 'shop', cluster)).toEqual([]);
    }
  });

  it('gets a warning in a folder that has such a Service', () => {
    const service = rawObject('Service', 'web', { ports: [{ port: 80 }] }, { namespace: 'shop' });
    expect(warned('http://web', 'shop', undefined, service)).toEqual(both);
    expect(warned('http://web', 'shop')).toEqual([]);
  });
});
