// Gives every setting of a BackendPolicy to every dialect. If a new setting fails here, the dialect probably writes a default
// for it into its pools, and has to list the setting in `defaults` of its BackendScope.

import { describe, expect, it } from 'vitest';
import { compile, readDocument } from '#test/support/extensions.ts';
import { edgeGateway, edgeRoute } from '#test/support/fixtures/attached.ts';
import { hostRule, ingress, service } from '#test/support/fixtures/ingress-manifests.ts';
import { object, pipeline } from '#test/support/fixtures/manifests.ts';
import { nginxIngress } from '#test/support/gateway/nginx-world.ts';
import { ingressOptions } from '#operator/dialects/ingress/compile/options.ts';
import { type SettingName, settingNames } from '#operator/resources/backend-policy.ts';
import type { Mapping } from '#proxy/common/primitives/mapping.ts';
import { knativeIngress, publicRule } from '#test/support/fixtures/knative-manifests.ts';

/** Two values of each setting, which must compile to different units. */
const values: Record<SettingName, readonly [unknown, unknown]> = {
  timeout: ['7s', '8s'],
  connectTimeout: ['7s', '8s'],
  idleTimeout: ['7s', '8s'],
  timeLimiter: [{ timeoutDuration: '7s' }, { timeoutDuration: '8s' }],
  retry: [{ maxAttempts: 7 }, { maxAttempts: 8 }],
  circuitBreaker: [{ failureRateThreshold: 7 }, { failureRateThreshold: 8 }],
  failureCodes: [[507], [508]],
  outlierDetection: [undefined, {}],
  healthCheck: [{ interval: '7s' }, { interval: '8s' }],
  loadBalance: [{ policy: 'random' }, { policy: 'ipHash' }],
  maxConcurrentRequests: [7, 8],
  bufferRequests: [false, true],
  compression: [{ minLength: 7 }, { minLength: 8 }],
  standby: [undefined, { service: { name: 'spare', port: 80 } }],
};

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
      const [one, other] = values[name].map((value) =>
        contentsWith(user, value === undefined ? {} : { [name]: value }),
      );
      return one === other;
    });
    expect(withoutEffect).toEqual(exceptions);
  });
});
