import { loadAll } from 'js-yaml';
import { describe, expect, it } from 'vitest';
import { compile, readDocument } from '#test/support/extensions.ts';
import { hostRule, ingress, service } from '#test/support/fixtures/ingress-manifests.ts';
import { manifest, object } from '#test/support/fixtures/manifests.ts';
import { settingValues } from '#test/support/fixtures/pool-settings.ts';
import { nginxIngress } from '#test/support/gateway/nginx-world.ts';
import { runCommand } from '#test/support/gateway/run-command.ts';
import { ingressOptions } from '#operator/dialects/ingress/compile/options.ts';
import { type SettingName, settingNames } from '#operator/resources/backend-policy.ts';
import type { Mapping } from '#proxy/common/primitives/mapping.ts';
import { convertCommand } from './convert.ts';

const values = Object.fromEntries(settingNames.map((name) => [name, settingValues[name][1]]));
const services = [...service('app', 1), ...service('spare', 2)];
const app = { kind: 'Service', name: 'app' };
const policy = (settings: Mapping, target: Mapping = app, name = 'p') =>
  object('BackendPolicy', name, { targetRefs: [target], ...settings });
const forBoth = (settings: Mapping) => policy({ ...settings, targetRefs: [app, { ...app, name: 'spare' }] });
const rules = [hostRule('web', { '/': 'app' })];
const plain = ingress('web', { rules });
const ours = (key: string, value: string) =>
  ingress('web', { rules }, { annotations: { [`easegress.ingress.kubernetes.io/${key}`]: value } });
const nginx = (annotations = {}) => nginxIngress('web', annotations);

/** The settings of all pools, without what depends on the names of objects, or on TLS, which these Services lack. */
function poolsOf(documents: readonly Mapping[]): unknown[] {
  const { absent } = ingressOptions;
  const objects = [...services, ...documents].flatMap((document) => readDocument(document, '').objects);
  const options = { ...absent, nginx: { ...absent.nginx, className: 'nginx' } };
  return compile(objects, { portMode: 'files', ingress: options }).upserts.flatMap(({ unit }): unknown[] => {
    if (unit.kind === 'pipeline') return JSON.stringify(unit.content).match(/"minLength":\d+/g) ?? [];
    if (unit.kind !== 'upstream') return [];
    return [
      {
        protocol: 'http1',
        endpointScheme: 'http',
        ...unit.content,
        title: '',
        endpoints: '',
        routeBackend: '',
        tls: null,
        // A policy with one attempt never retries.
        retry: unit.content.retry?.attempts === 1 ? undefined : unit.content.retry,
      },
    ];
  });
}

async function convert(source: Mapping, policies: readonly Mapping[], ...flags: string[]) {
  const input = manifest(...services, source, ...policies);
  const { out, err } = await runCommand(convertCommand, ['ingress', '-f', '-', ...flags], input);
  return {
    warnings: err
      .split('\n')
      .filter((line) => line.includes('BackendPolicy'))
      .join('\n'),
    before: poolsOf([source, ...policies]),
    after: poolsOf([...(loadAll(out) as Mapping[]), ...policies]),
  };
}

describe('a converted Ingress', () => {
  it.each<[string, Mapping, SettingName[]]>([
    ['no annotations', plain, []],
    ['a timeout', ours('proxy-timeout', '5m'), []],
    ['the usual balancing, stated', ours('proxy-load-balance', 'roundRobin'), []],
    ['other balancing', ours('proxy-load-balance', 'random'), []],
    ['the class nginx', nginx(), []],
    ['timeouts of nginx', nginx({ 'proxy-read-timeout': '9', 'proxy-connect-timeout': '9' }), []],
    ['gRPC', nginx({ 'backend-protocol': 'GRPC' }), []],
    ['buffering', nginx({ 'proxy-request-buffering': 'on' }), []],
    ['no buffering', nginx({ 'proxy-request-buffering': 'off' }), []],
    ['affinity', nginx({ affinity: 'cookie' }), []],
    ['no retries', nginx({ 'proxy-next-upstream': 'off' }), []],
    [
      'retries',
      nginx({ 'proxy-next-upstream': 'error http_502' }),
      ['circuitBreaker', 'failureCodes', 'outlierDetection'],
    ],
  ])('with %s keeps every setting of its Service, or gets a warning', async (_, source, differing) => {
    const { warnings } = await convert(source, [forBoth(values)]);
    expect(settingNames.filter((name) => warnings.includes(`\`${name}\` of`))).toEqual(differing);
    const kept = Object.fromEntries(
      settingNames.flatMap((name) => (differing.includes(name) ? [] : [[name, values[name]]])),
    );
    for (const settings of [kept, { bufferRequests: false }]) {
      const { before, after } = await convert(source, [forBoth(settings)]);
      expect(before).not.toEqual([]);
      expect(after).toEqual(before);
    }
  });

  const short = { timeout: '7s' };
  it.each([
    ['for the port', [policy(short, { ...app, sectionName: 'http' })], 7000],
    ['for another port', [policy(short, { ...app, sectionName: 'admin' })], 60_000],
    [
      'that the port unsets',
      [policy(short), policy({ unset: ['timeout'] }, { ...app, sectionName: 'http' }, 'z')],
      60_000,
    ],
    ['that a weaker one unsets', [policy({ unset: ['timeout'] }, app, 'z'), policy(short)], 7000],
    ['that is invalid', [policy({ ...short, retry: 5 })], 60_000],
  ])('keeps its timeout under a policy %s', async (_, policies, timeout) => {
    expect(await convert(nginx(), policies)).toMatchObject({
      before: [{ timeout }],
      after: [{ timeout }],
      warnings: '',
    });
  });

  const twoHosts = ingress('web', { rules: [...rules, hostRule('api', { '/api': 'app' })] });
  const ofIngress = policy(short, { kind: 'Ingress', name: 'web' });
  const ofGateway = policy(short, { kind: 'Gateway', name: 'main' });
  const withHost = policy({ healthCheck: { useRouteHost: true } });
  it.each([
    [/let it target the Gateway, the routes/, plain, ofIngress],
    [/give its settings to the Services/, nginx(), ofIngress],
    [/of Gateway default\/main now applies/, plain, ofGateway],
    [/^$/, nginx(), ofGateway],
    [/replace `useRouteHost`/, nginx(), withHost],
    [/^$/, plain, withHost],
    [/loses its timeout/, nginx(), policy({ ...short, standby: values['standby'] })],
    [/^$/, nginx(), policy({ standby: values['standby'] })],
    [/now counts for each route/, twoHosts, policy({ maxConcurrentRequests: 7 })],
  ])('gets warnings that match %s', async (expected, source, one) => {
    expect((await convert(source, [one], '--gateway', 'main')).warnings).toMatch(expected);
  });
});
