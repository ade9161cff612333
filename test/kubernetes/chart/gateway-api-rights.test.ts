// What `gatewayAPI.enabled` lets the operator do.

import { describe, expect, it } from 'vitest';
import { adoptedController } from '#operator/dialects/gateway-api/compile/options.ts';
import { gatewayOptionsOf } from '#operator/dialects/gateway-api/settings.ts';
import { readOperatorSettings } from '#operator/startup/settings/settings.ts';
import { render } from '#test/support/kubernetes/chart.ts';

describe('gatewayAPI.enabled', () => {
  it.each([false, true])('is %s, and so are the flag and the permissions', async (enabled) => {
    const rendering = await render({ gatewayAPI: { enabled } });
    expect(readOperatorSettings(rendering.workload('operator').args.slice(1), {}).gatewayApi).toBe(enabled);
    const roles = JSON.stringify(rendering.all('ClusterRole'));
    for (const plural of [
      'gatewayclasses',
      'gateways',
      'listenersets',
      'httproutes',
      'grpcroutes',
      'backendtlspolicies',
    ]) {
      expect([roles.includes(`"${plural}"`), roles.includes(`"${plural}/status"`)], plural).toEqual([enabled, enabled]);
    }
    expect(roles.includes('"configmaps"')).toBe(enabled);
  });
});

describe('gatewayAPI.easegressClasses', () => {
  it.each([false, true])('is %s, and decides whether the classes of Easegress are served', async (easegressClasses) => {
    const { args } = (await render({ gatewayAPI: { enabled: true, easegressClasses } })).workload('operator');
    const adopted = adoptedController(gatewayOptionsOf(readOperatorSettings(args.slice(1), {})));
    expect(adopted).toBe(easegressClasses ? 'megaease.com/gateway-controller' : null);
  });
});

describe('the role edit', () => {
  const routes = [
    'httproutes',
    'grpcroutes',
    'tcproutes',
    'udproutes',
    'tlsroutes',
    'listenersets',
    'backendtlspolicies',
  ];
  it.each([
    [{}, undefined],
    [{ tenancy: 'strict' }, ['referencegrants']],
    [{ gatewayAPI: { enabled: true } }, ['referencegrants', ...routes]],
  ])('may write the kinds of the Gateway API that tenants need with %j', async (values, resources) => {
    const rules = (await render(values)).field('ClusterRole', ':edit', 'rules') as { resources: string[] }[];
    expect(rules[1]?.resources).toEqual(resources);
  });
});
