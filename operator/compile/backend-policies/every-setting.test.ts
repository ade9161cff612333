// Follows every setting of a BackendPolicy or pool into the units, and every field of those units into the proxy. If a new
// setting fails for all dialects, upstreams.ts does not compile it. If it fails for one, that dialect probably writes a
// default for it into its pools, and has to list the setting in `defaults` of its BackendScope.

import { globSync, readFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { compile, readDocument } from '#test/support/extensions.ts';
import { edgeGateway, edgeRoute } from '#test/support/fixtures/attached.ts';
import { hostRule, ingress, service } from '#test/support/fixtures/ingress-manifests.ts';
import { object, pipeline } from '#test/support/fixtures/manifests.ts';
import { nginxIngress } from '#test/support/gateway/nginx-world.ts';
import { ingressOptions } from '#operator/dialects/ingress/compile/options.ts';
import { type SettingName, settingNames } from '#operator/resources/backend-policy.ts';
import { keptInFilter } from '#operator/compile/upstreams/upstreams.ts';
import { upstreamContent } from '#proxy/common/contract/units/units.ts';
import { poolValues, settingValues } from '#test/support/fixtures/pool-settings.ts';
import type { Mapping } from '#proxy/common/primitives/mapping.ts';
import { knativeIngress, publicRule } from '#test/support/fixtures/knative-manifests.ts';

const web = (annotations = {}) => ingress('web', { rules: [hostRule('web', { '/': 'app' })] }, { annotations });
const pool = { service: { name: 'app', port: 80 } };

const dialects: [name: string, user: Mapping, documentedExceptions: SettingName[]][] = [
  ['a Pipeline', pipeline('p', [{ name: 'proxy', kind: 'Proxy', pools: [pool] }]), []],
  ['an HTTPServer', object('HTTPServer', 'web', { port: 8081, rules: [{ paths: [{ backendPool: pool }] }] }), []],
  ['an Ingress', web(), []],
  ['an Ingress with annotations of ingress-nginx', web({ 'nginx.ingress.kubernetes.io/enable-cors': 'true' }), []],
  ['an Ingress of the class nginx', nginxIngress('web', {}), []],
  ['an HTTPRoute', edgeRoute('r'), []],
  ['a GRPCRoute', edgeRoute('r', {}, 'GRPCRoute'), []],
  ['a Knative Ingress', knativeIngress('web', { rules: [publicRule('web.test', 'app')] }), []],
  [
    'a ServiceMesh',
    object('ServiceMesh', 'mesh', { services: [{ name: 'app' }] }),
    ['healthCheck', 'bufferRequests', 'compression', 'standby'],
  ],
];

function contentsWith(user: Mapping, settings: Mapping): string {
  // `failureCodes` only matter if something acts on failures.
  const policy = object('BackendPolicy', 'p', {
    targetRefs: [{ kind: 'Service', name: 'app' }],
    retry: {},
    ...settings,
  });
  const { absent } = ingressOptions;
  const documents = [...service('app', 1), ...service('spare', 2), edgeGateway(8080), user, policy];
  const objects = documents.flatMap((document) => readDocument(document, '').objects);
  const { upserts, diagnostics } = compile(objects, {
    portMode: 'files',
    ingress: { ...absent, nginx: { ...absent.nginx, className: 'nginx' } },
  });
  expect([...diagnostics.values()].flat().filter(({ severity }) => severity === 'error')).toEqual([]);
  return JSON.stringify(upserts.map(({ unit }) => unit.content));
}

describe('every setting of a BackendPolicy', () => {
  it.each(dialects)('has an effect on %s', (_name, user, exceptions) => {
    const withoutEffect = settingNames.filter((name) => {
      const [one, other] = settingValues[name].map((value) =>
        contentsWith(user, value === undefined ? {} : { [name]: value }),
      );
      return one === other;
    });
    expect(withoutEffect).toEqual(exceptions);
  });
});

describe('every field of a pool', () => {
  it.each(Object.entries(poolValues))('has an effect on the units: %s', (name, pair) => {
    const resilience = ['Retry', 'CircuitBreaker', 'RateLimiter', 'TimeLimiter'].map((kind) => ({ name: kind, kind }));
    const backend = name.startsWith('service') ? pool : { servers: [{ url: 'https://a.test' }] };
    const [one, other] = pair.map((value) => {
      const pools = [pool, { ...backend, filter: { policy: 'random', permil: 1 }, [name]: value }];
      return contentsWith(
        object('Pipeline', 'p', { resilience, filters: [{ name: 'proxy', kind: 'Proxy', pools }] }),
        {},
      );
    });
    expect(one).not.toEqual(other);
  });

  it('is named by code of the proxy, outside schemas, comments and lists of names', () => {
    const files = globSync('proxy/{upstream,toolkit/pools,filters/proxy,runtime/worker}/**/*.ts');
    const code = files
      .filter((file) => !/(?:\.test|schema|pool-access)\.ts$/.test(file))
      .map((file) => readFileSync(file, 'utf8').replaceAll(/\/\*\*[^]*?\*\/|\/\/ .*|'\w+'/g, ''));
    const words = new Set(code.join().match(/\w+/g));
    // The operator applies `serverTags`. The field only stays in the spec so that the hashes of units do not change.
    expect([...keptInFilter, ...upstreamContent.keyof().options].filter((name) => !words.has(name))).toEqual([
      'serverTags',
    ]);
  });
});
